/** Makes the files of a test look like those of another user, which needs no root. */

export function asAnotherUser(): Disposable {
  const { uid } = Deno;
  Object.assign(Deno, { uid: () => uid()! + 1 });
  return { [Symbol.dispose]: () => void Object.assign(Deno, { uid }) };
}
