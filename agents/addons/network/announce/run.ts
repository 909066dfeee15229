/**
 * Announces each load balancer address from the node that holds its Lease. If that node crashes,
 * its kernel removes the address. If the Lease can't be renewed, the address stays until another
 * machine has it, so that clients don't depend on the API server.
 */
import { ADDRESS_LEASES } from "../../../api/address_lease.ts";
import type { KubeObject } from "../../../api/meta.ts";
import { leases } from "../../../api/resources.ts";
import { ApiError } from "../../../api/status.ts";
import { formatMicroTime } from "../../../api/time.ts";
import type { Client } from "../../../client/client.ts";
import { type Clock, within } from "../../../machine/clock.ts";
import { Informer } from "../../../client/informer.ts";
import { recordOf, specOf } from "../../../runtime/election/leader_election.ts";
import {
  NOTHING_SEEN,
  observe,
  type Observed,
  resigned,
} from "../../../runtime/election/plan_leader.ts";
import type { Interface } from "../../../machine/network_interfaces.ts";
import { type Log, logOnce, messageOf } from "../../../machine/log.ts";
import { SyncLoop } from "../../../runtime/sync_loop.ts";
import type { AddressHost } from "./host.ts";
import {
  LEASE_SECONDS,
  type LeaseWrite,
  type Placement,
  planAnnouncements,
} from "./plan_announcements.ts";

const TURN_MILLIS = 1_000;
/** Interfaces are read again after this number of rounds. */
const INTERFACE_TURNS = 15;
/** Time after the last renewal in which no other node can take the Lease. */
const SURE_MILLIS = (LEASE_SECONDS - 1) * 1000;
/**
 * Number of announcements: a single frame can be lost, or arrive before the old holder's last
 * response.
 */
const ANNOUNCEMENTS = 5;

export interface AnnouncerConfig {
  readonly client: Client;
  readonly clock: Clock;
  readonly host: AddressHost;
  readonly nodeName: string;
  readonly log: Log;
  /** True if load balancer addresses can exist; until then Leases are ignored. */
  readonly hasBalancers: () => boolean;
  /** True if this node forwards external clients to an endpoint of `namespace/name`. */
  readonly serves: (service: string) => boolean;
}

interface Held {
  readonly placement: Placement;
  readonly lease: KubeObject;
  /** `leaseTransitions` of the Lease. */
  readonly transitions: number;
  /** Start of the last successful renewal. */
  sinceMillis: number;
  announcements: number;
}

export interface RunningAnnouncer {
  /** Releases all addresses, so that other nodes can take them immediately. */
  stop(): Promise<void>;
}

export function runAnnouncer(config: AnnouncerConfig): RunningAnnouncer {
  return new Announcer(config);
}

class Announcer implements RunningAnnouncer {
  readonly #config: AnnouncerConfig;
  readonly #leases: Informer;
  readonly #observed = new Map<string, Observed>();
  readonly #held = new Map<string, Held>();
  /** Leases with a pending write: an API server that hangs must not block anything else. */
  readonly #writing = new Map<string, Promise<void>>();
  readonly #loop: SyncLoop;
  readonly #warn: (reason: string | null) => void;
  #interfaces: readonly Interface[] = [];
  #turns = 0;
  #isWatching = false;

  constructor(config: AnnouncerConfig) {
    const { client, clock, log } = config;
    this.#config = config;
    this.#leases = new Informer({ client, clock, resource: leases, namespace: ADDRESS_LEASES });
    this.#warn = logOnce((reason) => log("warn", `addresses of load balancers: ${reason}`));
    this.#loop = new SyncLoop({
      clock,
      sync: () => this.#sync(),
      warn: this.#warn,
      retryMillis: TURN_MILLIS,
      checkMillis: TURN_MILLIS,
    });
  }

  async stop(): Promise<void> {
    await this.#loop.stop();
    const held = [...this.#held.values()];
    this.#held.clear();
    await this.#config.host.drop(held.map(({ placement }) => placement));
    const now = formatMicroTime(this.#config.clock.nowMillis());
    for (const { lease } of held) {
      const { namespace, name = "" } = lease.metadata;
      const current = this.#leases.lister.get({ namespace, name }) ?? lease;
      await this.#write(current, resigned(recordOf(current), now));
    }
    this.#leases.stop();
  }

  async #sync(): Promise<void> {
    if (!this.#isWatching) {
      if (!this.#config.hasBalancers()) return;
      this.#isWatching = true;
      this.#leases.start();
    }
    const all = this.#leases.lister.list();
    if (all.length === 0 && this.#held.size === 0) return;
    const { clock, host, nodeName, serves } = this.#config;
    if (this.#turns++ % INTERFACE_TURNS === 0) this.#interfaces = await host.interfaces();
    const nowMillis = clock.nowMillis();
    const seen = all.map((lease) => {
      const name = lease.metadata.name ?? "";
      const observed = observe(
        this.#observed.get(name) ?? NOTHING_SEEN,
        recordOf(lease),
        nowMillis,
      );
      this.#observed.set(name, observed);
      return { lease, observed };
    });
    const view = { identity: nodeName, interfaces: this.#interfaces, serves };
    const writes = planAnnouncements(seen, { ...view, nowMillis, now: formatMicroTime(nowMillis) });
    for (const one of writes) this.#begin(one, nowMillis);
    await within(clock, Promise.all(this.#writing.values()), TURN_MILLIS / 2);
    await this.#settle();
  }

  #begin(write: LeaseWrite, nowMillis: number): void {
    const name = write.lease.metadata.name ?? "";
    if (this.#writing.has(name)) return;
    const written = this.#perform(write, nowMillis).catch((error) => this.#warn(messageOf(error)));
    const done = within(this.#config.clock, written, LEASE_SECONDS * 1000)
      .finally(() => this.#writing.delete(name));
    this.#writing.set(name, done);
  }

  async #perform({ lease, record, placement }: LeaseWrite, requestedMillis: number): Promise<void> {
    const name = lease.metadata.name ?? "";
    if (placement === null) {
      await this.#drop(name);
      await this.#write(lease, record);
    } else if (await this.#write(lease, record)) {
      const held = this.#held.get(name);
      if (held === undefined) {
        const { transitions } = record;
        const held = {
          placement,
          lease,
          transitions,
          sinceMillis: requestedMillis,
          announcements: 0,
        };
        this.#held.set(name, held);
      } else held.sinceMillis = requestedMillis;
    }
  }

  /** Drops addresses whose Leases were not renewed, and extends the others. */
  async #settle(): Promise<void> {
    const { clock, host } = this.#config;
    const unsure: [string, Held][] = [];
    for (const [name, held] of this.#held) {
      const lease = this.#leases.lister.get({ namespace: ADDRESS_LEASES, name });
      const isLost = lease === undefined || recordOf(lease).transitions > held.transitions;
      if (isLost) await this.#drop(name);
      else if (clock.nowMillis() - held.sinceMillis > SURE_MILLIS) unsure.push([name, held]);
    }
    if (unsure.length > 0) {
      const placements = unsure.map(([, { placement }]) => placement);
      const rivals = await host.rivals(placements).catch(() => null);
      for (const [name, { placement }] of unsure) {
        if (rivals === null || rivals.has(placement.address)) await this.#drop(name);
      }
    }
    const held = [...this.#held.values()];
    if (held.length === 0) return;
    await host.hold(held.map(({ placement }) => placement), LEASE_SECONDS - 1);
    const fresh = held.filter((one) => one.announcements++ < ANNOUNCEMENTS);
    if (fresh.length > 0) host.announce(fresh.map(({ placement }) => placement));
    this.#warn(null);
  }

  async #drop(name: string): Promise<void> {
    const held = this.#held.get(name);
    this.#held.delete(name);
    if (held !== undefined) await this.#config.host.drop([held.placement]);
  }

  /** @returns whether the write succeeded; another node can be faster */
  async #write(lease: KubeObject, record: Parameters<typeof specOf>[0]): Promise<boolean> {
    try {
      await this.#config.client.update(leases, { ...lease, spec: specOf(record) });
      return true;
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      if (error.reason !== "Conflict" && error.reason !== "NotFound") this.#warn(error.message);
      return false;
    }
  }
}
