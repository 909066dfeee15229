/** Histories of device plugins. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { FAKE_DEVICE, startDevicePlugin } from "../../../fakes/device_plugin.ts";
import { untilPasses } from "../../../until.ts";
import type { Histories, Play } from "./play.ts";
import { box, IDLE } from "./pod.ts";
import { now, waitFor } from "./timeline.ts";

const user = (script: string) =>
  box(`note $DONGLES; ${script}`, { resources: { limits: { [FAKE_DEVICE]: "1" } } });

/** @returns a function that stops the plugin */
async function offer(play: Play, ids: readonly string[]): Promise<() => Promise<void>> {
  const devices = ids.map((ID) => ({ ID, health: "Healthy" }));
  const plugin = await untilPasses(() => startDevicePlugin(play.node.root, devices));
  play.defer(plugin.stop);
  await waitFor("the kubelet's watch", () => plugin.watches() > 0);
  await play.node.offers(FAKE_DEVICE, ids.length);
  return plugin.stop;
}

export const DEVICES: Histories = {
  async "the device of a completed pod is free for the next one"(play) {
    await offer(play, ["only"]);
    for (const turn of [1, 2, 3]) {
      const creation = now();
      const pod = await play.pod({ containers: [user("true")], restartPolicy: "Never" });
      const start = await pod.noted("only");
      if (turn > 1) play.noLonger(`the start of pod ${turn}`, start - creation);
      await pod.shows(/^Succeeded/);
      assert.deepEqual(pod.states.texts.filter((text) => text.includes("Error")), []);
    }
  },
};

export const RETURNING_DEVICES: Histories = {
  async "a plugin that watches its own socket returns after a restart of the kubelet"(play) {
    const { node } = play;
    const stop = await offer(play, ["a", "b"]);
    const old = await play.readyPod({ containers: [user(IDLE)] });
    await old.noted("a|b");
    await node.kubelet.stop();
    await node.startKubelet();
    const socket = join(node.root, "device-plugins", "dongle.sock");
    await waitFor("the removal of the plugin's socket", () => !existsSync(socket));
    await stop();
    await offer(play, ["a", "b"]);
    const next = await play.readyPod({ containers: [user(IDLE)] });
    await next.noted(old.notes.texts[0] === "a" ? "b" : "a");
    assert.equal(old.state, "Running Ready c=running#0+ready");
  },
};
