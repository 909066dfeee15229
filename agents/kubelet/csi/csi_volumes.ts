/**
 * Volumes of CSI drivers: attached by the attach controller, staged once for the node, published
 * for each pod; and the reverse.
 * Source: pkg/volume/csi (csi_attacher.go, csi_mounter.go, expander.go), v1.36.
 */
import { basename, dirname, join } from "node:path";
import type { CSIDriver, Pod, VolumeAttachment } from "../../api/types.ts";
import { attachmentNameOf, csiNameOf } from "../../runtime/attachment_names.ts";
import type { KubeObject } from "../../api/meta.ts";
import { csiDrivers, secrets, volumeAttachments } from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";
import { type Clock, sleep } from "../../machine/clock.ts";
import { textData } from "../container_config/environment.ts";
import { tryEach } from "../try_each.ts";
import { giveToPod } from "../volumes/ownership.ts";
import { namesIn, removeTree } from "../volumes/remove_tree.ts";
import type { CsiDrivers, Driver } from "./drivers.ts";
import {
  capabilityOf,
  type CsiVolume,
  givesToGroup,
  podAttributes,
  type SecretPlace,
} from "./mount_request.ts";
import { EXPANDS, MOUNTS_FOR_GROUP, STAGES } from "./protocol.ts";
import { hasFileLabels, mountLabel } from "./selinux_label.ts";
import {
  addUser,
  allRecords,
  readRecord,
  removeRecord,
  removeUser,
  stagingDirectory,
  writeRecord,
} from "./volume_records.ts";

type Texts = Readonly<Record<string, string>>;

/** A pod, and the directory of one of its volumes. */
interface Place {
  readonly pod: Pod;
  readonly directory: string;
}

interface PodContext {
  /** A token of the pod's service account. */
  readonly token: (
    pod: Pod,
    request: { readonly audience?: string; readonly expirationSeconds: number },
  ) => Promise<{ readonly token: string }>;
  /** Aborted when the pod no longer needs the volume. */
  readonly signal?: AbortSignal;
}

/** Most volumes are attached sooner; a start that failed is tried again only after 10 s or more. */
const ATTACH_MILLIS = 30_000;
const POLL_MILLIS = 500;

export interface CsiOptions {
  readonly client: Client;
  readonly clock: Clock;
  readonly drivers: Pick<CsiDrivers, "get">;
  readonly nodeName: string;
  /** The kubelet's root directory. */
  readonly root: string;
  readonly hasSELinux: () => Promise<boolean>;
  /** Adds the volumes in use to the node's status, so that they are not detached. */
  readonly report: () => Promise<void>;
}

export class CsiVolumes {
  readonly #options: CsiOptions;
  /** Directories of pods' volumes that this kubelet has found mounted. */
  readonly #published = new Set<string>();
  readonly #inUse = new Set<string>();
  /** The last operation for each directory. */
  readonly #turns = new Map<string, Promise<unknown>>();

  constructor(options: CsiOptions) {
    this.#options = options;
  }

  /** As the node's status names them. */
  get inUse(): readonly string[] {
    return [...this.#inUse].sort();
  }

  /**
   * Finds the volumes that a kubelet before this one has mounted, for the node's status.
   * Errors: rejects if one of their records can't be read, after the others were.
   */
  async restore(): Promise<void> {
    const problems: Error[] = [];
    const records = await allRecords(this.#root, (problem) => void problems.push(problem));
    for (const { driverName, volumeHandle, volumeLifecycleMode } of records) {
      if (volumeLifecycleMode === "Ephemeral") continue;
      this.#inUse.add(csiNameOf(driverName, volumeHandle));
    }
    if (problems.length > 0) throw problems[0];
  }

  get #root(): string {
    return this.#options.root;
  }

  /**
   * Mounts the volume for its pod, unless it is mounted.
   * @returns its path.
   * Errors: rejects with the missing part, or the driver's message.
   */
  async setUp(
    { directory, pod }: Place,
    volume: CsiVolume,
    context: PodContext,
    isAgain = false,
  ): Promise<string> {
    const target = join(directory, "mount");
    if (this.#published.has(directory) && !isAgain) return target;
    const driver = this.#options.drivers.get(volume.driver);
    const object = await this.#driverObject(volume);
    const group: number | undefined = pod.spec.securityContext?.fsGroup;
    const isLabelled = object?.spec.seLinuxMount === true && !volume.isInline && !volume.isBlock &&
      await this.#options.hasSELinux();
    const label = isLabelled ? mountLabel(pod, basename(directory)) : "";
    const mountOptions = [...volume.mountOptions, ...label === "" ? [] : [`context="${label}"`]];
    const volumeCapability = capabilityOf({ ...volume, mountOptions }, driver.capabilities, group);
    const publishContext = await this.#attachment(volume, object, context);
    await writeRecord(directory, {
      driverName: volume.driver,
      volumeHandle: volume.handle,
      volumeLifecycleMode: volume.isInline ? "Ephemeral" : "Persistent",
    });
    const staging = volume.isInline
      ? ""
      : await this.#stage(pod, volume, { driver, label, publishContext, volumeCapability });
    const hasInfo = object?.spec.podInfoOnMount === true;
    const tokens = await tokensFor(pod, object, context);
    const inSecrets = object?.spec.serviceAccountTokenInSecrets === true;
    await driver.call("NodePublishVolume", {
      volumeId: volume.handle,
      publishContext,
      stagingTargetPath: staging,
      targetPath: target,
      volumeCapability,
      readonly: volume.isReadOnly,
      secrets: { ...await this.#secret(volume.publishSecret), ...(inSecrets ? tokens : {}) },
      volumeContext: {
        ...volume.attributes,
        ...(hasInfo ? podAttributes(pod, volume.isInline) : {}),
        ...(inSecrets ? {} : tokens),
      },
    });
    const isOurs = !driver.capabilities.has(MOUNTS_FOR_GROUP) &&
      givesToGroup(volume, object?.spec.fsGroupPolicy);
    if (isOurs && !isAgain) await giveToPod(target, pod, { isReadOnly: volume.isReadOnly });
    this.#published.add(directory);
    return target;
  }

  /** True if the runtime can change the SELinux labels of a mounted volume's files. */
  async storesLabels({ directory }: Place): Promise<boolean> {
    if (!await this.#options.hasSELinux()) return false;
    const target = join(await Deno.realPath(directory), "mount");
    return hasFileLabels(target, await Deno.readTextFile("/proc/self/mountinfo"));
  }

  /** Notes that a kubelet before this one has mounted the volume for the pod's present sandbox. */
  async adopt({ directory }: Place): Promise<void> {
    if (this.#published.has(directory) || await readRecord(directory) === null) return;
    this.#published.add(directory);
  }

  /** Calls a driver with `requiresRepublish` again, unless the volume was unmounted meanwhile. */
  async republish(place: Place, volume: CsiVolume, context: PodContext): Promise<void> {
    if ((await this.#driverObject(volume))?.spec.requiresRepublish !== true) return;
    await this.#inTurn(place.directory, async () => {
      if (this.#published.has(place.directory)) await this.setUp(place, volume, context, true);
    });
  }

  /**
   * Expands the file system to the size that the volume already has.
   * @returns whether the driver did
   */
  async expand({ directory }: Place, volume: CsiVolume, requiredBytes: number): Promise<boolean> {
    const driver = this.#options.drivers.get(volume.driver);
    if (!driver.capabilities.has(EXPANDS) || !this.#published.has(directory)) return false;
    const place = { driverName: volume.driver, volumeHandle: volume.handle };
    await driver.call("NodeExpandVolume", {
      volumeId: volume.handle,
      volumePath: join(directory, "mount"),
      capacityRange: { requiredBytes },
      stagingTargetPath: driver.capabilities.has(STAGES) ? stagingDirectory(this.#root, place) : "",
      volumeCapability: capabilityOf(volume, driver.capabilities, undefined),
      secrets: await this.#secret(volume.expandSecret),
    });
    return true;
  }

  /**
   * Reverts `setUp` according to the files on the disk; can be called repeatedly.
   * @param directory directory of the pod's volume
   */
  takeDown(directory: string, podUid: string): Promise<void> {
    // A pod that ends and one that is deleted are cleaned up by different hands.
    return this.#inTurn(directory, () => this.#takeDown(directory, podUid));
  }

  async #takeDown(directory: string, podUid: string): Promise<void> {
    const record = await readRecord(directory);
    if (record === null) return;
    const { driverName, volumeHandle, volumeLifecycleMode } = record;
    const driver = this.#options.drivers.get(driverName);
    const targetPath = join(directory, "mount");
    this.#published.delete(directory);
    await driver.call("NodeUnpublishVolume", { volumeId: volumeHandle, targetPath });
    if (volumeLifecycleMode === "Persistent") {
      const staging = stagingDirectory(this.#root, record);
      await this.#inTurn(staging, async () => {
        if (!await removeUser(staging, podUid)) return;
        if (driver.capabilities.has(STAGES)) {
          const request = { volumeId: volumeHandle, stagingTargetPath: staging };
          await driver.call("NodeUnstageVolume", request);
        }
        await removeTree(dirname(staging));
        this.#inUse.delete(csiNameOf(driverName, volumeHandle));
        // Another node may wait for it; a report that fails is made up for by the next.
        await this.#options.report().catch(() => {});
      });
    }
    await removeRecord(directory);
  }

  /** All volumes of a pod that has ended, or was deleted. */
  async takeDownPod(podDirectory: string, podUid: string): Promise<void> {
    const volumes = join(podDirectory, "volumes");
    await tryEach(await namesIn(volumes), (name) => this.takeDown(join(volumes, name), podUid));
  }

  /** @returns the staging path; empty = the driver doesn't stage volumes */
  async #stage(
    { metadata }: Pod,
    volume: CsiVolume,
    { driver, label, ...request }: {
      readonly driver: Driver;
      readonly label: string;
      readonly publishContext: Texts;
      readonly volumeCapability: object;
    },
  ): Promise<string> {
    const place = { driverName: volume.driver, volumeHandle: volume.handle };
    const staging = stagingDirectory(this.#root, place);
    await this.#inTurn(staging, async () => {
      await addUser(staging, String(metadata.uid), label);
      if (!driver.capabilities.has(STAGES)) return;
      await Deno.mkdir(staging, { recursive: true, mode: 0o750 });
      await driver.call("NodeStageVolume", {
        ...request,
        volumeId: volume.handle,
        stagingTargetPath: staging,
        secrets: await this.#secret(volume.stageSecret),
        volumeContext: volume.attributes,
      });
    });
    return driver.capabilities.has(STAGES) ? staging : "";
  }

  #inTurn(directory: string, work: () => Promise<void>): Promise<void> {
    const turn = (this.#turns.get(directory) ?? Promise.resolve()).then(work);
    const settled = turn.catch(() => {}).then(() => {
      if (this.#turns.get(directory) === settled) this.#turns.delete(directory);
    });
    this.#turns.set(directory, settled);
    return turn;
  }

  /**
   * Publish context from the driver's controller.
   * Errors: rejects if the volume is not attached.
   */
  async #attachment(
    volume: CsiVolume,
    object: CSIDriver | null,
    { signal }: PodContext,
  ): Promise<Texts> {
    if (volume.isInline) return {};
    const name = csiNameOf(volume.driver, volume.handle);
    const isNew = !this.#inUse.has(name);
    this.#inUse.add(name);
    if (isNew) await this.#options.report();
    if (object?.spec.attachRequired === false) return {};
    const place = { name: attachmentNameOf(name, this.#options.nodeName) };
    // Nodes may read attachments, but not watch them.
    for (let waitedMillis = 0;; waitedMillis += POLL_MILLIS) {
      const status = (await this.#find<VolumeAttachment>(volumeAttachments, place))?.status;
      if (status?.attached === true) return status.attachmentMetadata ?? {};
      const problem = status?.attachError?.message;
      if (problem !== undefined || waitedMillis >= ATTACH_MILLIS || signal?.aborted) {
        const reason = problem ?? "it is waited for";
        throw new Error(`volume ${volume.handle} is not attached to this node: ${reason}`);
      }
      await sleep(this.#options.clock, POLL_MILLIS);
    }
  }

  /** Errors: rejects if the driver does not support such volumes. */
  async #driverObject({ driver, isInline }: CsiVolume): Promise<CSIDriver | null> {
    const object = await this.#find<CSIDriver>(csiDrivers, { name: driver });
    const modes: readonly string[] = object?.spec.volumeLifecycleModes ?? ["Persistent"];
    const mode = isInline ? "Ephemeral" : "Persistent";
    if (modes.includes(mode)) return object;
    throw new Error(`volume mode "${mode}" not supported by driver ${driver}`);
  }

  async #find<T extends KubeObject>(
    resource: typeof csiDrivers,
    place: { readonly name: string },
  ): Promise<T | null> {
    return await this.#options.client.get<T>(resource, place).catch((error) => {
      if (error instanceof ApiError && error.reason === "NotFound") return null;
      throw error;
    });
  }

  async #secret(place: SecretPlace | undefined): Promise<Texts> {
    if (place === undefined) return {};
    const { name = "", namespace } = place;
    return textData(
      "secret",
      await this.#options.client.get(secrets, { namespace, name }),
    );
  }
}

/** Tokens of the pod's service account, for drivers that request them. */
async function tokensFor(
  pod: Pod,
  object: CSIDriver | null,
  { token }: PodContext,
): Promise<Texts> {
  const requests = object?.spec.tokenRequests ?? [];
  if (requests.length === 0) return {};
  const tokens = await Promise.all(requests.map(async ({ audience = "", expirationSeconds }) => {
    const found = await token(pod, {
      ...(audience === "" ? {} : { audience }),
      expirationSeconds: expirationSeconds ?? 3600,
    });
    const [, claims] = found.token.split(".");
    const { exp } = JSON.parse(
      new TextDecoder().decode(Uint8Array.fromBase64(claims, { alphabet: "base64url" })),
    );
    const expirationTimestamp = new Date(exp * 1000).toISOString().replace(".000", "");
    return [audience, { token: found.token, expirationTimestamp }];
  }));
  const text = JSON.stringify(Object.fromEntries(tokens));
  return { "csi.storage.k8s.io/serviceAccount.tokens": text };
}
