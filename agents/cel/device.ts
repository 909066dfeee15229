/**
 * The environment of device selectors: expressions over the variable `device`.
 * Source: dynamic-resource-allocation/cel of Kubernetes v1.36.
 */
import {
  BOOL,
  compile,
  DYN,
  environment,
  mapOf,
  objectOf,
  type Program,
  QUANTITY,
  STRING,
} from "./mod.ts";

const DEVICE = objectOf("kubernetes.DRADevice", {
  driver: STRING,
  allowMultipleAllocations: BOOL,
  attributes: mapOf(STRING, mapOf(STRING, DYN)),
  capacity: mapOf(STRING, mapOf(STRING, QUANTITY)),
});
const NAMES = environment({ device: DEVICE }, { binds: true });

/** @returns the program, or upstream's message for an invalid selector. */
export function compileDeviceSelector(source: string): Program | string {
  const outcome = compile(source, NAMES);
  if (outcome.kind === "refused") {
    return `compilation failed: ${outcome.problems.map(({ text }) => text).join("\n")}`;
  }
  const { kind } = outcome.program.type;
  if (kind === "bool" || kind === "dyn") return outcome.program;
  return `must evaluate to bool or the unknown type, not ${kind}`;
}
