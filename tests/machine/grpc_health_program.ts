/** A gRPC server at ADDRESS:PORT that responds to health checks with SERVING. */
import { Buffer } from "node:buffer";
import * as grpc from "@grpc/grpc-js";

const SERVING = new Uint8Array([8, 1]);
const passBytes = (bytes: Uint8Array) => Buffer.from(bytes) as never;
const server = new grpc.Server();
server.addService({
  Check: {
    path: "/grpc.health.v1.Health/Check",
    requestStream: false,
    responseStream: false,
    requestSerialize: passBytes,
    requestDeserialize: passBytes,
    responseSerialize: passBytes,
    responseDeserialize: passBytes,
  },
}, {
  Check: (_call: unknown, reply: grpc.sendUnaryData<Uint8Array>) => reply(null, SERVING),
});
server.bindAsync(Deno.args[0], grpc.ServerCredentials.createInsecure(), (error) => {
  if (error !== null) throw error;
});
