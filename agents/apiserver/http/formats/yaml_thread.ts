/**
 * Reads long YAML on a thread of its own, as it takes some microseconds a byte: other requests are
 * served meanwhile.
 */
import { parseExactJson } from "../../../api/large_integers.ts";
import { requestEntityTooLarge } from "../../../api/status.ts";
import { decodeText } from "../../../api/text/decode_text.ts";
import type { ParsedYaml } from "../../../api/text/yaml.ts";
import { BODY_LIMIT_BYTES } from "../../body_limit.ts";
import { readAsJson, YAML_LIMIT_BYTES } from "./bounded.ts";
import type { YamlQuestion, YamlResponse } from "./yaml_worker.ts";

/** Shorter texts are parsed on the main thread. */
const LONG_BYTES = 8 * 1024;

/** The content of a body. Errors: throws SyntaxError, or ApiError 413. */
export type ReadYaml = () => ParsedYaml;

interface Body {
  readonly body: Uint8Array;
  readonly header: (name: string) => string | undefined;
}

export function isLongYaml({ body, header }: Body): boolean {
  return body.length > LONG_BYTES &&
    /^application\/(apply-patch\+)?yaml\b/i.test(header("content-type") ?? "");
}

/**
 * @returns null unless the body is long YAML; others are parsed on the main thread
 * Errors: rejects if the thread fails.
 */
export function readLongYaml({ body, header }: Body): Promise<ReadYaml> | null {
  if (!isLongYaml({ body, header }) || body.length > BODY_LIMIT_BYTES) return null;
  const decoded = decodeText(body);
  if (decoded.kind === "malformed") return null;
  const value = readAsJson(decoded.text);
  if (value !== undefined) return Promise.resolve(() => ({ value, duplicates: [] }));
  return decoded.text.length > YAML_LIMIT_BYTES ? null : ask(decoded.text);
}

interface Waiting {
  readonly resolve: (read: ReadYaml) => void;
  readonly reject: (error: Error) => void;
}

const waiting = new Map<number, Waiting>();
let worker: Worker | null = null;
let lastId = 0;

function ask(text: string): Promise<ReadYaml> {
  const id = ++lastId;
  worker ??= start();
  worker.postMessage({ id, text } satisfies YamlQuestion);
  return new Promise((resolve, reject) => waiting.set(id, { resolve, reject }));
}

function start(): Worker {
  const started = new Worker(new URL("./yaml_worker.ts", import.meta.url), { type: "module" });
  started.onmessage = ({ data }: MessageEvent<YamlResponse>) => {
    waiting.get(data.id)?.resolve(() => contentOf(data));
    waiting.delete(data.id);
    // Most clients send JSON, and an idle thread would keep the process alive.
    if (waiting.size === 0) end();
  };
  started.onerror = (event) => {
    event.preventDefault();
    for (const { reject } of waiting.values()) reject(new Error(event.message));
    waiting.clear();
    end();
  };
  return started;
}

function end(): void {
  worker?.terminate();
  worker = null;
}

function contentOf(response: YamlResponse): ParsedYaml {
  switch (response.kind) {
    case "value":
      return { value: parseExactJson(response.json), duplicates: response.duplicates };
    case "tooLarge":
      throw requestEntityTooLarge(BODY_LIMIT_BYTES);
    case "malformed":
      throw new SyntaxError(response.message);
  }
}
