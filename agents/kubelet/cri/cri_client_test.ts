/** Tests of the kubelet's CRI calls, by the bytes on the socket. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { serveBytes, textsAt } from "../../../tests/fakes/cri_socket.ts";
import { pod, sandbox } from "../../../tests/fakes/pod_fixtures.ts";
import { PodMachine } from "../../../tests/fakes/pod_machine.ts";
import { MessageCodec } from "../../runtime/grpc/codec.ts";
import { GrpcConnection } from "../../runtime/grpc/connection.ts";
import { sandboxConfigOf } from "../container_config/sandbox_config.ts";
import { perform } from "../perform.ts";
import { planPod } from "../plan_pod.ts";
import { connectCri } from "./cri_client.ts";
import { MESSAGES } from "./messages.ts";

const codec = new MessageCodec(MESSAGES);

/** @param responses by method; other methods return an empty message */
async function connect(responses: Readonly<Record<string, object>>) {
  const directory = await Deno.makeTempDir({ prefix: "balsa-cri-" });
  const socket = join(directory, "cri.sock");
  const requests: { readonly method: string; readonly bytes: Uint8Array }[] = [];
  const stop = serveBytes(socket, (path, bytes) => {
    const method = path.split("/")[2];
    requests.push({ method, bytes });
    if (responses[method] instanceof Error) return Promise.reject(responses[method]);
    const name = method in responses ? `${method}Response` : "Empty";
    return Promise.resolve(codec.encode(name, responses[method] ?? {}));
  });
  const runtime = connectCri(socket, "owner");
  return {
    runtime,
    sent: (method: string, ...path: readonly number[]) =>
      requests.flatMap((one) => one.method === method ? textsAt(one.bytes, ...path) : []),
    async [Symbol.asyncDispose]() {
      runtime.close();
      await stop();
      await Deno.remove(directory, { recursive: true });
    },
  };
}

Deno.test("requests have the user's name of each image and the pod's namespace, for CRI-O's signature policy", async () => {
  await using machine = await PodMachine.start();
  await using cri = await connect({ ImageStatus: { image: { id: "sha256:1" } } });
  const volumeMounts = [{ name: "data", mountPath: "/data" }];
  const subject = pod({
    containers: [{ name: "c", image: "app:1", imagePullPolicy: "Always", volumeMounts }],
    volumes: [{ name: "data", image: { reference: "data:2", pullPolicy: "Always" } }],
  });
  const { memory } = machine;
  const observed = { sandboxes: [sandbox()], containers: [] };
  const { actions } = planPod(subject, observed, memory, machine.nowMillis);
  const context = { ...machine.context, runtime: cri.runtime };
  await perform(actions, { pod: subject, observed, memory }, context);
  const USER_SPECIFIED_IMAGE = 18;
  assert.deepEqual(cri.sent("PullImage", 1, USER_SPECIFIED_IMAGE), ["app:1", "data:2"]);
  assert.deepEqual(cri.sent("ImageStatus", 1, USER_SPECIFIED_IMAGE), ["app:1", "data:2"]);
  assert.deepEqual(cri.sent("CreateContainer", 2, 2, USER_SPECIFIED_IMAGE), ["app:1"]);
  assert.deepEqual(cri.sent("CreateContainer", 2, 7, 9, USER_SPECIFIED_IMAGE), ["data:2"]);
  // Containers and volumes use the image that was checked, even if its tag moves.
  assert.deepEqual(cri.sent("CreateContainer", 2, 2, 1), ["sha256:1"]);
  assert.deepEqual(cri.sent("CreateContainer", 2, 7, 9, 1), ["sha256:1"]);
  // sandbox_config.metadata.namespace
  assert.deepEqual(cri.sent("PullImage", 3, 1, 3), ["default", "default"]);
});

Deno.test("a runtime that responds with Unavailable is not reported as stopped", async () => {
  const refusal = Object.assign(new Error("dial unix /run/stargz.sock"), { code: 14 });
  await using cri = await connect({ ListImages: refusal });
  await assert.rejects(cri.runtime.listImages(), { message: refusal.message });
});

Deno.test("only RuntimeReady and NetworkReady decide whether the runtime can run pods", async () => {
  const read = async (statuses: Readonly<Record<string, boolean>>) => {
    const conditions = Object.entries(statuses).map(([type, status]) => ({ type, status }));
    await using cri = await connect({ Status: { status: { conditions } } });
    const others: string[] = [];
    const problems = await cri.runtime.problems(({ type }) => void others.push(type));
    return [problems.map(({ type }) => type), others];
  };
  const ready = { RuntimeReady: true, NetworkReady: true, Other: true };
  const warning = "ContainerdHasNoDeprecationWarnings";
  assert.deepEqual(await read({ ...ready, [warning]: false }), [[], [warning]]);
  assert.deepEqual(await read({ ...ready, NetworkReady: false }), [["NetworkReady"], []]);
  assert.deepEqual(await read({ NetworkReady: true }), [["RuntimeReady"], []]);
});

Deno.test("the pull of a large image over a slow link can take hours", async () => {
  await using machine = await PodMachine.start();
  await using cri = await connect({});
  const { call } = GrpcConnection.prototype;
  let timeoutMillis = 0;
  GrpcConnection.prototype.call = function (path, request, options) {
    if (path.endsWith("/PullImage")) timeoutMillis = options.timeoutMillis;
    return call.call(this, path, request, options);
  };
  const config = await sandboxConfigOf(pod(), 0, machine.context);
  await cri.runtime.pullImage({ image: "large", userSpecifiedImage: "large" }, config)
    .finally(() => GrpcConnection.prototype.call = call);
  assert.ok(timeoutMillis >= 6 * 3_600_000, `${timeoutMillis} ms`);
});
