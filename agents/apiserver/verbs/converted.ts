/**
 * Verbs on resources whose versions a webhook converts.
 * Source: apiextensions' conversion (v1.36).
 */
import type { ApiCall } from "../../api/call.ts";
import type { Resource } from "../../api/resource.ts";
import { type ConversionDependencies, convertStored } from "../custom/webhook.ts";
import type { VerbResponse } from "../storage/responses.ts";
import { cacheOf, prefixOf } from "../cache/lookup.ts";

/** Converts the objects that a verb reads, and those that it returns. */
export async function performConverted(
  deps: ConversionDependencies,
  call: ApiCall,
  run: () => Promise<VerbResponse>,
): Promise<VerbResponse> {
  const { resource, verb } = call;
  if (verb === "list" || verb === "deletecollection") await convertState(deps, resource);
  const response = await run();
  if (response.kind === "stored") await convertStored(deps, resource, [response.stored.object]);
  else if (response.kind === "list") {
    await convertStored(deps, resource, response.items.map(({ object }) => object));
  }
  return response;
}

/** Converts all that is stored of a resource. */
async function convertState(
  deps: ConversionDependencies,
  resource: Resource,
): Promise<void> {
  const state = cacheOf(deps.watchCache, resource).select({ keyPrefix: prefixOf(resource) });
  await convertStored(deps, resource, state.map(({ object }) => object));
}
