/** Reads the user's files as one text of YAML documents. */
import { decodeText } from "../../../../../store/base/files/decode_text.ts";
import { useShell } from "../context.ts";

/** Twice the API server's limit for one request. */
const MAX_MEBIBYTES = 6;

async function textOf(file: File): Promise<string> {
  if (file.size > MAX_MEBIBYTES * 2 ** 20) {
    throw new Error(
      `${file.name} is larger than ${MAX_MEBIBYTES} MiB; use kubectl or balsa for it`,
    );
  }
  const decoded = decodeText(new Uint8Array(await file.arrayBuffer()));
  if (decoded.kind === "malformed") throw new Error(`${file.name}: ${decoded.message}`);
  return decoded.text;
}

export function FileChoice({ setText }: { readonly setText: (text: string) => void }) {
  const { announce } = useShell();
  const read = (files: readonly File[]) =>
    Promise.all(files.map(textOf))
      .then((texts) => setText(texts.join("\n---\n")), ({ message }) => announce(message));
  return (
    <label>
      From files{" "}
      <input
        type="file"
        multiple
        onChange={({ currentTarget }) => {
          void read([...currentTarget.files!]);
          // Otherwise the browser reports no change when the user chooses the same file again.
          currentTarget.value = "";
        }}
      />
    </label>
  );
}
