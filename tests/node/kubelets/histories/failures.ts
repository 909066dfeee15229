/** Histories of containers that crash or can't start. */
import assert from "node:assert/strict";
import { secrets } from "../../../../agents/api/resources.ts";
import type { Histories, History } from "./play.ts";
import { box, IDLE } from "./pod.ts";
import { now, sleep } from "./timeline.ts";

/** Sets `$n` to the number of this run. */
export const COUNT = "echo >>/h/runs; n=$(wc -l </h/runs); note run $n";

const invalidName = (image: string): History => async (play) => {
  const pod = await play.pod({ containers: [box(IDLE, { image })] });
  await pod.shows(/^Pending Unready c=InvalidImageName#0$/);
  await pod.events.reaches(/^Warning InspectFailed/);
};

export const FAILURES: Histories = {
  "an image name with capitals is reported as invalid": invalidName("localhost/Team/App:1"),
  "an image name with an empty tag is reported as invalid": invalidName("localhost/team/app:"),

  async "a pod waits in ContainerCreating for the Secret of a volume"(play) {
    const secretName = play.newName();
    const containers = [box(`note $(cat /d/key); ${IDLE}`)];
    const pod = await play.pod({ containers, volume: { secret: { secretName } } });
    await pod.events.reaches(/^Warning FailedMount/);
    await pod.shows(/c=/);
    await sleep(2);
    assert.equal(pod.state, "Pending Unready c=ContainerCreating#0");
    await play.create(secrets, secretName, { stringData: { key: "late" } });
    const creation = now();
    play.noLonger("until the start", await pod.noted("late") - creation);
  },

  async "the first restart is immediate, and no CrashLoopBackOff"(play) {
    const script = `${COUNT}; if [ $n = 1 ]; then on crash; exit 1; fi; ${IDLE}`;
    const pod = await play.readyPod({ containers: [box(script)] });
    const crash = pod.signal("crash");
    play.noLonger("until the restart", await pod.noted("run 2") - crash);
    await pod.shows(/ Ready c=running#1/);
    assert.deepEqual(pod.states.texts.filter((text) => text.includes("CrashLoopBackOff")), []);
  },
};

export const LONG_FAILURES: Histories = {
  async "the back-off doubles from 10 s"(play) {
    const pod = await play.pod({ containers: [box(`${COUNT}; exit 1`)] });
    let last = await pod.noted("run 2");
    for (const [run, least] of [[3, 10], [4, 20], [5, 40]]) {
      const start = await pod.noted(`run ${run}`);
      // Kubernetes' kubelet truncates the time of the exit to seconds.
      assert.ok(start - last >= least - 1, `run ${run} began after ${start - last} s`);
      play.noLonger(`before run ${run}`, start - last);
      last = start;
    }
  },

  async "a missing key is a CreateContainerConfigError"(play) {
    const env = [{ name: "A", valueFrom: { secretKeyRef: { name: "absent", key: "a" } } }];
    const pod = await play.pod({ containers: [box(IDLE, { env })] });
    await pod.shows(/^Pending Unready c=CreateContainerConfigError#0$/);
    await pod.events.reaches(/^Warning Failed: .*"absent" not found/);
  },
};

export const HEALTHY_AGAIN: Histories = {
  async "ten minutes without a crash reset the back-off"(play) {
    const script = `${COUNT}; if [ $n = 4 ]; then sleep 610; note crash; fi; exit 1`;
    const pod = await play.pod({ containers: [box(script)] });
    const crash = await pod.noted("crash", 900);
    play.noLonger("until the restart", await pod.noted("run 5") - crash);
  },
};
