/** A proxy between a kubelet and the container runtime that records the kubelet's requests. */
import { MESSAGES } from "../../../agents/kubelet/cri/messages.ts";
import { MessageCodec } from "../../../agents/runtime/grpc/codec.ts";
import { GrpcCode, GrpcConnection, GrpcError } from "../../../agents/runtime/grpc/connection.ts";
import { serveBytes, textsAt } from "../../fakes/cri_socket.ts";
import { DEADLINE_MILLIS } from "../../until.ts";
import { type Fields, fieldsOf } from "./request_fields.ts";

const codec = new MessageCodec(MESSAGES);

/** Calls that change nothing, and removals, whose time depends on garbage collection. */
const NOT_RECORDED =
  /^(List|Remove|Version$|Status$|RuntimeConfig$|ImageFsInfo$)|^(Container|PodSandbox)Stat/;
/** The proxy forwards no streams, so both kubelets poll. */
const STREAMS = /^(Subscribe|GetContainerEvents)$/;
const REQUEST_NAMES: Readonly<Record<string, string>> = {
  StartContainer: "ContainerIdMessage",
  StopPodSandbox: "PodSandboxIdRequest",
};

export class Recorder implements AsyncDisposable {
  /** The first request of each method for each object, by `METHOD OBJECT`. */
  readonly requests = new Map<string, Fields>();
  /** Names such as `POD` and `POD/CONTAINER#ATTEMPT`, by the IDs that the runtime returned. */
  readonly names = new Map<string, string>();
  readonly #runtime: GrpcConnection;
  readonly #stop: () => Promise<void>;

  constructor(socketPath: string, runtimeSocketPath: string) {
    this.#runtime = new GrpcConnection({ address: `unix://${runtimeSocketPath}` });
    this.#stop = serveBytes(socketPath, (path, request) => this.#forward(path, request));
  }

  async #forward(path: string, request: Uint8Array): Promise<Uint8Array> {
    const method = path.split("/")[2];
    if (STREAMS.test(method)) throw new GrpcError(GrpcCode.unimplemented, "no streams");
    const name = NOT_RECORDED.test(method) ? null : this.#record(method, request);
    const response = await this.#runtime.call(path, request, { timeoutMillis: DEADLINE_MILLIS });
    if (name !== null && /^(RunPodSandbox|CreateContainer)$/.test(method)) {
      this.names.set(textsAt(response, 1)[0], name);
    }
    return method === "Status" ? withUnknownCondition(response) : response;
  }

  /** @returns the name of the request's object */
  #record(method: string, request: Uint8Array): string {
    const fields = fieldsOf(REQUEST_NAMES[method] ?? `${method}Request`, request);
    const pod = fields.get("sandboxConfig.metadata.name");
    const own = fields.get("config.metadata.name");
    const attempt = fields.get("config.metadata.attempt") ?? 0;
    const name = method === "CreateContainer"
      ? `${pod}/${own}#${attempt}`
      : own ?? fields.get("image.image") ?? this.names.get(textsAt(request, 1)[0]) ?? "";
    const detail = fields.get("cmd") ?? fields.get("image.annotations[example.com/note]");
    const key = [method, name, detail].join(" ").trim();
    if (!this.requests.has(key)) this.requests.set(key, fields);
    return name;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stop();
    this.#runtime.close();
  }
}

/** Adds an unmet condition, as containerd does for a deprecation warning. */
function withUnknownCondition(response: Uint8Array): Uint8Array {
  type Response = { readonly status: { readonly conditions: object[] } };
  const decoded = codec.decode<Response>("StatusResponse", response);
  decoded.status.conditions.push({ type: "HasNoWarnings", message: "a setting is deprecated" });
  return codec.encode("StatusResponse", decoded);
}
