/** Tests of the names of controllers in `--controllers`. */
import assert from "node:assert/strict";
import { controllerSettings } from "../flags/controller_manager_flags.ts";
import { canonicalName, isWanted } from "./controller_names.ts";
import { signingBy } from "./certificates/plan_certificate_signing.ts";
import { controllerRows } from "./run.ts";

Deno.test("--controllers: the first entry for a controller applies, and * selects all others", () => {
  const cases: readonly [controller: string, wanted: string[], boolean][] = [
    ["ttl-controller", ["*"], true],
    ["ttl-controller", [], false],
    ["ttl-controller", ["*", "-ttl-controller"], false],
    ["ttl-controller", ["*", "-ttl"], false],
    ["ttl-controller", ["ttl", "-ttl-controller"], true],
    ["ttl-controller", ["podgc"], false],
    ["endpoint-controller", ["endpoints-controller"], true],
    ["pod-garbage-collector-controller", ["*", "-ttl"], true],
  ];
  for (const [controller, wanted, expected] of cases) {
    assert.equal(isWanted(controller, wanted), expected, `${controller} in ${wanted}`);
  }
});

Deno.test("--controllers: every controller has a name by which it can be selected", () => {
  const config = {
    caPem: "PEM",
    signing: signingBy({ certificate: "", key: "" }),
    nodeRanges: { clusterCidrs: ["10.42.0.0/16"] },
  };
  const rows = controllerRows(config);
  const unknown = rows.map(({ name }) => name).filter((name) => canonicalName(name) === undefined);
  assert.deepEqual(unknown, []);
});

Deno.test("--concurrent-disruption-syncs sets the workers of the disruption controller", () => {
  const workers = (concurrentDisruptionSyncs: number) => {
    const config = controllerSettings(
      { controllers: ["disruption"], concurrentDisruptionSyncs } as never,
    );
    return controllerRows(config)[0].workers;
  };
  assert.deepEqual([1, 7].map(workers), [1, 7]);
});
