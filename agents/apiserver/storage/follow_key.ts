/** Reads single keys of the store, and follows their changes. */
import type { KeyValue, Store } from "../../../store/mod.ts";
import { type Log, logOnce } from "../../machine/log.ts";
import { StartupError } from "../../machine/startup_error.ts";
import type { Clock } from "../interfaces.ts";
import { encodeKey } from "../registry.ts";

const RETRY_MILLIS = 1_000;

function unansweredStore(reason: string): StartupError {
  const advice = "check that a majority of its members run and reach each other";
  return new StartupError(`the store does not respond: ${reason}`, advice);
}

/** Errors: throws StartupError if the store has failed. */
export function expectKind<R extends { readonly kind: string }, K extends R["kind"]>(
  response: R,
  kind: K,
): Extract<R, { readonly kind: K }> {
  if (response.kind === kind) return response as Extract<R, { readonly kind: K }>;
  throw unansweredStore(String("detail" in response ? response.detail : response.kind));
}

/** Errors: rejects if the store does not respond. */
export async function readValue(
  store: Pick<Store, "range">,
  key: string,
): Promise<{ readonly kv: KeyValue | undefined; readonly revision: number }> {
  const response = await store.range({ kind: "range", key: encodeKey(key) });
  const { kvs, revision } = expectKind(response, "range");
  return { kv: kvs[0], revision };
}

/**
 * @param take receives the current value, and later ones after it has resolved. If it rejects, the
 *   error is logged, and it is called again.
 * @returns stops it
 */
export function followKey(
  { clock, log, store }: { readonly store: Store; readonly clock: Clock; readonly log: Log },
  key: string,
  take: (kv: KeyValue | undefined) => Promise<void>,
): () => void {
  let isOver = false;
  let wake = Promise.withResolvers<void>();
  const takeAndWait = async () => {
    const { kv, revision } = await readValue(store, key);
    if (!isOver) await take(kv);
    if (isOver) return;
    const request = { key: encodeKey(key).slice(), startRevision: revision + 1 };
    const watch = store.watch(request, ({ kind }) => {
      if (kind !== "progress") wake.resolve();
    });
    await wake.promise;
    watch.cancel();
  };
  const warn = logOnce((message) =>
    log("warn", `failed to apply ${key}; trying again`, { message })
  );
  const run = async () => {
    while (!isOver) {
      wake = Promise.withResolvers();
      await takeAndWait().catch(async ({ message }: Error) => {
        if (isOver) return;
        warn(message);
        const cancel = clock.after(RETRY_MILLIS, wake.resolve);
        await wake.promise;
        cancel();
      });
    }
  };
  void run();
  return () => {
    isOver = true;
    wake.resolve();
  };
}
