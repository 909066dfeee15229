/** Tests of `balsa advise fit --estimate` with a cluster's API, to which it writes nothing. */
import assert from "node:assert/strict";
import { liveCluster } from "../../../agents/lab/advise/fit/clusters.ts";
import { fitManifests } from "../../../agents/lab/advise/fit/estimate_fit.ts";
import { formatFits } from "../../../agents/lab/advise/fit/format_fits.ts";
import { schedulingTest } from "../../fakes/scheduling_world.ts";

const app = (kind: string, name: string, cpu: string, spec: object, more = {}) =>
  JSON.stringify({
    apiVersion: "apps/v1",
    kind,
    metadata: { name },
    spec: {
      ...spec,
      selector: { matchLabels: { app: name } },
      template: {
        metadata: { labels: { app: name } },
        spec: {
          containers: [{ name: "main", image: "web", resources: { requests: { cpu } } }],
          ...more,
        },
      },
    },
  });

schedulingTest(
  "the number of replicas that fit is reported, and later applications have only the remaining room",
  async (world) => {
    await world.node("n1", "2");
    await world.node("n2", "2");
    await world.node("big", "8", { disk: "fast" });
    await world.pod("there", {}, "6");
    await world.pass(1000);
    const text = [
      app("Deployment", "web", "1500m", { replicas: 4 }),
      app("StatefulSet", "db", "250m", { replicas: 1, serviceName: "db" }, {
        nodeSelector: { disk: "fast" },
      }),
      "kind: ConfigMap\napiVersion: v1\nmetadata: {name: aside}",
    ].join("\n---\n");
    const fits = await fitManifests(
      await liveCluster(world.client),
      [{ name: "app.yaml", text }],
      "default",
    );
    const [web, db] = fits;
    assert.deepEqual(web.placements.toSorted(), ["big", "n1", "n2"]);
    assert.deepEqual(db.placements, ["big"]);
    assert.equal(
      formatFits(fits).replace(/\n {2}note: this is an estimate.*/g, ""),
      "Deployment web: 3 of 4 fit\n" +
        "  0/3 nodes are available: 3 Insufficient cpu. no new claims to deallocate, preemption: " +
        "0/3 nodes are available: 3 No preemption victims found for incoming pod.\n" +
        "  n1, n2: request cpu 500m instead of 1.5\n" +
        "  big: request cpu 500m instead of 1.5\n" +
        "StatefulSet db: fits (big)",
    );
    assert.deepEqual(await world.placements(), ["there@big"]);
    await assert.rejects(
      fitManifests(
        await liveCluster(world.client),
        [{ name: "x.yaml", text: "kind: ConfigMap" }],
        "default",
      ),
      /x\.yaml: no Pod, and no controller that creates pods/,
    );
  },
);
