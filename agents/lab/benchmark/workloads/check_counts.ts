/** PURE. Finds the counts and templates with which a workload can't run, before a cluster is started for it. */
import { objectsOf, templateValuesOf } from "../../workloads/scheduler_perf/templates.ts";
import {
  type Count,
  type Operation,
  podCountOf,
  resolveCount,
  type Selected,
} from "../../workloads/scheduler_perf/workload.ts";

/** @returns the first problem; null if there is none */
export function countProblemOf({ testCase: { operations }, workload }: Selected): string | null {
  const { params } = workload;
  for (const operation of operations) {
    const counts = countsOf(operation);
    for (const count of [...counts, ...secondsOf(operation)]) {
      if (count === undefined) return `${operation.opcode} has neither count nor countParam`;
      const isNamed = typeof count === "string";
      const value: unknown = isNamed ? params[count.slice(1)] : count;
      const isValid = counts.includes(count) ? Number.isInteger(value) : typeof value === "number";
      if (isValid && value as number >= 0) continue;
      if (value === undefined) {
        const known = Object.keys(params).join(", ") || "none";
        return `${operation.opcode} needs the parameter ${count}; its parameters are: ${known}`;
      }
      return `the count ${count} of ${operation.opcode} must be a whole number from 0, ` +
        `not ${JSON.stringify(value)}`;
    }
  }
  const isAny = (counts: readonly Count[]) => counts.every((it) => resolveCount(it, params) > 0);
  if (!operations.some((it) => it.opcode === "createNodes" && isAny([it.count]))) {
    return "it creates no nodes";
  }
  const isMeasuring = (it: Operation): boolean =>
    it.opcode === "startCollectingMetrics" ||
    it.opcode === "createJobs" && isAny([it.count, it.podsPerJob]) ||
    it.opcode === "createPods" && it.collectMetrics === true &&
      isAny([it.count, it.countMultiplier ?? 1]) ||
    it.opcode === "createPodSets" && isAny([it.count]) && isMeasuring(it.createPods);
  return operations.some(isMeasuring) ? null : "it measures no pods";
}

/** Renders the first object of each template. The counts must be valid. @returns null = no problem */
export function templateProblemOf({ testCase, workload }: Selected): string | null {
  for (const given of testCase.operations) {
    const it = given.opcode === "createPodSets" ? given.createPods : given;
    const isPods = it.opcode === "createPods";
    if (
      !isPods && it.opcode !== "createNodes" && it.opcode !== "createAny" &&
      it.opcode !== "updateAny"
    ) continue;
    const template = isPods ? it.template ?? testCase.podTemplate : it.template;
    const count = isPods
      ? podCountOf(it, workload.params)
      : resolveCount(it.count ?? 1, workload.params);
    try {
      const values = templateValuesOf(it, workload);
      if (template !== undefined) objectsOf(template, count, values, Math.min(1, count));
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      return `the template of operation ${testCase.operations.indexOf(given)}: ${error.message}`;
    }
  }
  return null;
}

function secondsOf(operation: Operation): Count[] {
  if (operation.opcode === "createPodSets") return secondsOf(operation.createPods);
  if (operation.opcode === "createPods") return [operation.steadyState?.seconds ?? 0];
  return operation.opcode === "sleep" ? [operation.seconds] : [];
}

function countsOf(operation: Operation): (Count | undefined)[] {
  switch (operation.opcode) {
    case "createNodes":
    case "createNamespaces":
    case "createResourceDriver":
      return [operation.count];
    case "createAny":
    case "updateAny":
      return [operation.count ?? 1];
    case "createPods":
      return [
        operation.count,
        operation.countMultiplier ?? 1,
        operation.signatureBatchSize ?? 1,
        operation.gangSize ?? 0,
        operation.steadyState?.isOn ?? 0,
      ];
    case "createJobs":
      return [
        operation.count,
        operation.podsPerJob,
        operation.runSeconds,
        operation.warmUpJobs ?? 0,
      ];
    case "createPodSets":
      return [operation.count, ...countsOf(operation.createPods)];
    default:
      return [];
  }
}
