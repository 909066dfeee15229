/**
 * PURE. Decodes bytes that this process has encoded from a valid object, so they need no checks.
 * Documents of managed fields are nearly half of a pod, and are parsed only if they are new.
 */
import { sharedDocument, shareLeaves } from "../../api/field_documents.ts";
import { parseExactJson } from "../../api/large_integers.ts";
import type { KubeObject } from "../../api/meta.ts";
import type { Layout } from "../cache/stored_bytes.ts";

/** In a string, the second quote would be escaped. In metadata, only a document follows it. */
const DOCUMENT = '"fieldsV1":{';
const [QUOTE, BACKSLASH, OPEN, CLOSE] = [0x22, 0x5c, 0x7b, 0x7d];

const decoder = new TextDecoder();

export function readOwn(value: Uint8Array, { specAt }: Layout): KubeObject {
  const head = decoder.decode(value.subarray(0, specAt));
  const documents: string[] = [];
  let [text, done] = ["", 0];
  for (let at = head.indexOf(DOCUMENT); at >= 0; at = head.indexOf(DOCUMENT, done)) {
    const start = at + DOCUMENT.length - 1;
    text += head.slice(done, start) + documents.length;
    done = endOfObject(head, start);
    documents.push(head.slice(start, done));
  }
  const object = parseExactJson(text + head.slice(done) + decoder.decode(value.subarray(specAt)));
  for (const entry of object.metadata.managedFields ?? []) {
    if (typeof entry?.fieldsV1 !== "number") continue;
    // V8 would retain the whole text for a part of it.
    const json = ` ${documents[entry.fieldsV1]}`.slice(1);
    entry.fieldsV1 = sharedDocument(json, () => shareLeaves(parseExactJson(json)));
  }
  return object;
}

function endOfObject(text: string, start: number): number {
  let [depth, isInString] = [0, false];
  for (let at = start; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) isInString = !isInString;
    else if (isInString) at += Number(code === BACKSLASH);
    else if (code === OPEN) depth++;
    else if (code === CLOSE && --depth === 0) return at + 1;
  }
  throw new Error("assertion: a document of managed fields has no end");
}
