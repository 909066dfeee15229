/** Tests of the summary of a pod. */
import assert from "node:assert/strict";
import type { KubeObject } from "../../../../api/meta.ts";
import { containersOf } from "./summary.tsx";

Deno.test("a pod's containers are listed with their state, in the order of their start", () => {
  const container = (name: string) => ({ name, image: `${name}:1` });
  const pod = {
    kind: "Pod",
    metadata: { name: "p" },
    spec: {
      containers: [container("main"), container("late")],
      initContainers: [container("init")],
    },
    status: {
      initContainerStatuses: [
        {
          name: "init",
          restartCount: 2,
          state: { terminated: { exitCode: 0, reason: "Completed" } },
        },
      ],
      containerStatuses: [
        { name: "main", restartCount: 0, state: { waiting: { reason: "CrashLoopBackOff" } } },
      ],
    },
  } as unknown as KubeObject;
  assert.deepEqual(containersOf(pod).map(({ name, restarts, state }) => [name, state, restarts]), [
    ["init", "Completed (exit code 0)", 2],
    ["main", "CrashLoopBackOff", 0],
    ["late", "Waiting", 0],
  ]);
  assert.deepEqual(containersOf({ ...pod, kind: "Node" }), []);
});
