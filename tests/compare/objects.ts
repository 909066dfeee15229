/** Compares everything in the namespace of a case: its objects, and the events of controllers. */
import { resources } from "../../agents/api/resources.ts";
import { describe } from "./describe.ts";
import type { Json } from "./peer.ts";
import type { Session } from "./session.ts";

/** A rolling update of a StatefulSet pauses between pods. */
const QUIET_MILLIS = 4_000;
const LONGEST_MILLIS = 60_000;
/** Autoscalers act every 15 seconds, upstream's for the first time after these. */
const AUTOSCALER_QUIET_MILLIS = 17_000;

/** Every namespace has these, and the cases are about other things. */
const FURNITURE = ["serviceaccounts", "configmaps", "leases", "events", "endpoints"];
const COMPARED = resources.filter(({ namespaced, plural, verbs, version, group }) =>
  namespaced && verbs.includes("list") && !FURNITURE.includes(plural) &&
  group !== "metrics.k8s.io" && plural !== "podcertificaterequests" &&
  /^v\d$/.test(version)
);
/**
 * The number of steps in which an object got there is chance, the order of endpoints and their
 * zones too.
 */
const CHANCE = new RegExp(
  [
    /^\w+\/\S+ \.(metadata\.generation|status\.observedGeneration) /,
    /^EndpointSlice\/\S+ \.(metadata\.annotations\.endpoints|endpoints\[\d+\]\.(hints|targetRef))/,
    / \.metadata\.annotations \{\}$/,
    // A controller has not seen the latest change yet, or sees it sooner.
    /^Event persistentvolume-controller .* WaitForPodScheduled /,
    /^Event .* error: .*(" not found|the object has been modified)/,
    /ScalingReplicaSet (\(combined from similar events\): )?Scaled (up|down) replica set \S+ from /,
  ].map(({ source }) => source).join("|"),
);
/** Go leaves these out of a status. */
const ZERO = / \.status\S* (0|false|""|null|\[\]|\{\})$/;

/** Waits until no object changes any more. @param label of the step */
export async function compareObjects(session: Session, label: string): Promise<void> {
  const read = async () =>
    (await objectsOf(session)).map(({ metadata }) => metadata.resourceVersion);
  const isScaled = (await objectsOf(session)).some((one) => one.kind === "HorizontalPodAutoscaler");
  await session.rest(read, isScaled ? AUTOSCALER_QUIET_MILLIS : QUIET_MILLIS, LONGEST_MILLIS);
  const events = (await session.read("events"))?.items ?? [];
  const lines = describe(await objectsOf(session), events).filter((line) =>
    !CHANCE.test(line) && !ZERO.test(line)
  );
  session.note(label, Object.fromEntries(lines.map((line) => [line, true])));
}

async function objectsOf(session: Session): Promise<Json[]> {
  const lists = await Promise.all(COMPARED.map(async ({ group, version, plural, kind }) => {
    const path = group === "" ? plural : `${group}/${version}/${plural}`;
    const { json } = await session.send("GET", path, { isQuiet: true });
    return (json?.items ?? []).map(({ apiVersion: _same, ...item }: Json) => ({ ...item, kind }));
  }));
  return lists.flat();
}
