/**
 * Prepares and unprepares a pod's ResourceClaims through their DRA drivers.
 * Source: pkg/kubelet/cm/dra (v1.36).
 */
import { join } from "node:path";
import { resourceClaims } from "../../api/resources.ts";
import type { Container, Pod, ResourceClaim } from "../../api/types.ts";
import type { Client } from "../../client/client.ts";
import { ServiceClient } from "../../runtime/grpc/service_client.ts";
import { readState, writeDurably } from "../durable_file.ts";
import type { Plugin, PluginHandler } from "../plugins/registry.ts";
import { tryEach } from "../try_each.ts";
import { CLAIM_SERVICES } from "./claim_protocol.ts";
import {
  accessOf,
  claimNames,
  driversOf,
  type PreparedClaim,
  type PreparedDevice,
} from "./plan_claims.ts";
import type { DeviceAccess } from "./protocol.ts";

interface ClaimResponse {
  readonly claims: Readonly<
    Record<string, { readonly error: string; readonly devices?: readonly PreparedDevice[] }>
  >;
}

interface DriverPlugin {
  readonly driver: string;
  readonly endpoint: string;
  readonly client: ServiceClient;
}

const CALL_TIMEOUT_MILLIS = 45_000;

export class DeviceClaims implements PluginHandler {
  readonly #client: Client;
  readonly #file: string;
  /** In the order of their registration; a driver has several plugins during its update. */
  #plugins: readonly DriverPlugin[] = [];
  #claims: readonly PreparedClaim[] = [];
  /** Claims are made ready and taken back one after the other. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(client: Client, root: string) {
    this.#client = client;
    this.#file = join(root, "device-claims.json");
  }

  /**
   * Restores the claims that a kubelet before this one has prepared.
   * Errors: rejects if their file can't be read; then claims are prepared again.
   */
  async start(): Promise<void> {
    this.#claims = await readState<PreparedClaim[]>(this.#file) ?? [];
  }

  add({ endpoint, name, supportedVersions }: Plugin): Promise<void> {
    const version = CLAIM_SERVICES.keys().find((one) => supportedVersions.includes(one));
    if (version === undefined) {
      const [given, known] = [supportedVersions, [...CLAIM_SERVICES.keys()]].map((list) =>
        list.join(", ")
      );
      return Promise.reject(new Error(`the kubelet supports ${known}, and the driver ${given}`));
    }
    const client = new ServiceClient(`unix://${endpoint}`, CLAIM_SERVICES.get(version)!);
    this.#forget(name, endpoint);
    this.#plugins = [...this.#plugins, { driver: name, endpoint, client }];
    return Promise.resolve();
  }

  remove({ endpoint, name }: Plugin): Promise<void> {
    this.#forget(name, endpoint);
    return Promise.resolve();
  }

  close(): void {
    for (const { client } of this.#plugins) client.close();
  }

  #forget(driver: string, endpoint: string): void {
    const isIt = (one: DriverPlugin) => one.driver === driver && one.endpoint === endpoint;
    for (const { client } of this.#plugins.filter(isIt)) client.close();
    this.#plugins = this.#plugins.filter((one) => !isIt(one));
  }

  /**
   * Prepares the pod's ResourceClaims, unless they are prepared.
   * @returns the container's devices.
   * Errors: rejects with the driver's message.
   */
  async prepare(pod: Pod, container: Container): Promise<DeviceAccess[]> {
    const names = claimNames(pod);
    if (names.size === 0) return [];
    const podUid = String(pod.metadata.uid);
    const prepared = () =>
      this.#claims.filter(({ devices, pods }) => devices !== null && pods.includes(podUid));
    for (const name of names.values()) {
      if (prepared().some((one) => one.name === name)) continue;
      await this.#inTurn(() => this.#prepareClaim(pod, name));
    }
    return [accessOf(container, names, prepared())];
  }

  /** Claims that only other pods used are taken back. Errors: rejects if a driver fails. */
  async keepOnly(podUids: ReadonlySet<string>): Promise<void> {
    if (this.#claims.every(({ pods }) => pods.every((uid) => podUids.has(uid)))) return;
    await this.#inTurn(() =>
      tryEach(this.#claims, async (claim) => {
        const pods = claim.pods.filter((uid) => podUids.has(uid));
        if (pods.length === claim.pods.length) return;
        if (pods.length === 0) await this.#callAll("NodeUnprepareResources", claim);
        await this.#save(claim, pods.length === 0 ? null : { ...claim, pods });
      })
    );
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const turn = this.#last.then(work);
    this.#last = turn.catch(() => {});
    return turn;
  }

  async #prepareClaim(pod: Pod, name: string): Promise<void> {
    const { namespace = "" } = pod.metadata;
    const object = await this.#client.get<ResourceClaim>(resourceClaims, { namespace, name });
    const drivers = driversOf(object, pod);
    for (const driver of drivers) this.#driver(driver);
    const uid = String(object.metadata.uid);
    const known = this.#claims.find((one) => one.uid === uid);
    const podUid = String(pod.metadata.uid);
    const before = known ?? { uid, name, namespace, drivers, pods: [], devices: null };
    const pods = [...new Set([...before.pods, podUid])];
    if (before.devices !== null && pods.length === before.pods.length) return;
    // Recorded first, so that it is reverted even after a failure.
    const noted = { ...before, pods };
    await this.#save(known, noted);
    if (noted.devices !== null) return;
    const devices = await this.#callAll("NodePrepareResources", noted);
    await this.#save(noted, { ...noted, devices });
  }

  async #callAll(method: string, claim: PreparedClaim): Promise<PreparedDevice[]> {
    const { name, namespace, uid } = claim;
    const devices: PreparedDevice[] = [];
    for (const driver of claim.drivers) {
      const request = { claims: [{ name, namespace, uid }] };
      const { claims } = await this.#driver(driver).call<ClaimResponse>(method, request, {
        timeoutMillis: CALL_TIMEOUT_MILLIS,
      });
      const response = claims[uid];
      if (response === undefined) throw new Error(`${method} of ${driver} skipped ${name}`);
      if (response.error) {
        throw new Error(`${method} failed for ResourceClaim ${name}: ${response.error}`);
      }
      devices.push(...response.devices ?? []);
    }
    return devices;
  }

  #driver(name: string): ServiceClient {
    const plugin = this.#plugins.findLast(({ driver }) => driver === name);
    if (plugin !== undefined) return plugin.client;
    throw new Error(`DRA driver ${name} is not registered`);
  }

  async #save(before: PreparedClaim | undefined, now: PreparedClaim | null): Promise<void> {
    const others = this.#claims.filter((one) => one !== before);
    this.#claims = now === null ? others : [...others, now];
    await writeDurably(this.#file, JSON.stringify(this.#claims));
  }
}
