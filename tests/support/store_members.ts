/** Members of a store over loopback TCP, each on a fake disk. */
import { denoDeps } from "../../store/deno_runtime.ts";
import type { Log } from "../../store/interfaces.ts";
import type { StoreOptions } from "../../store/member/config.ts";
import { type OpenedMember, openMember } from "../../store/member/open.ts";
import { COMMAND } from "../../store/mvcc/command.ts";
import type { ApplyOutcome } from "../../store/mvcc/outcome.ts";
import { ProtoWriter } from "../../store/base/protobuf.ts";
import { encodePut } from "../../store/mvcc/request_codec.ts";
import type { FakeDisk } from "../fakes/disk.ts";
import { seededRandom } from "../fakes/timer.ts";
import { freePort } from "../free_port.ts";
import { steadyTimer } from "../fakes/steady_timer.ts";

export const NAMES = ["a", "b", "c"];

export function freePorts(count: number): number[] {
  return Array.from({ length: count }, () => freePort());
}

/** Starts one of three members on its disk. */
export function startMember(
  i: number,
  ports: readonly number[],
  disk: FakeDisk,
  more: Partial<StoreOptions> = {},
  log?: Log,
): Promise<OpenedMember> {
  return open({ ...optionsOf(NAMES[i], ports), ...more }, disk, i + 1, log);
}

export function open(
  options: StoreOptions,
  disk: FakeDisk,
  seed: number,
  log: Log = () => {},
): Promise<OpenedMember> {
  const own = { disk, timer: steadyTimer(), random: seededRandom(seed), log };
  return openMember(options, { ...denoDeps(), ...own });
}

export function optionsOf(name: string, ports: readonly number[]): StoreOptions {
  const urlOf = (one: string) => `http://127.0.0.1:${ports[NAMES.indexOf(one)]}`;
  return {
    name,
    dataDirectory: "/data",
    initialCluster: NAMES.map((one) => ({ name: one, peerUrls: [urlOf(one)] })),
    advertisePeerUrls: [urlOf(name)],
    listenPeerUrls: [urlOf(name)],
    heartbeatIntervalMillis: 20,
    electionTimeoutMillis: 200,
    requestTimeoutMillis: 300,
    snapshotCount: 10,
    snapshotCatchUpEntries: 2,
    segmentBytes: 65536,
  };
}

export function put(opened: OpenedMember, key: string): Promise<ApplyOutcome> {
  const writer = new ProtoWriter();
  const bytes = new TextEncoder().encode(key);
  encodePut(writer, { kind: "put", key: bytes, value: new Uint8Array(2000).fill(7) });
  return new Promise((resolve) =>
    opened.member.submit(COMMAND.put, writer.view(), undefined, resolve)
  );
}

export const isCaughtUp = (one: OpenedMember, other: OpenedMember) =>
  one.member.machine.revision === other.member.machine.revision;
