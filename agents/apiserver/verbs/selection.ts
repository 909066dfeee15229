/**
 * The selectors of a list, watch or delete-collection as one predicate over stored objects. Errors:
 * throws ApiError 400 with upstream's message.
 */
import {
  compileFieldSelector,
  type ParsedFieldSelector,
  parseFieldSelector,
  requiredValue,
} from "../../api/field_selector.ts";
import type { KubeObject } from "../../api/meta.ts";
import type { Resource } from "../../api/resource.ts";
import { isEvents } from "../../api/resource_names.ts";
import { matchesLabels, parseLabelSelector } from "../../api/selector.ts";
import { badRequest } from "../../api/status.ts";
import type { Selection } from "../cache/watcher.ts";
import { storageKey } from "../registry.ts";
import { prefixOf } from "../cache/lookup.ts";

export interface SelectorTexts {
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
}

/** Fields whose value the caches index, by plural. */
export const INDEXED_FIELDS: Readonly<Record<string, string>> = { pods: "spec.nodeName" };

export function selectionOf(
  target: { readonly resource: Resource; readonly namespace: string; readonly name?: string },
  texts: SelectorTexts,
): Selection {
  const { resource } = target;
  const tests: ((object: KubeObject) => boolean)[] = [];
  let name = target.name ?? "";
  let namespace = target.namespace;
  let indexValue: string | undefined;
  let fields: ParsedFieldSelector = [];
  if (texts.labelSelector) {
    const parsed = parseLabelSelector(texts.labelSelector);
    if (parsed.kind === "error") throw badRequest(parsed.message);
    tests.push((object) => matchesLabels(parsed.selector, object.metadata.labels));
  }
  if (texts.fieldSelector) {
    const compiled = compileFieldSelector(resource, texts.fieldSelector);
    if (compiled.kind === "error") throw badRequest(compiled.message);
    tests.push(compiled.selector);
    const parsed = parseFieldSelector(texts.fieldSelector);
    if (parsed.kind === "ok") {
      fields = parsed.selector;
      name ||= requiredValue(parsed.selector, "metadata.name") ?? "";
      namespace ||= requiredValue(parsed.selector, "metadata.namespace") ?? "";
      const field = resource.group === "" ? INDEXED_FIELDS[resource.plural] : undefined;
      if (field !== undefined) indexValue = requiredValue(parsed.selector, field);
    }
  }
  if (target.name) tests.push((object) => object.metadata.name === target.name);
  return {
    keyPrefix: prefixFor(resource, namespace, name),
    ...(indexValue === undefined ? {} : { indexValue }),
    ...matchesOf(resource, tests),
    ...(isEvents(resource) ? narrowEvents(fields, namespace) : {}),
  };
}

/** Events are read from the store, where a client that wants those of one object must not decode all. */
function narrowEvents(
  fields: ParsedFieldSelector,
  namespace: string,
): Pick<Selection, "namespaces" | "requiredText"> {
  const about = (part: string) =>
    requiredValue(fields, `involvedObject.${part}`) ?? requiredValue(fields, `regarding.${part}`);
  const texts = [
    about("uid"),
    about("name"),
    requiredValue(fields, "reason"),
    about("kind"),
    requiredValue(fields, "type"),
  ];
  // JSON can have other characters as escapes.
  const requiredText = texts.find((text) => /^[\w.:-]+$/.test(text ?? ""));
  if (namespace !== "" || about("namespace") !== "") return { requiredText };
  // Validation permits the Events of an object without a namespace only in these two.
  return { requiredText, namespaces: ["default", "kube-system"] };
}

function prefixFor(resource: Resource, namespace: string, name: string): string {
  const prefix = prefixOf(resource);
  if (!resource.namespaced) return prefix + name;
  return namespace === "" ? prefix : storageKey(prefix, namespace, name);
}

function matchesOf(
  resource: Resource,
  tests: readonly ((object: KubeObject) => boolean)[],
): Pick<Selection, "matches"> {
  if (tests.length === 0) return {};
  const all = tests.length === 1
    ? tests[0]
    : (object: KubeObject) => tests.every((test) => test(object));
  const view = resource.storedAs?.fromStored;
  return { matches: view === undefined ? all : (stored) => all(view(stored)) };
}
