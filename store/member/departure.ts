/**
 * The end of a member that has applied its own removal. The others count its vote until they have
 * applied the removal too, so it stays until a majority of them has. A leader transfers its
 * leadership meanwhile.
 */
import type { PeerNetwork, Timer } from "../interfaces.ts";
import { parseDescription } from "./description.ts";
import type { Member } from "./member.ts";
import type { Pauses } from "./pauses.ts";

export interface DepartureParts {
  readonly member: Member;
  readonly network: PeerNetwork;
  readonly timer: Timer;
  readonly pauses: Pauses;
}

export class Departure {
  readonly #parts: DepartureParts;
  readonly #begun = Promise.withResolvers<null>();
  #confirmed: Promise<boolean> | null = null;

  constructor(parts: DepartureParts) {
    this.#parts = parts;
    const { member } = parts;
    member.onTick(() => {
      if (member.membership.isRemoved(member.id)) void this.leave();
    });
  }

  /** Resolves once the member has noticed its removal. */
  get begun(): Promise<null> {
    return this.#begun.promise;
  }

  /** Stops the member soon. @returns false if the others did not confirm the removal in time */
  leave(): Promise<boolean> {
    const { member, pauses } = this.#parts;
    this.#begun.resolve(null);
    return this.#confirmed ??= this.#confirm().then((isConfirmed) => {
      // The response to the removal, and a leader's request for an election, still have to leave.
      void pauses.wait(2 * member.config.heartbeatIntervalMillis)
        .then(() => member.removed(isConfirmed));
      return isConfirmed;
    });
  }

  async #confirm(): Promise<boolean> {
    const { member, pauses } = this.#parts;
    const { voters } = member.raft.conf;
    const majority = Promise.withResolvers<void>();
    let count = 0;
    const poll = async (id: bigint) => {
      while (!await this.#hasApplied(id)) {
        await pauses.wait(member.config.heartbeatIntervalMillis);
        if (member.stopped) return;
      }
      if (2 * ++count > voters.length) majority.resolve();
    };
    for (const id of voters) void poll(id);
    await Promise.race([majority.promise, pauses.wait(member.config.requestTimeoutMillis)]);
    return 2 * count > voters.length;
  }

  async #hasApplied(voter: bigint): Promise<boolean> {
    const { member, network, timer } = this.#parts;
    const urls = member.membership.get(voter)?.peerUrls ?? [];
    // Certificate files can't be read while they are being replaced.
    const bytes = await network.describe(urls, member.config.peerTls, timer).catch(() => null);
    const other = bytes === null ? null : parseDescription(bytes);
    return other?.isEmpty === false && other.members.every(({ id }) => id !== member.id);
  }
}
