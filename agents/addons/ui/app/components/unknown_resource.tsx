/** A resource that the server does not have. The page opens when the resource is added. */
import { useEffect } from "preact/hooks";
import { useShell } from "../context.ts";
import { retryMillis, whileVisible } from "../data/while_visible.ts";

export function UnknownResource({ name }: { readonly name: string }) {
  const { discoverAgain } = useShell();
  useEffect(() => {
    const run = new AbortController();
    let failures = 0;
    void whileVisible(run.signal, discoverAgain, () => retryMillis(failures++));
    return () => run.abort();
  }, [name]);
  return <p class="problem" role="status">This server has no resource "{name}".</p>;
}
