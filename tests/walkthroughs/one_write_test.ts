/** Makes the writes of one_write.md on three members, and compares them with the page's tables. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { alignFrame, FRAME_HEADER_BYTES } from "../../store/disk/record.ts";
import { decodeBatch } from "../../store/disk/wal_record.ts";
import type { PeerConnection, PeerNetwork } from "../../store/interfaces.ts";
import { LocalStore } from "../../store/member/local_store.ts";
import { type OpenedMember, openMember } from "../../store/member/open.ts";
import { ENTRY_HEADER_BYTES } from "../../store/member/proposals.ts";
import type { Entry, Message } from "../../store/raft/types.ts";
import { FakeDisk } from "../fakes/disk.ts";
import { FakeTimer, seededRandom, settle } from "../fakes/timer.ts";
import { ALL_PODS, podUpdate, podValue } from "../support/pod_values.ts";
import { NAMES, optionsOf } from "../support/store_members.ts";
import { assertTables, type Row } from "./page.ts";

const PAGE = new URL("../../agents/docs/development/one_write.md", import.meta.url);
const VALUE_BYTES = 2000;

/** Holds Raft's messages until `deliver`. */
class Network implements PeerNetwork {
  sent: Message[] = [];
  readonly #members = new Map<bigint, PeerConnection>();

  connect(connection: PeerConnection): ReturnType<PeerNetwork["connect"]> {
    this.#members.set(connection.host.memberId, connection);
    return Promise.resolve({
      send: (messages) => void this.sent.push(...messages.map((it) => structuredClone(it))),
      call: (to, request) => this.#members.get(to)!.host.respond(request),
      sendSnapshot: () => assert.fail("no member lags"),
      addPeer() {},
      removePeer() {},
      close: () => Promise.resolve(),
    });
  }

  describe([url]: readonly string[]): Promise<Uint8Array | null> {
    const found = this.#members.values().find(({ listenUrls }) => listenUrls.includes(url));
    return Promise.resolve(found?.describe() ?? null);
  }

  async deliver(): Promise<void> {
    for (const it of this.sent.splice(0)) this.#members.get(it.to)!.host.receive([it]);
    await settle(1);
  }
}

interface Server extends OpenedMember {
  readonly disk: FakeDisk;
  readonly store: LocalStore;
}

/** @returns three idle members, the leader first */
async function startServers(network: Network): Promise<Server[]> {
  const timer = new FakeTimer();
  // All work then ends within one turn of the event loop.
  timer.soon = (callback) => queueMicrotask(callback);
  const servers = await Promise.all(NAMES.map(async (name, i) => {
    const disk = new FakeDisk();
    const deps = { disk, network, timer, random: seededRandom(1e6 * i), log: () => {} };
    const opened = await openMember({ ...optionsOf(name, [1, 2, 3]), snapshotCount: 1000 }, deps);
    return { ...opened, disk, store: new LocalStore(opened) };
  }));
  // Time for the election, and for raising the storage version.
  while (timer.now() < 800) {
    await timer.advance(20);
    while (network.sent.length > 0) await network.deliver();
  }
  return servers.sort((a, b) => +b.member.isServingLeader - +a.member.isServingLeader);
}

/** @returns for each round of messages, what the leader and what each follower did */
async function write(network: Network, servers: Server[], revision: number, value: Uint8Array) {
  const deeds = servers.map((): string[] => []);
  const watches = servers.map(({ store }, i) =>
    store.watch(ALL_PODS, (notice) => {
      assert(notice.kind === "events");
      assert.deepEqual(notice.events.map(({ kv }) => kv.value), [value]);
      deeds[i].push(`emits the watch event of revision ${notice.revision}`);
    })
  );
  for (const { disk } of servers) disk.syncs = 0;
  void servers[0].store.txn(podUpdate(1, revision, value)).then(() => deeds[0].push("responds"));
  const rounds: Row[] = [];
  for (await settle(1);; await network.deliver()) {
    const [leader, follower, other] = servers.map(({ disk, member }, i) => {
      const sent = new Set(network.sent.filter(({ from }) => from === member.id).map(describe));
      const syncs = Array.from({ length: disk.syncs }, () => "syncs its log");
      disk.syncs = 0;
      return [...syncs, ...sent, ...deeds[i].splice(0)].join("; ");
    });
    assert.equal(follower, other);
    if (leader + follower === "") break;
    rounds.push([rounds.length + 1, leader, follower]);
  }
  for (const watch of watches) watch.cancel();
  return rounds;
}

function describe({ type, entries, index, commit }: Message): string {
  if (type === "appendResponse") return `acknowledges entry ${index}`;
  return entries.length > 0 ? `sends entry ${entries[0].index}` : `sends commit index ${commit}`;
}

/** @returns the sizes in the last frame of a member's log, and those of its values */
function measure({ disk, member }: Server): Record<string, number> {
  const path = disk.paths().filter((it) => it.endsWith(".wal")).sort().at(-1)!;
  const file = disk.open(path, { create: false });
  const bytes = Buffer.alloc(file.size());
  file.readAt(0, bytes);
  const frame = bytes.lastIndexOf("BLSR");
  const start = frame + FRAME_HEADER_BYTES;
  const end = start + bytes.readUint32LE(frame + 4);
  const entries: Entry[] = [];
  const visitor = { head() {}, marker() {}, hardState() {}, entry: entries.push.bind(entries) };
  assert.equal(decodeBatch(bytes, { start, end }, visitor), null);
  const [{ data }] = entries;
  const { filed, unfiledBytes } = member.machine.state.kv.history;
  return {
    "frame header: `BLSR`, length, sequence, two CRC32Cs": FRAME_HEADER_BYTES,
    "Raft's term, vote and commit index; the entry's length, term and index": data.byteOffset -
      start,
    "proposer, batch ID, storage version": ENTRY_HEADER_BYTES,
    "command: the transaction, with its value or delta": data.length - ENTRY_HEADER_BYTES,
    "**the frame, padded to a multiple of 8**": alignFrame(end) - frame,
    "values that are read from the log": filed.bytes,
    "values that are in memory": unfiledBytes,
  };
}

Deno.test("one_write.md has the messages and bytes of real writes", async () => {
  const network = new Network();
  const servers = await startServers(network);
  try {
    const rounds = await write(network, servers, 0, podValue(1, 1, VALUE_BYTES));
    const created = servers.map(measure);
    await write(network, servers, 2, podValue(1, 2, VALUE_BYTES));
    const updated = servers.map(measure);
    for (const all of [created, updated]) assert.deepEqual(all, [all[0], all[0], all[0]]);
    const sizes = Object.keys(created[0]).map((name) => [name, created[0][name], updated[0][name]]);
    assertTables(PAGE, [...rounds, ...sizes]);
  } finally {
    await Promise.all(servers.map(({ store }) => store.close()));
  }
});
