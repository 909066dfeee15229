/** Pods with a ResourceClaim each, on nodes with eight GPUs. */
import { DeviceSelector } from "../../../agents/kube_scheduler/devices/device_selector.ts";
import { encodeSlice } from "../../../agents/kube_scheduler/devices/encode_devices.ts";
import { READY } from "../../../scheduler/mod.ts";
import type { Alternative, ClaimRow } from "../../../scheduler/mod.ts";
import type { ChartCluster } from "./cluster.ts";

const DRIVER = "gpu.example.com";
const MODELS = [["l4", "24Gi"], ["a100", "40Gi"], ["h100", "80Gi"]];

/** Evaluates CEL for all clusters. */
export const SELECTOR: DeviceSelector = new DeviceSelector();

export const CEL_SELECTORS: readonly string[] = [
  `device.attributes["${DRIVER}"].model == "a100"`,
  `device.capacity["${DRIVER}"].memory.compareTo(quantity("40Gi")) >= 0`,
];

function publish({ scheduler }: ChartCluster, nodeName: string, [model, memory]: string[]): void {
  const devices = Array.from({ length: 8 }, (_, i) => ({
    name: `g${i}`,
    attributes: { model: { string: model }, uuid: { string: `${nodeName}-${i}` } },
    capacity: { memory: { value: memory } },
  }));
  const pool = { name: nodeName, generation: 1, resourceSliceCount: 1 };
  const slice = { metadata: { name: nodeName }, spec: { driver: DRIVER, pool, nodeName, devices } };
  scheduler.devices.setSlice(encodeSlice(slice, (row, device) => SELECTOR.know(row, device)));
}

function claimOf(key: string, count: number, selectors: readonly string[]): ClaimRow {
  const alternative: Alternative = {
    name: "r",
    className: "gpu",
    selectors,
    mode: "ExactCount",
    count,
    adminAccess: false,
    tolerations: [],
    capacities: new Map(),
  };
  return {
    key,
    uid: key,
    requests: [{ name: "r", alternatives: [alternative], isList: false }],
    constraints: [],
    unsupported: "",
    allocation: null,
    reservedFor: [],
    readiness: READY,
    extendedFor: "",
  };
}

/**
 * Pods claim 1, 2, 4 or 8 devices.
 * @param selectors each claim has one of them, and a driver republishes a slice after ten pods;
 *   empty = neither
 */
export function gpuClaims(
  cluster: ChartCluster,
  selectors: readonly string[],
): (step: number) => void {
  const { scheduler: { devices }, dice, nodes } = cluster;
  const ofClass = selectors.length === 0 ? [] : [`device.driver == "${DRIVER}"`];
  devices.setClass("gpu", { name: "gpu", selectors: ofClass, extendedResource: "", createdMs: 0 });
  const publishAt = (at: number) => publish(cluster, nodes[at].name, MODELS[at % 7 % 3]);
  nodes.forEach((_, at) => publishAt(at));
  return (step) => {
    const key = `default/c${cluster.serial}`;
    const own = selectors.length === 0 ? [] : [dice.pick(selectors)];
    if (own.length > 0 && step % 10 === 0) publishAt(dice.below(nodes.length));
    devices.setClaim(key, claimOf(key, 1 << dice.below(4), own));
    cluster.replace(cluster.anyIn({ devices: { claims: [key], rejection: "", containers: [] } }));
  };
}
