/** The Kubernetes client as a library, with checked arguments: `@balsa/balsa/client`. */
import "./libraries/newer_builtins.ts";
import * as https from "../client/https.ts";
import * as informer from "../client/informer.ts";
import * as kubeconfig from "../client/kubeconfig.ts";
import type { KubeObject } from "../api/meta.ts";
import {
  callback,
  checkArguments,
  is,
  listOf,
  number,
  object,
  optional,
} from "./libraries/arguments.ts";
import { string, withChecks } from "./libraries/arguments.ts";

export type { KubeObject, WatchEvent } from "../api/meta.ts";
export type { Resource } from "../api/resource.ts";
export { resources } from "../api/resources.ts";
export { ApiError } from "../api/status.ts";
export type { Client } from "../client/client.ts";
export { type Clock, systemClock } from "../machine/clock.ts";
export type { HttpsClientOptions } from "../client/https.ts";
export type { Change, InformerOptions } from "../client/informer.ts";
export { InformerSet } from "../client/informer_set.ts";

const resource = is(
  "a resource, such as an entry of `resources`",
  (it) => ["group", "version", "plural"].every((name) => typeof Object(it)[name] === "string"),
);
const SELECTION = { namespace: string, labelSelector: string, fieldSelector: string };
const options = optional(object({}, { ...SELECTION, resourceVersion: string, limit: number }));
const target = object({ name: string }, { namespace: string, subresource: string });
const written = object({}, { metadata: object() });

export const createHttpsClient: typeof https.createHttpsClient = (...args) => {
  checkArguments("createHttpsClient", { options: object({ server: string }) }, args);
  return withChecks(https.createHttpsClient(...args), {
    get: { resource, target },
    list: { resource, options },
    watch: { resource, options },
    create: { resource, object: written, options },
    update: { resource, object: written, options },
    patch: { resource, target, patch: object({ type: string }), options },
    delete: { resource, target, options },
    deleteCollection: { resource, options: object({}, { namespace: string, list: options }) },
    bindMany: { bindings: listOf(object()) },
    reportMany: { reports: listOf(object()) },
  });
};

export const loadKubeconfig: typeof kubeconfig.loadKubeconfig = (...args) => {
  const choice = optional(object({}, { path: string, files: listOf(string), context: string }));
  checkArguments("loadKubeconfig", { choice }, args);
  return kubeconfig.loadKubeconfig(...args);
};

const INFORMER_OPTIONS = object(
  { client: object({ list: callback }), resource, clock: object({ after: callback }) },
  SELECTION,
);

export class Informer<T extends KubeObject = KubeObject> extends informer.Informer<T> {
  constructor(options: informer.InformerOptions<T>) {
    checkArguments("Informer", { options: INFORMER_OPTIONS }, [options]);
    super(options);
    withChecks<informer.Informer<T>>(this, {
      addHandler: { handler: callback },
      addIndex: { name: string, index: callback },
    });
  }
}
