/**
 * Pods that differ only in the names of unused volumes share one template for their decisions. A
 * pod whose volume is attached, or whose exclusive claim or disk is in use, is decided by its own.
 */

import { TemplateTable } from "../rows/intern.ts";
import type { NodeTable } from "../rows/node_table.ts";
import type { PodTemplate, VolumeNeeds } from "../rows/pod_row.ts";

/** IDs of shared templates are outside the range of the others. */
const FIRST_ID = 2 ** 40;

export class VolumeTwins {
  readonly #templates = new TemplateTable(FIRST_ID);

  /** @returns a template that currently gets the same decision */
  of(template: PodTemplate, table: NodeTable): PodTemplate {
    const { spec } = template;
    const { attachments, exclusiveClaims, disks } = spec.volumes;
    if (attachments.length + exclusiveClaims.length + disks.length === 0) return template;
    if (!table.attachments.isUnused(spec)) return template;
    return this.#with(template, anyVolumes(spec.volumes));
  }

  /**
   * Leaves out from where volumes are reachable, as that is often different for each volume.
   *
   * @returns the template without that, null if it has no such requirement
   */
  withoutPlaces(template: PodTemplate): PodTemplate | null {
    const { volumes } = template.spec;
    const { boundTerms, zones, waitingTerms, rejection } = volumes;
    if (boundTerms.length === 0 && zones.length === 0) return null;
    if (waitingTerms.length > 0 || rejection !== "") return null;
    return this.#with(template, { ...volumes, boundTerms: [], zones: [] });
  }

  #with(template: PodTemplate, volumes: VolumeNeeds): PodTemplate {
    const { defaultSpreadSelector, devices } = template.spec;
    return this.#templates.vary(template, { defaultSpreadSelector, volumes, devices });
  }
}

/** @returns the same needs with placeholder volume names, and without unused claims and disks. */
function anyVolumes(volumes: VolumeNeeds): VolumeNeeds {
  const attachments = volumes.attachments.map(({ driver, handle }, _, all) => {
    const first = all.findIndex((one) => one.handle === handle);
    return { driver, handle: `\0${first}` };
  });
  return { ...volumes, exclusiveClaims: [], disks: [], attachments };
}
