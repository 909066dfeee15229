/**
 * Steps before a pod is bound: binding of its volumes, and reservation of its devices.
 * Source: the PreBind and Unreserve steps of the Kubernetes v1.36 scheduling framework.
 */
import { ApiError } from "../../api/status.ts";
import type { NodeRow, PodRow, Scheduler } from "../../../scheduler/mod.ts";
import type { DeviceBinder } from "../devices/device_binder.ts";
import type { Pod } from "../../api/types.ts";
import type { VolumeBinder } from "../storage/volume_binder.ts";
import { type BindAction, BindingFault, type Preparation } from "./binding_batches.ts";

/** Allocation times of claims are in full seconds, so timeouts are checked a second later. */
const CLAIM_TIME_STEP_MS = 1001;

export interface PreparationParts {
  readonly scheduler: Scheduler;
  readonly volumes: VolumeBinder;
  readonly devices: DeviceBinder;
  /** The last known version of the pod, undefined if it was deleted. */
  readonly lookUp: (pod: PodRow) => Pod | undefined;
  /** Called for each pod that waits for its devices. */
  readonly announceWait: (action: BindAction) => void;
}

function waitsForVolumes({ entry }: BindAction): boolean {
  return entry.pod.template.spec.volumes.waitingTerms.length > 0;
}

/** Throws an error again, with the name of the plugin. */
function failIn(plugin: string, error: unknown): never {
  if (!(error instanceof ApiError || error instanceof BindingFault)) throw error;
  throw new BindingFault(`running PreBind plugin "${plugin}": ${error.message}`);
}

function checkIn(plugin: string, check: () => boolean): boolean {
  try {
    return check();
  } catch (error) {
    failIn(plugin, error);
  }
}

export function createPreparation(
  { scheduler, volumes, devices, lookUp, announceWait }: PreparationParts,
): Preparation {
  const podOf = ({ entry: { pod } }: BindAction): Pod => {
    const object = lookUp(pod);
    if (object === undefined) throw new BindingFault(`pod ${pod.name} no longer exists`);
    return object;
  };

  const nodeOf = ({ nodeName }: BindAction): NodeRow => {
    const { table } = scheduler;
    const node = table.nodes[table.rowOf(nodeName)];
    if (node === undefined) throw new BindingFault(`node ${nodeName} no longer exists`);
    return node;
  };

  const usesDevices = ({ entry: { pod } }: BindAction) =>
    pod.template.spec.devices.claims.length > 0 ||
    scheduler.devices.bindingsOf(pod.uid).length > 0;

  async function bindClaims({ entry: { pod } }: BindAction): Promise<void> {
    for (const binding of scheduler.devices.bindingsOf(pod.uid)) {
      if (binding.extended === null) {
        await devices.bind(pod, binding);
        scheduler.devices.confirm(binding.key);
      } else {
        const made = await devices.bindExtended(pod, binding);
        scheduler.devices.confirmExtended(binding.key, made);
      }
    }
  }

  const devicesReady = ({ entry: { pod, profile } }: BindAction): boolean =>
    checkIn(
      "DynamicResources",
      () => devices.readinessOf(pod, profile.deviceTimeoutMs) === "ready",
    );

  return {
    needs: (action) => waitsForVolumes(action) || usesDevices(action),
    async start(action) {
      const node = nodeOf(action);
      const pod = podOf(action);
      if (waitsForVolumes(action)) {
        await volumes.reserve(pod, node).catch((error) => failIn("VolumeBinding", error));
      }
      await bindClaims(action).catch((error) => failIn("DynamicResources", error));
      if (!devicesReady(action)) announceWait(action);
    },
    isComplete(action, waitedMillis) {
      const { pod: { uid }, profile: { bindTimeoutMs } } = action.entry;
      const pod = podOf(action);
      const areBound = checkIn("VolumeBinding", () => volumes.isComplete(pod, nodeOf(action)));
      if (areBound) volumes.forget(uid);
      if (!areBound && waitedMillis >= bindTimeoutMs) {
        failIn("VolumeBinding", new BindingFault("timed out waiting for volumes to be bound"));
      }
      return devicesReady(action) && areBound;
    },
    timeouts: ({ entry: { profile } }) => [
      profile.bindTimeoutMs,
      profile.deviceTimeoutMs + CLAIM_TIME_STEP_MS,
    ],
    async undo(action) {
      const { pod } = action.entry;
      volumes.forget(pod.uid);
      for (const key of pod.template.spec.devices.claims) await devices.unreserve(pod, key);
      await devices.discard(pod);
    },
  };
}
