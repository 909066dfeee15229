/**
 * The release of a simulated machine. An earlier one is the same code behind the limits of 0.4.0:
 * it doesn't know the request for its versions, and rejects messages and files of storage version 2.
 */
import { versionOfEntries } from "../../../store/entry_version.ts";
import type { PeerHost } from "../../../store/interfaces.ts";
import { decodeObject } from "../../../store/member/peer_calls.ts";
import { ENTRY_HEADER_BYTES } from "../../../store/member/proposals.ts";
import { BatchReader, COMMAND, CommandView } from "../../../store/mvcc/command.ts";
import type { Entry, Message } from "../../../store/raft/types.ts";
import { Violation } from "../checks/history.ts";
import type { Coverage } from "../coverage.ts";
import type { SimDisk } from "./sim_disk.ts";

/** Where the first frame of a snapshot has its version. */
const VERSION_AT = 24;

export class Release {
  isEarlier = false;

  constructor(
    readonly name: string,
    readonly disk: SimDisk,
    readonly parts: { readonly coverage: Coverage; readonly onViolation: (error: unknown) => void },
  ) {}

  /** @returns the member as its peers reach it */
  limit(host: PeerHost): PeerHost {
    if (!this.isEarlier) return host;
    const isReadable = ({ entries, snapshot }: Message) =>
      versionOfEntries(entries) === 1 &&
      (snapshot === null ||
        !this.#newerSnapshots().some((path) => path.includes(`${snapshot.index.toString(16)}-`)));
    return {
      ...host,
      receive: (messages) => messages.every(isReadable) ? host.receive(messages) : undefined,
      respond: (request) =>
        decodeObject(request)?.ask === "storageVersion"
          ? Promise.resolve(null)
          : host.respond(request),
    };
  }

  /** Counts deltas. An earlier release would skip them. */
  applies(entries: readonly Entry[]): void {
    const command = new CommandView();
    for (const { data, index, kind } of entries) {
      const batch = new BatchReader(data.subarray(ENTRY_HEADER_BYTES));
      while (kind === "normal" && batch.next()) {
        command.parse(batch.bytes, batch.start, batch.end);
        if (command.kind !== COMMAND.deltaTxn) continue;
        this.parts.coverage.deltasApplied++;
        if (this.isEarlier) {
          this.#fail(`runs an earlier release, and has the delta of entry ${index}`);
        }
      }
    }
  }

  #newerSnapshots(): string[] {
    return this.disk.paths().filter((path) =>
      path.endsWith(".snap") && this.disk.byteAt(path, VERSION_AT) === 2
    );
  }

  #fail(problem: string): void {
    this.parts.onViolation(new Violation(`${this.name} ${problem}`));
  }
}
