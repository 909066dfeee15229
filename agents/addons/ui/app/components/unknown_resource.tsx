/** A resource that the server does not have. The page opens when the resource is added. */
import { useEffect } from "preact/hooks";
import { useShell } from "../context.ts";
import { linkTo } from "../route.ts";
import { retryMillis, whileVisible } from "../data/while_visible.ts";

export function UnknownResource({ name }: { readonly name: string }) {
  const { at, discoverAgain, local } = useShell();
  useEffect(() => {
    const run = new AbortController();
    let failures = 0;
    void whileVisible(run.signal, discoverAgain, () => retryMillis(failures++));
    return () => run.abort();
  }, [name]);
  const definition = linkTo("object", ["customresourcedefinitions", "", name], { at });
  return (
    <>
      <p class="problem" role="status">This server has no resource "{name}".</p>
      {at !== "" && !local.recording && (
        <p>
          The server needs a definition to read its objects, also those of the past. Create{" "}
          <a href={definition}>the definition of revision {at}</a> again, and return to this page.
        </p>
      )}
    </>
  );
}
