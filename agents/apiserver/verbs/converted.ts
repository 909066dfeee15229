/**
 * Verbs on resources whose versions a webhook converts.
 * Source: apiextensions' conversion (v1.36).
 */
import type { ApiCall, CallTarget } from "../../api/call.ts";
import { type ConversionDependencies, convertStored } from "../custom/webhook.ts";
import type { VerbResponse } from "../storage/responses.ts";
import { cacheOf } from "../cache/lookup.ts";
import { selectionOf, type SelectorTexts } from "./selection.ts";

/** Converts the objects that a verb reads, and those that it returns. */
export async function performConverted(
  deps: ConversionDependencies,
  call: ApiCall,
  run: () => Promise<VerbResponse>,
): Promise<VerbResponse> {
  const { caller, resource } = call;
  if (call.verb === "list") await convertState(deps, call, call.options);
  else if (call.verb === "deletecollection") await convertState(deps, call, call.list);
  const response = await run();
  if (response.kind === "stored") {
    await convertStored(deps, resource, [response.stored.object], caller);
  } else if (response.kind === "list") {
    await convertStored(deps, resource, response.items.map(({ object }) => object), caller);
  }
  return response;
}

/** Converts the objects that selectors are compared with; those of other namespaces are not. */
async function convertState(
  deps: ConversionDependencies,
  target: CallTarget,
  selectors: SelectorTexts = {},
): Promise<void> {
  const { resource } = target;
  const { keyPrefix } = selectionOf(target, selectors);
  const state = cacheOf(deps.watchCache, resource).select({ keyPrefix });
  await convertStored(deps, resource, state.map(({ object }) => object), target.caller);
}
