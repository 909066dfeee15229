import assert from "node:assert/strict";
import { compileFieldSelector } from "../../field_selector.ts";
import { pods } from "../../resources.ts";

Deno.test("balsa.dev/healthy=false selects every pod that needs a look", () => {
  const compiled = compileFieldSelector(pods, "balsa.dev/healthy=false");
  assert(compiled.kind === "ok");
  const ready = { phase: "Running", conditions: [{ type: "Ready", status: "True" }] };
  const isSelected = (change: object, metadata = {}) =>
    compiled.selector({ metadata, spec: {}, status: { ...ready, ...change } });
  const waiting = [{ state: { waiting: { reason: "CrashLoopBackOff" } } }];
  assert(!isSelected({ containerStatuses: [{ state: { running: {} } }] }));
  assert(isSelected({}, { deletionTimestamp: "2026-01-01T00:00:00Z" }));
  assert(isSelected({ phase: "Succeeded" }));
  assert(isSelected({ conditions: [] }));
  assert(isSelected({ containerStatuses: waiting }));
  assert(isSelected({ initContainerStatuses: waiting }));
  assert(isSelected({ ephemeralContainerStatuses: waiting }));
});
