/**
 * Compiles the selectors of device classes and claims. Accepts a selector that the old object has:
 * it may be older than this server's language.
 * Source: validateCELSelector of pkg/apis/resource/validation (v1.36).
 */
import type { KubeObject } from "../../../api/meta.ts";
import type { FieldError, Resource } from "../../../api/resource.ts";
import { deviceClasses, resourceClaims, resourceClaimTemplates } from "../../../api/resources.ts";
import type {
  DeviceRequest,
  DeviceSelector,
  ResourceClaimSpec,
} from "../../../api/schema/generated/resource_v1.ts";
import { compileDeviceSelector } from "../../../cel/device.ts";
import { withDecisions } from "../../auth/decisions.ts";
import type { Dependencies } from "../../dependencies.ts";
import type { AdmissionRequest } from "../../requests/admission_request.ts";
import { deviceAccessErrors } from "./device_access.ts";

type Placed = readonly [path: string, source: string];

/** The errors of the kind's rules, between those of access to devices and those of selectors. */
export function deviceCauses(
  request: AdmissionRequest,
  found: readonly FieldError[],
  { authorizer, watchCache }: Pick<Dependencies, "authorizer" | "watchCache">,
): FieldError[] | Promise<FieldError[]> {
  const isInvalid = found.length > 0;
  return withDecisions(
    authorizer,
    (
      decide,
    ) => [
      ...deviceAccessErrors(request, { decide, watchCache, isInvalid }),
      ...found,
      ...selectorErrors(request, found),
    ],
  );
}

/** @param found the errors of the kind's rules; selectors that they reject are skipped */
function selectorErrors(
  { resource, object, old, subresource }: AdmissionRequest,
  found: readonly FieldError[],
): FieldError[] {
  const placesOf = PLACES.get(resource)!;
  // The spec of a claim is immutable, and not validated again.
  const isFinal = resource === resourceClaims && old !== null;
  if (subresource !== "" || isFinal) return [];
  const existing = new Set(old === null ? [] : placesOf(old).map(([, source]) => source));
  const tooLarge = found.filter(({ type }) => type === "tooLong" || type === "tooMany");
  return placesOf(object!).flatMap(([path, value]): FieldError[] => {
    if (
      value === "" || existing.has(value) || tooLarge.some((error) => path.startsWith(error.path))
    ) return [];
    const compiled = compileDeviceSelector(value);
    return typeof compiled === "string" ? [{ type: "invalid", path, value, detail: compiled }] : [];
  });
}

const PLACES = new Map([
  [deviceClasses, ({ spec }: KubeObject) => selectorsOf("spec.selectors", spec?.selectors)],
  [resourceClaims, ({ spec }: KubeObject) => claimOf("spec", spec)],
  [resourceClaimTemplates, ({ spec }: KubeObject) => claimOf("spec.spec", spec?.spec)],
]);

export const DEVICE_KINDS: readonly Resource[] = [...PLACES.keys()];

function selectorsOf(path: string, selectors: readonly DeviceSelector[] = []): Placed[] {
  return selectors.flatMap(({ cel }, index): Placed[] =>
    cel === undefined ? [] : [[`${path}[${index}].cel.expression`, cel.expression]]
  );
}

function claimOf(path: string, spec: ResourceClaimSpec | undefined): Placed[] {
  return (spec?.devices?.requests ?? []).flatMap((request: DeviceRequest, index) => {
    const at = `${path}.devices.requests[${index}]`;
    // Neither part of a request with both is validated.
    if (request.exactly !== undefined && request.firstAvailable !== undefined) return [];
    return [
      ...selectorsOf(`${at}.exactly.selectors`, request.exactly?.selectors),
      ...(request.firstAvailable ?? []).flatMap(({ selectors }, sub) =>
        selectorsOf(`${at}.firstAvailable[${sub}].selectors`, selectors)
      ),
    ];
  });
}
