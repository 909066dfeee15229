/** Histories of the ways in which a pod stops. */
import assert from "node:assert/strict";
import { pods } from "../../../../agents/api/resources.ts";
import { connectCri } from "../../../../agents/kubelet/cri/cri_client.ts";
import { selectedRuntime } from "../../../system/runtime/selection.ts";
import { HistoryNode } from "./node.ts";
import type { Histories } from "./play.ts";
import { box, HTTP, SERVE, shell } from "./pod.ts";
import { now, startSeconds, waitFor } from "./timeline.ts";

/** Needs 5 s after SIGTERM. */
const FLUSH = "trap 'note TERM; sleep 5; note flushed; exit 0' TERM; note start; sleep 9999 & wait";
const HOOK = { lifecycle: { preStop: shell("note preStop") } };
const SIDECAR = box("trap 'note proxy TERM; exit 0' TERM; note proxy start; sleep 9999 & wait", {
  name: "proxy",
  restartPolicy: "Always",
  lifecycle: { preStop: shell("note proxy preStop") },
});

/** CRI-O runs no process for a sandbox. */
const OF_CONTAINERD: Histories = {
  async "the death of the sandbox stops containers with their hook and grace period"(play) {
    const initContainers = [box("note init", { name: "i" })];
    const pod = await play.readyPod({ initContainers, containers: [box(FLUSH, HOOK)] });
    await pod.noted("start");
    const cri = connectCri(play.node.runtime.socketPath, "");
    const sandboxes = await cri.listSandboxes().finally(() => cri.close());
    const { id } = sandboxes.find(({ podUid }) => podUid === pod.object.metadata.uid)!;
    await play.node.runtime.kill(id);
    const flushed = await pod.noted("flushed");
    play.noLonger("until the next start", await pod.noted("start") - flushed);
    await pod.shows(/ Ready .* c=running#1/);
    const expected = ["init", "start", "preStop", "TERM", "flushed", "init", "start"];
    assert.deepEqual(pod.notes.texts, expected);
  },
};

export const STOPS: Histories = {
  async "a sidecar's preStop hook runs at the deletion, and its SIGTERM comes last"(play) {
    const pod = await play.readyPod({
      initContainers: [SIDECAR],
      containers: [box(FLUSH.replace("sleep 5", "on hooked; sleep 5"))],
      terminationGracePeriodSeconds: 90,
    });
    await pod.noted("start");
    const deletion = await pod.delete();
    play.noLonger("until the hook", await pod.noted("proxy preStop") - deletion);
    pod.signal("hooked");
    await pod.noted("flushed");
    await pod.noted("proxy TERM");
    play.noLonger("until it is gone", await pod.gone() - deletion);
  },

  async "a forced deletion runs the hook, and kills the container after 2 s"(play) {
    const script = "trap 'note TERM' TERM; note start; while :; do sleep 0.3; note alive; done";
    const pod = await play.readyPod({
      containers: [box(script, HOOK)],
      terminationGracePeriodSeconds: 600,
    });
    await pod.noted("start");
    // kube-apiserver stores the period 0 before it removes a pod. A finalizer makes Balsa's do so.
    const setFinalizers = async (finalizers: readonly string[]) => {
      if (!(play.node instanceof HistoryNode && play.node.side === "Kubernetes")) return;
      await play.node.client.patch(
        pods,
        { namespace: "default", name: pod.name },
        { type: "application/merge-patch+json", body: { metadata: { finalizers } } },
      );
    };
    await setFinalizers(["example.com/stored"]);
    const deletion = await pod.delete(0);
    await setFinalizers([]);
    // The signal waits only 1 s for the hook, whose start can take longer on a busy machine.
    await pod.noted("preStop");
    await waitFor("SIGTERM", () => pod.notes.texts.includes("TERM"));
    const lastNote = () => pod.notes.entries.at(-1)!.at;
    await waitFor("the container's end", () => now() - lastNote() > 5);
    play.asLong("until the end", lastNote() - deletion);
  },

  ...selectedRuntime() === "crio" ? {} : OF_CONTAINERD,
};

export const LONG_STOPS: Histories = {
  async "a sidecar's preStop hook runs although the container uses the whole period"(play) {
    const pod = await play.readyPod({
      initContainers: [SIDECAR],
      containers: [box("sleep 9999")],
      terminationGracePeriodSeconds: 15,
    });
    const deletion = await pod.delete();
    play.noLonger("until the hook", await pod.noted("proxy preStop") - deletion);
    play.asLong("until it is gone", await pod.gone() - deletion);
  },

  async "a pod past its deadline stops with its hook, and fails"(play) {
    const containers = [box(`${SERVE}; ${FLUSH}`, { ...HOOK, readinessProbe: HTTP })];
    const creation = now();
    const pod = await play.readyPod({ containers, activeDeadlineSeconds: startSeconds() });
    play.noLonger("until the hook", await pod.noted("preStop") - creation);
    await pod.noted("flushed");
    await pod.shows(/^Failed DeadlineExceeded Unready c=exit\(0\)#0$/);
    assert.deepEqual(pod.notes.texts, ["listening", "start", "preStop", "TERM", "flushed"]);
  },

  async "a deletion stops an init container gracefully, and starts nothing more"(play) {
    const initContainers = [box(FLUSH, { name: "i" })];
    const pod = await play.pod({ initContainers, containers: [box("note main")] });
    await pod.noted("start");
    const deletion = await pod.delete();
    play.noLonger("until it is gone", await pod.gone() - deletion);
    assert.deepEqual(pod.notes.texts, ["start", "TERM", "flushed"]);
  },

  async "a pod that waits for a volume is deleted immediately"(play) {
    const pod = await play.pod({ volume: { secret: { secretName: "absent" } } });
    await pod.events.reaches(/^Warning FailedMount/);
    const deletion = await pod.delete();
    play.noLonger("until it is gone", await pod.gone() - deletion);
  },

  async "a completed pod stops its sidecar, and succeeds"(play) {
    const containers = [box("on done; note work")];
    const pod = await play.readyPod({
      initContainers: [SIDECAR],
      containers,
      restartPolicy: "Never",
    });
    await pod.noted("proxy start");
    pod.signal("done");
    const end = await pod.noted("work");
    await pod.noted("proxy TERM");
    play.noLonger("until it succeeds", await pod.shows(/^Succeeded .*proxy=exit\(0\)/) - end);
    assert.deepEqual(pod.notes.texts, ["proxy start", "work", "proxy preStop", "proxy TERM"]);
  },
};
