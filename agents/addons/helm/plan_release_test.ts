/** Tests of the Helm controller's decisions. */
import assert from "node:assert/strict";
import { formatTime } from "../../api/time.ts";
import { type Declaration, declarationOf, HOOKS_CHART } from "./helm_calls.ts";
import { FINALIZER, type HelmChart } from "./helm_chart.ts";
import { explainFailure, planRelease, type Step } from "./plan_release.ts";
import { CONTENTS, encode, type Release, RESUMED, type Revision } from "./revisions.ts";

const NOW = Date.UTC(2026, 0, 2);
const ago = (seconds: number) => formatTime(NOW - seconds * 1000);
const specOf = (values: string) => ({ chart: "c", targetNamespace: "web", valuesContent: values });
const declared = (values: string) =>
  declarationOf({ metadata: { name: "web" }, spec: specOf(values) }) as Declaration;

interface ChartOptions {
  /** The values of its status, if the spec has changed since. */
  readonly was?: string;
  readonly isDeleted?: boolean;
  readonly metadata?: object;
  readonly spec?: object;
}

/**
 * It declares the values `b`.
 * @param namespace `old` was created before `new`
 * @param reason empty = the controller has not seen it
 */
function chart(namespace: string, reason: string, options: ChartOptions = {}): HelmChart {
  const { isDeleted, metadata, spec, was } = options;
  const isFinal = ["Installed", "Superseded"].includes(reason) && was === undefined;
  return {
    metadata: {
      name: "web",
      namespace,
      generation: 2,
      creationTimestamp: ago(namespace === "old" ? 900 : 800),
      finalizers: reason === "" ? [] : [FINALIZER],
      ...isDeleted && { deletionTimestamp: ago(1) },
      ...metadata,
    },
    spec: { ...specOf("b"), ...spec },
    status: {
      observedGeneration: isFinal ? 2 : 1,
      checksum: was && declared(was).checksum,
      conditions: [{ type: "Ready", status: "False", reason, message: "" }],
    },
  };
}

const hook = (event: string, phase = "") => ({
  events: [event],
  manifest: "",
  last_run: { phase },
});
const TRAITS: Record<string, Partial<Release>> = {
  ssa: { apply_method: "ssa" },
  hooks: { hooks: [hook("pre-install", "Succeeded"), hook("post-install", "Running")] },
  firstHookRuns: { hooks: [hook("pre-install", "Running")] },
  early: { info: { description: 'Release "web" failed: failed pre-install: timed out' } },
  interrupted: { info: { description: "helm was interrupted" } },
  old: { info: { last_deployed: ago(301), deleted: ago(301) } },
  repacked: { chart: { templates: [{ data: "new" }] } },
  longer: { manifest: "one\nmore" },
};

/** @param text `STATUS VALUES TRAIT...`; the values `-` are those of an earlier release of Balsa */
function revision(text: string, at: number): Revision {
  const [status, values, ...names] = text.split(" ");
  const traits = names.map((name) => TRAITS[name] ?? {});
  const times = { last_deployed: ago(60), deleted: ago(60) };
  const info = Object.assign({ status, ...times }, ...traits.map(({ info }) => info));
  const release = { manifest: values, ...Object.assign({}, ...traits), info };
  const labels = {
    status,
    version: `${at + 1}`,
    ...values !== "-" && { [CONTENTS]: declared(values).contents },
    ...names.includes("resumed") && { [RESUMED]: "true" },
  };
  const data = { release: names.includes("unreadable") ? "" : encode(release) };
  return { metadata: { name: `v${at + 1}`, labels }, data };
}

function describe(step: Step): string {
  switch (step.kind) {
    case "helm": {
      const { args, helm4Flags } = step.call;
      if (args.includes(HOOKS_CHART)) return "run hooks";
      return [args[0], ...args.filter((one) => one === "--no-hooks"), ...helm4Flags].join(" ");
    }
    case "undo": {
      const changes = [step.patches && "fields", step.deletes && "objects"].filter(Boolean);
      return `${step.isOptional ? "try to " : ""}undo ${changes.join(" and ")} of ${step.from}`;
    }
    case "preInstall":
      return "run pre-install hooks";
    case "protect":
      return step.isOptional ? "try to protect" : "protect";
    case "report":
      return `${step.chart.metadata.namespace} ${step.outcome.reason}`;
    case "addFinalizer":
    case "removeFinalizer":
      return `${step.chart.metadata.namespace} ${step.kind}`;
    case "updateRevision":
      return `${step.revision.metadata.name} ${step.revision.metadata.labels!.status}`;
    case "deleteRevision":
      return `delete ${step.revision.metadata.name}`;
    case "deleteHistory":
      return "forget hooks";
    case "warn":
      return "warn";
  }
}

const [NEW, RUNNING, FAILED, READY] = ["", "Running", "HelmFailed", "Installed"]
  .map((reason) => [chart("new", reason)]);
const CHANGED = [chart("new", "Installed", { was: "a" })];
const DELETED = chart("old", "Installed", { isDeleted: true });
const INVALID = { spec: { chart: null } };
const FORCED = [chart("new", "HelmFailed", { spec: { forceConflicts: true } })];

const UNMANAGED = { "helmcharts.helm.cattle.io/unmanaged": "true" };

const CASES: Record<string, [charts: HelmChart[], revisions: string[], plan: string]> = {
  "a release without charts is left alone": [[], ["failed a"], "; done"],
  "a new chart is installed": [NEW, [], "new addFinalizer, new Running, install; again"],
  "it is Ready when helm has succeeded": [
    RUNNING,
    ["deployed b"],
    "forget hooks, try to protect, new Installed; done",
  ],
  "a restart changes nothing": [READY, ["failed a", "deployed -"], "new Installed; done"],
  "a user's rollback stays": [READY, ["superseded b", "deployed a"], "new Installed; done"],
  "a changed chart is upgraded": [CHANGED, ["deployed a"], "new Running, protect, upgrade; again"],
  "a lost release is installed again": [READY, [], "new Running, install; again"],
  "an invalid chart gets no finalizer": [[chart("new", "", INVALID)], [], "new InvalidSpec; done"],
  "conflicts are forced on request": [
    FORCED,
    ["deployed a ssa"],
    "new Running, protect, upgrade --force-conflicts; again",
  ],
  "a release of Helm 3 has no conflicts": [
    FORCED,
    ["deployed a"],
    "new Running, protect, upgrade; again",
  ],

  "a failed installation is not upgraded": [
    FAILED,
    ["failed b"],
    "new Running, protect, install; again",
  ],
  "a retry skips the pre-install hooks that have succeeded": [
    FAILED,
    ["failed b hooks"],
    "new Running, protect, install --no-hooks; again",
  ],
  "a longer timeout does not repeat them": [
    [chart("new", "HelmFailed", { spec: { timeout: "1h" } })],
    ["failed b hooks interrupted"],
    "new Running, protect, install --no-hooks; again",
  ],
  "a chart that was replaced under its URL is not Ready without them": [
    RUNNING,
    ["failed b hooks", "deployed b hooks resumed repacked"],
    "v2 failed; again",
  ],
  "such a chart repeats them": [
    FAILED,
    ["failed b hooks longer", "failed b hooks resumed repacked interrupted"],
    "new Running, protect, install; again",
  ],
  "other values repeat them": [FAILED, ["failed a hooks"], "new Running, protect, install; again"],
  "their failure repeats them": [
    FAILED,
    ["failed b hooks early"],
    "new Running, protect, install; again",
  ],
  "their interruption repeats them": [
    FAILED,
    ["failed b firstHookRuns interrupted"],
    "new Running, protect, install; again",
  ],
  "the post-install hooks follow": [
    RUNNING,
    ["deployed b hooks resumed"],
    "forget hooks, run hooks, forget hooks, v1 deployed, try to protect, new Installed; done",
  ],
  "if they fail, the installation has failed": [
    FAILED,
    ["deployed b hooks resumed"],
    "v1 failed; again",
  ],

  "a success undoes the failed attempts": [
    RUNNING,
    ["failed a", "failed c early", "deployed b"],
    "undo fields and objects of a, delete v1, delete v2, forget hooks, try to protect, new Installed; done",
  ],
  "server-side apply removes their fields itself": [
    RUNNING,
    ["superseded c ssa", "failed a ssa", "deployed b ssa"],
    "undo objects of a, delete v2, forget hooks, try to protect, new Installed; done",
  ],
  "failures of earlier releases of Balsa stay": [
    RUNNING,
    ["failed -", "deployed b"],
    "forget hooks, try to protect, new Installed; done",
  ],
  "a retry first removes their fields, and deletes no object": [
    FAILED,
    ["failed a", "failed b"],
    "new Running, try to undo fields of a, protect, install; again",
  ],
  "it changes nothing before the first hooks have succeeded": [
    FAILED,
    ["deployed c", "failed a", "failed b early"],
    "new Running, protect, upgrade; again",
  ],
  "repeated attempts don't accumulate": [
    FAILED,
    ["failed a ssa", "failed b early", "failed b longer", "failed b", "failed b ssa"],
    "new Running, delete v2, delete v4, protect, install; again",
  ],

  "a killed helm has failed": [
    RUNNING,
    ["deployed a", "pending-upgrade b"],
    "v2 failed, warn; again",
  ],
  "a user's helm gets time": [CHANGED, ["deployed a", "pending-upgrade a"], "new Waiting; retry"],
  "but only until the timeout": [
    CHANGED,
    ["deployed a", "pending-upgrade a old"],
    "v2 failed, warn; again",
  ],
  "a user's uninstall gets time": [READY, ["uninstalling b"], "new Waiting; retry"],
  "after an interrupted uninstall nothing counts as deployed": [
    READY,
    ["superseded a", "deployed a", "failed c", "uninstalling b old"],
    "delete v1, v2 failed, v4 failed, warn; again",
  ],
  "an unreadable revision is reported": [
    RUNNING,
    ["pending-install b unreadable"],
    "new HelmFailed; retry",
  ],
  "it does not matter in a healthy release": [
    CHANGED,
    ["deployed a unreadable"],
    "new Running, protect, upgrade; again",
  ],

  "a moved chart takes over without helm": [
    [chart("old", "Installed"), ...NEW],
    ["deployed b"],
    "new addFinalizer, new Installed, old Superseded; done",
  ],
  "the other chart is not Ready while helm changes the release": [
    [chart("old", "Installed", { spec: specOf("a") }), ...NEW],
    ["deployed a"],
    "new addFinalizer, old Superseded, new Running, protect, upgrade; again",
  ],
  "the chart that was changed last manages the release": [
    [chart("old", "Superseded", { was: "a" }), chart("new", "Installed", { spec: specOf("c") })],
    ["deployed c"],
    "new Superseded, old Running, protect, upgrade; again",
  ],
  "a deleted chart leaves the release to the other one": [
    [DELETED, ...READY],
    ["deployed b"],
    "new Installed, warn, old removeFinalizer; done",
  ],
  "an invalid chart inherits it too": [
    [DELETED, chart("new", "", INVALID)],
    ["deployed b"],
    "new addFinalizer, new InvalidSpec, warn, old removeFinalizer; done",
  ],
  "the last chart uninstalls it": [
    [DELETED],
    ["superseded a", "deployed b"],
    "old Running, forget hooks, protect, uninstall, old removeFinalizer; done",
  ],
  "with the objects that a failed revision does not have": [
    [DELETED],
    ["deployed c", "failed a", "failed b"],
    "old Running, forget hooks, protect, undo objects of c, undo objects of a, uninstall, old removeFinalizer; done",
  ],
  "an unmanaged chart is not installed": [
    [chart("new", "Unmanaged", { metadata: { annotations: UNMANAGED, finalizers: [] } })],
    [],
    "; done",
  ],
  "it lets go of its release": [
    [chart("new", "Installed", { metadata: { annotations: UNMANAGED } }), DELETED],
    ["deployed b"],
    "v1 deployed, new Unmanaged, new removeFinalizer, old removeFinalizer; again",
  ],
  "so does a chart of another controller": [
    [chart("new", "", {
      metadata: { annotations: { "helmcharts.cattle.io/managed-by": "other" } },
    })],
    [],
    "new Unmanaged; again",
  ],
  "an orphaning deletion uninstalls nothing": [
    [chart("new", "Installed", {
      isDeleted: true,
      metadata: { finalizers: [FINALIZER, "orphan"] },
    })],
    ["deployed -"],
    "new Unmanaged, new removeFinalizer; again",
  ],
  "a chart without the finalizer uninstalls nothing": [
    [chart("new", "", { isDeleted: true })],
    ["deployed b"],
    "; done",
  ],
};

for (const [name, [charts, revisions, plan]] of Object.entries(CASES)) {
  Deno.test(name, () => {
    const state = { charts, revisions: revisions.map(revision).reverse(), nowMillis: NOW };
    const { next, steps } = planRelease({ ...state, hasKeptHook: false });
    assert.equal(`${steps.map(describe).join(", ")}; ${next}`, plan);
  });
}

Deno.test("a failure names the field that resolves a conflict, and the ignored fields", () => {
  const failure = { reason: "HelmFailed", message: "Apply failed with 1 conflict" };
  assert.equal(
    explainFailure(chart("new", "", { spec: { force: true } }), failure).message,
    "Apply failed with 1 conflict; to overwrite these fields, set spec.forceConflicts to true; " +
      "spec.force is ignored",
  );
});
