/** The gRPC health service, which reports the state of the whole server. Source: grpc.health.v1. */
import { ProtoReader, ProtoWriter } from "../../base/protobuf.ts";
import type { Method } from "../../base/grpc/server.ts";
import { GrpcCode } from "../../base/grpc/status.ts";

const SERVING = 1;
const SERVICE_UNKNOWN = 3;

/** @returns the service's methods by path */
export function healthMethods(): [string, Method][] {
  const service = "/grpc.health.v1.Health/";
  return [
    [`${service}Check`, {
      kind: "unary",
      run(message, call) {
        if (readService(message) === "") return call.reply(encodeStatus(SERVING));
        call.fail({ code: GrpcCode.notFound, message: "unknown service" });
      },
    }],
    // The state is constant while the server runs, so one response is enough.
    [`${service}Watch`, {
      kind: "stream",
      open(call) {
        call.onMessage = (message) => {
          call.send(encodeStatus(readService(message) === "" ? SERVING : SERVICE_UNKNOWN));
        };
      },
    }],
  ];
}

/** Empty for the whole server. */
function readService(message: Uint8Array): string {
  const reader = new ProtoReader(message);
  let service = "";
  while (reader.next()) {
    if (reader.field === 1) service = reader.string();
    else reader.skip();
  }
  return service;
}

function encodeStatus(status: number): Uint8Array {
  const writer = new ProtoWriter(2);
  writer.int64Field(1, status);
  return writer.finish();
}
