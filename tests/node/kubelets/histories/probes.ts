/** Histories of probes. */
import assert from "node:assert/strict";
import type { Histories } from "./play.ts";
import { box, HTTP, IDLE, SERVE } from "./pod.ts";

const DEAF = "trap 'note TERM; exit 1' TERM; note start; sleep 9999 & wait";

export const PROBES: Histories = {
  async "a program has all periods of its liveness probe to start"(play) {
    await play.afterFirstPeriod(14);
    const livenessProbe = { ...HTTP, periodSeconds: 14, failureThreshold: 2 };
    const pod = await play.pod({ containers: [box(DEAF, { livenessProbe })] });
    const start = await pod.noted("start");
    // Kubernetes counts periods from the pod's arrival, so it can grant up to one period less.
    play.asLong("until SIGTERM", await pod.noted("TERM") - start, 14 + 5);
  },

  async "a program that listens at once is Ready before the probe's next period"(play) {
    await play.afterFirstPeriod(15);
    const readinessProbe = { ...HTTP, periodSeconds: 15 };
    const containers = [box(`sleep 0.5; ${SERVE}; ${IDLE}`, { readinessProbe })];
    const pod = await play.pod({ containers });
    play.noLonger("until Ready", await pod.ready() - await pod.noted("listening"));
  },

  async "a hung container is not Ready while it is stopped"(play) {
    const probes = {
      startupProbe: { ...HTTP, periodSeconds: 1, failureThreshold: 120 },
      livenessProbe: { ...HTTP, periodSeconds: 1, failureThreshold: 1 },
      readinessProbe: { ...HTTP, periodSeconds: 2, failureThreshold: 3 },
    };
    const script = `${SERVE}; on hang; rm /h/hang /tmp/index.html; note hangs; sleep 9999`;
    const containers = [box(script, probes)];
    const pod = await play.readyPod({ containers, terminationGracePeriodSeconds: 25 });
    pod.signal("hang");
    const hang = await pod.noted("hangs");
    const unready = await pod.shows(/Unready c=running#0$/);
    play.noLonger("until not Ready", unready - hang);
    const restart = await pod.noted("listening");
    assert.ok(restart - unready > 3, "the pod was Ready until its container was killed");
    play.asLong("until the restart", restart - hang);
    await pod.shows(/ Ready c=running#1/);
  },

  async "a running init container is not ready"(play) {
    const pod = await play.pod({ initContainers: [box("on done", { name: "i" })] });
    await pod.shows(/i=running/);
    pod.signal("done");
    await pod.ready();
    assert.deepEqual(pod.states.texts.filter((text) => text.includes("i=running#0+ready")), []);
    assert.equal(pod.state, "Running Ready i=exit(0)#0+ready c=running#0+ready");
  },
};

export const LONG_PROBES: Histories = {
  async "a program has all periods of its startup probe to start"(play) {
    await play.afterFirstPeriod(30);
    const startupProbe = { ...HTTP, periodSeconds: 30, failureThreshold: 2 };
    const containers = [box(`sleep 35; ${SERVE}; ${IDLE}`, { startupProbe })];
    const pod = await play.pod({ containers });
    await pod.states.reaches(/c=running/);
    await pod.ready();
    assert.equal(pod.state, "Running Ready c=running#0+ready");
  },

  async "default probes let a program start in 22 s"(play) {
    await play.afterFirstPeriod(10);
    const probes = { livenessProbe: HTTP, readinessProbe: HTTP };
    const pod = await play.readyPod({ containers: [box(`sleep 22; ${SERVE}; ${IDLE}`, probes)] });
    assert.equal(pod.state, "Running Ready c=running#0+ready");
  },
};
