/** Keeps a policy from ending its thread, which would leave its run without a result. */
import process from "node:process";

/** Until the result is disposed, `Deno.exit`, `process.exit` and `close` throw. */
export function forbidExit(): Disposable {
  const places = [[Deno, "exit"], [process, "exit"], [globalThis, "close"]] as const;
  const originals = places.map(([owner, name]) => Reflect.get(owner, name));
  for (const [owner, name] of places) {
    Reflect.set(owner, name, function refuse() {
      const error = new Error(`it called ${name}(); to end a run, throw an error`);
      Error.captureStackTrace(error, refuse);
      throw error;
    });
  }
  const restore = () =>
    places.forEach(([owner, name], at) => Reflect.set(owner, name, originals[at]));
  return { [Symbol.dispose]: restore };
}
