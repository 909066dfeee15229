/** Finds what Balsa keeps although no manifest or HelmChart names it any more. */
import { type HelmChart, helmCharts, releaseOf } from "../../addons/helm/helm_chart.ts";
import { listKeptParts } from "../../addons/helm/kept_parts.ts";
import { CONTENTS } from "../../addons/helm/revisions.ts";
import { findObject } from "../../addons/manifests/cluster_objects.ts";
import { formatReference, identityOf } from "../../addons/manifests/plan_manifests.ts";
import { listRecords } from "../../addons/manifests/record_store.ts";
import { secrets } from "../../api/resources.ts";
import { ApiError } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";
import { findServedKind } from "../../client/find_resource.ts";
import { messageOf } from "../../machine/log.ts";

export interface KeptObjects {
  /** Each as `KIND NAMESPACE/NAME`. */
  readonly objects: readonly string[];
  readonly reason: string;
}

/** @returns one entry per reason; a failure is one too, because `status` must work during trouble */
export async function observeKeptObjects(client: Client): Promise<readonly KeptObjects[]> {
  const unknown = (error: unknown): readonly Entry[] => [["unknown", messageOf(error)]];
  const found = [
    ...await ofManifests(client).catch(unknown),
    ...await ofCharts(client).catch(unknown),
    ...await listKeptParts(client).catch(unknown),
  ];
  return [...Map.groupBy(found, ([, reason]) => reason)].map(([reason, entries]) => ({
    objects: [...new Set(entries.map(([object]) => object))].sort(),
    reason,
  }));
}

type Entry = readonly [object: string, reason: string];

async function ofManifests(client: Client): Promise<readonly Entry[]> {
  const records = (await listRecords(client)).map(({ record }) => record);
  // A file of one server is enough.
  const named = new Set(
    records.flatMap(({ objects }) => objects).filter(({ kept }) => !kept).map(identityOf),
  );
  const kept = records.flatMap(({ dropped, objects }) => [
    ...[...objects, ...dropped].filter((one) => one.kept && !named.has(identityOf(one))),
    ...dropped.filter((one) => !one.kept && one.obstacle),
  ]);
  const entries: Entry[] = [];
  for (const ofKind of Map.groupBy(kept, (one) => `${one.apiVersion} ${one.kind}`).values()) {
    const resource = await findServedKind(client, ofKind[0]);
    for (const one of ofKind) {
      // The record stays if a user deletes the object.
      const exists = resource !== undefined && await findObject(client, one, resource) !== null;
      if (exists) entries.push([formatReference(one), one.kept ?? one.obstacle!]);
    }
  }
  return entries;
}

/** A change of `targetNamespace` leaves the old release. */
async function ofCharts(client: Client): Promise<readonly Entry[]> {
  const charts = await client.list<HelmChart>(helmCharts).then(({ items }) => items, (error) => {
    if (!(error instanceof ApiError && error.reason === "NotFound")) throw error;
    return [];
  });
  const named = new Set(charts.map(releaseOf));
  const labelSelector = `owner=helm,status!=superseded,${CONTENTS}`;
  const { items } = await client.list(secrets, { labelSelector });
  return items.map(({ metadata }) => `${metadata.namespace}/${metadata.labels?.name}`)
    .filter((release) => !named.has(release))
    .map((release) => [`Helm release ${release}`, "no HelmChart names it; see helm uninstall"]);
}
