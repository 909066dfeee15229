/**
 * The channels of an exec or attach session over one WebSocket: v5 and v4.channel.k8s.io, and
 * channel.k8s.io, which reports errors as plain text and success by sending nothing. Buffers are
 * bounded: a full stdin pauses the socket, and a full socket pauses stdout.
 * Source: client-go tools/remotecommand (websocket.go, v4.go, v5.go) and cri-streaming's
 * remotecommand/websocket.go, v1.36.
 */
// @ts-types="@types/ws"
import type { WebSocket } from "ws";
import {
  type ExecRequest,
  type ExecSession,
  type ExecStreams,
  SizeQueue,
  statusOf,
} from "../../../spdy/streams.ts";
import { disconnectOf, outputTo, send, SocketInput } from "./socket_channels.ts";

export const OLD_EXEC_PROTOCOL = "channel.k8s.io";

const STDIN = 0;
const STDOUT = 1;
const STDERR = 2;
const ERROR = 3;
const RESIZE = 4;
const CLOSE = 255;

export function openExecSession(socket: WebSocket, wanted: ExecRequest): ExecSession {
  const stdin = wanted.stdin ? new SocketInput(socket) : null;
  const sizes = new SizeQueue();
  socket.on("message", (data: Uint8Array) => {
    if (data.length === 0) return;
    const payload = data.subarray(1);
    if (data[0] === STDIN) stdin?.push(payload);
    else if (data[0] === RESIZE) sizes.push(payload);
    else if (data[0] === CLOSE && payload[0] === STDIN) stdin?.end();
  });
  socket.on("close", () => {
    stdin?.end();
    sizes.end();
  });
  const streams: ExecStreams = {
    ...(stdin === null ? {} : { stdin: stdin.readable }),
    ...(wanted.stdout ? { stdout: outputTo(socket, STDOUT) } : {}),
    // A terminal has a single output stream.
    ...(wanted.stderr && !wanted.tty ? { stderr: outputTo(socket, STDERR) } : {}),
    ...(wanted.tty ? { resize: sizes } : {}),
    disconnected: disconnectOf(socket),
  };
  return {
    streams,
    finish(outcome) {
      sizes.end();
      const status = statusOf(outcome);
      const close = () => socket.close(1000);
      const isOld = socket.protocol === "" || socket.protocol === OLD_EXEC_PROTOCOL;
      if (isOld && status.status === "Success") return close();
      const text = isOld ? String(status.message) : JSON.stringify(status);
      send(socket, ERROR, new TextEncoder().encode(text), close);
    },
  };
}
