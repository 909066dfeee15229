/**
 * Runs a write with the server's own verbs and admission plugins, up to the point where it would be
 * stored. Has no side effects: a write that fails, or needs the store, a webhook or the authorizer,
 * is declined, and the main thread performs it from the start.
 */
import type { ApiCall } from "../../api/call.ts";
import { parseExactJson } from "../../api/large_integers.ts";
import { customResourceDefinitions, findResource } from "../../api/resources.ts";
import { admissionChain } from "../admission/plugins.ts";
import { keyOf, prefixOf } from "../cache/lookup.ts";
import { createValidatedSpecs } from "../cache/shared_specs.ts";
import { StoredObject } from "../cache/stored_object.ts";
import { ServedResources } from "../custom/served_resources.ts";
import type { Dependencies } from "../dependencies.ts";
import { decodeCall } from "../http/formats/decode_call.ts";
import { randomFrom } from "../interfaces.ts";
import { perform } from "../verbs/call.ts";
import { type Attempt, CopiedCaches, unavailable } from "./copied_caches.ts";
import type { Job, Outcome, WriteThreadSettings } from "./messages.ts";
import { formatPrepared } from "./prepared.ts";

export type Result =
  | { readonly kind: "prepared"; readonly value: Uint8Array; readonly text: string }
  | { readonly kind: "unchanged"; readonly outcome: Outcome }
  | { readonly kind: "declined"; readonly lacking: string };

const DECLINED = new Error("the write needs the main thread");

export class Preparer {
  readonly caches: CopiedCaches = new CopiedCaches(() => this.#attempt!);
  readonly #deps: Dependencies;
  #attempt: Attempt | null = null;
  #nowMillis = 0;

  constructor({ admission, runtimeConfig }: WriteThreadSettings) {
    const absent = unavailable<never>(() => this.#attempt!.decline());
    const random = randomFrom((bytes) => crypto.getRandomValues(bytes as Uint8Array<ArrayBuffer>));
    const { caches } = this;
    const nowMillis = () => this.#nowMillis;
    let served: ServedResources | undefined;
    this.#deps = {
      get served() {
        const definitions = caches.cache(prefixOf(customResourceDefinitions));
        return served ??= new ServedResources(definitions, absent, runtimeConfig);
      },
      get nowMillis() {
        return nowMillis();
      },
      watchCache: caches,
      validatedSpecs: createValidatedSpecs(),
      admission: admissionChain(admission, []),
      manifests: { objectsOf: () => NO_OBJECTS },
      clock: { nowMillis, after: absent, every: absent },
      random,
      newUid: () => random.uuid(),
      isStale: () => false,
      writeMetrics: absent,
      ...{ store: absent, eventLeases: absent, webhooks: absent, log: absent, usage: absent },
      ...{ authorizer: absent, authenticator: absent, tokens: absent },
      ...{ createNamespace: absent, components: absent, calls: absent, limits: absent },
    };
  }

  /** One at a time. @param stored the bytes of the replaced version */
  prepare(job: Job, body: Uint8Array, stored: Uint8Array | undefined): Promise<Result> {
    this.#nowMillis = job.nowMillis;
    // The first result counts.
    return new Promise((settle) => {
      const decline = (lacking = ""): never => {
        settle({ kind: "declined", lacking });
        throw DECLINED;
      };
      this.#attempt = { prefix: "", old: null, read: new Set(), decline };
      this.#perform(job, { body, stored, settle })
        .catch(() => settle({ kind: "declined", lacking: "" }));
    });
  }

  async #perform(job: Job, { body, stored, settle }: Inputs): Promise<void> {
    const { group, version, plural, subresource, namespace, name, verb, user } = job;
    const { read, decline } = this.#attempt!;
    const resource = findResource(group, version, plural) ??
      this.#deps.served.find(group, version, plural) ?? decline();
    const route = { resource, subresource, namespace, name, rest: "" };
    const old = stored === undefined ? null : decodeOld(keyOf(route), stored, job);
    this.#attempt = { prefix: prefixOf(resource), old, read, decline };
    const header = (field: string) =>
      field === "content-type"
        ? job.contentType
        : field === "user-agent"
        ? job.userAgent
        : decline();
    const query = new URLSearchParams(job.query);
    const call: ApiCall = decodeCall({ user, body, header }, { route, query, verb });
    const outcome = (): Outcome => ({ warnings: call.warnings ?? [], read: [...read] });
    const divert: Dependencies["divert"] = ({ key, draft, ...parts }, { value, layout }) => {
      if (parts.resource !== resource || parts.expectedRevision !== job.revision) decline();
      const text = formatPrepared({ ...outcome(), key, layout, draft }, old?.object ?? null);
      settle({ kind: "prepared", value, text });
      // The verb stops here.
      return new Promise(() => {});
    };
    const response = await perform(Object.assign(Object.create(this.#deps), { divert }), call);
    if (response.kind !== "stored" || response.stored !== old) decline();
    settle({ kind: "unchanged", outcome: outcome() });
  }
}

const NO_OBJECTS = Object.freeze([]);

interface Inputs {
  readonly body: Uint8Array;
  readonly stored: Uint8Array | undefined;
  readonly settle: (result: Result) => void;
}

/** With a layout, the new version reuses the bytes of the parts that it shares. */
function decodeOld(key: string, value: Uint8Array, { layout, revision }: Job): StoredObject {
  // The main thread knows the layout only of bytes that it has encoded from a valid object.
  const made = layout && { draft: parseExactJson(decoder.decode(value)), layout };
  return new StoredObject(key, value, revision, made ?? undefined);
}

const decoder = new TextDecoder();
