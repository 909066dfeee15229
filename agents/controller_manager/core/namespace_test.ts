/**
 * Tests of the deletion of a namespace: objects that protect pods, such as a NetworkPolicy, are
 * deleted after the pods.
 */
import assert from "node:assert/strict";
import { memoryView } from "../../../tests/fakes/memory_view.ts";
import { ObjectWorld } from "../../../tests/fakes/object_world.ts";
import { placeholderOf } from "../../api/row.ts";
import type { Action, Controller } from "../../runtime/controller.ts";
import type { KubeObject } from "../../api/meta.ts";
import { configMaps, namespaces, networkPolicies, pods } from "../../api/resources.ts";
import { ServedKinds } from "../kinds/served_kinds.ts";
import { namespaceController } from "./plan_namespace.ts";

const deletionTimestamp = "2026-01-01T00:00:00Z";
const inNamespace = (name: string, more: object = {}): KubeObject => ({
  metadata: { namespace: "n", name, ...more },
});

/** Kinds that are emptied now. */
function emptied(podsLeft: readonly KubeObject[]): string[] {
  const controller = namespaceController(new ServedKinds());
  const view = memoryView(controller, [
    [namespaces, [{
      metadata: { name: "n", deletionTimestamp },
      spec: { finalizers: ["kubernetes"] },
    }]],
    [pods, podsLeft],
    [configMaps, [inNamespace("c")]],
    [networkPolicies, [inNamespace("p")]],
  ]);
  return controller.plan("n", { view, nowMillis: 0 })
    .flatMap((action) => action.kind === "deleteCollection" ? [action.resource.plural] : []).sort();
}

Deno.test("deleting a namespace deletes its pods first, then all other objects", () => {
  assert.deepEqual(emptied([inNamespace("web")]), ["pods"]);
  // It is on its way out and still runs.
  assert.deepEqual(emptied([inNamespace("web", { deletionTimestamp })]), []);
  assert.deepEqual(emptied([]), ["configmaps", "networkpolicies"]);
});

Deno.test("an applied namespace keeps its objects for 5 s, so that kubectl can delete them", () => {
  const controller = namespaceController(new ServedKinds());
  const firstAction = (more: object, waitedMillis: number): Action => {
    const metadata = { name: "n", deletionTimestamp, ...more };
    const view = memoryView(controller, [
      [namespaces, [{ metadata, spec: { finalizers: ["kubernetes"] } }]],
      [configMaps, [inNamespace("c")]],
    ]);
    const nowMillis = Date.parse(deletionTimestamp) + waitedMillis;
    return controller.plan("n", { view, nowMillis })[0];
  };
  const clientSide = { annotations: { "kubectl.kubernetes.io/last-applied-configuration": "{}" } };
  const serverSide = { managedFields: [{ manager: "kubectl", operation: "Apply" }] };
  for (const applied of [clientSide, serverSide]) {
    assert.deepEqual(firstAction(applied, 1_000), { kind: "requeue", afterMillis: 4_000 });
    assert.equal(firstAction(applied, 5_000).kind, "deleteCollection");
    assert.equal(firstAction(applied, -3_600_000).kind, "deleteCollection");
  }
  const created = { managedFields: [{ manager: "kubectl-create", operation: "Update" }] };
  assert.equal(firstAction(created, 0).kind, "deleteCollection");
});

Deno.test("objects that only a failed watch still shows don't hold a namespace", () => {
  const names = { group: "example.com", version: "v1", kind: "Note", plural: "notes" };
  const notes = placeholderOf({ ...names, scope: "Namespaced" });
  const controller = namespaceController(new ServedKinds([notes]));
  const withEmptyLists = (action: Action): Action[] =>
    action.kind === "call" ? action.next([]).flatMap(withEmptyLists) : [action];
  let namespace: KubeObject = {
    metadata: { name: "n", deletionTimestamp },
    spec: { finalizers: ["kubernetes"] },
  };
  for (const subresource of ["status", "finalize"]) {
    const view = memoryView(controller, [[namespaces, [namespace]], [notes, [inNamespace("old")]]]);
    const update = controller.plan("n", { view, nowMillis: 0 }).flatMap(withEmptyLists)
      .find((action) => action.kind === "update");
    assert.equal(update?.subresource, subresource);
    namespace = update.object;
  }
});

Deno.test("while a namespace empties, a plan lists nothing, and reports what a full count does", async () => {
  const own = namespaceController(new ServedKinds());
  let lists = 0;
  const controller: Controller = {
    ...own,
    plan(key, input) {
      const list: typeof input.view.list = (...args) => {
        lists++;
        return input.view.list(...args);
      };
      const actions = own.plan(key, { ...input, view: { ...input.view, list } });
      assert.deepEqual(actions, own.plan(key, { ...input, recall: undefined }));
      return actions.filter(({ kind }) => kind !== "deleteCollection");
    },
  };
  const world = new ObjectWorld([controller]);
  const spec = { finalizers: ["kubernetes"] };
  world.create(namespaces, { metadata: { name: "n", deletionTimestamp }, spec });
  const map = world.create(configMaps, inNamespace("c", { finalizers: ["a"] }));
  const all = ["a", "a", "b", "c"].map((finalizer, at) =>
    world.create(pods, inNamespace(`p${at}`, { finalizers: [finalizer] }))
  );
  await world.run(controller, "n");
  lists = 0;
  for (
    const change of [
      ...all.map((pod) => () => world.delete(pods, pod, true)),
      () => world.remove(configMaps, map),
      () => world.create(pods, inNamespace("late")),
      ...all.slice(1).map((pod) => () => world.remove(pods, pod)),
    ]
  ) {
    change();
    await world.run(controller, "n");
  }
  assert.equal(lists, 0);
  const status = JSON.stringify(world.view.get(namespaces, { name: "n" })!.status);
  assert.match(status, /remaining: pods. has 2 resource instances".*: a in 1 resource instances"/);
});
