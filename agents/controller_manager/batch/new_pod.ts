/**
 * PURE. Builds a Job's pod from its template, with a completion index if the Job is indexed.
 * Source: pkg/controller/job/indexed_job_utils.go (v1.36).
 */
import { jobs } from "../../api/resources.ts";
import type { Container, Job, Pod, PodSpec } from "../../api/types.ts";
import type { Write } from "../../runtime/controller.ts";
import { controllerReference } from "../ownership.ts";
import {
  earlierFailures,
  FAILURES_ANNOTATION,
  IGNORED_FAILURES_ANNOTATION,
  INDEX_ANNOTATION,
  TRACKING_FINALIZER,
} from "./job_pods.ts";
import { evaluateFailure } from "./pod_failure_policy.ts";
import { createsPod } from "../pod_writes.ts";

const INDEX_VARIABLE = "JOB_COMPLETION_INDEX";
/** The server adds five characters to a generateName, and a pod's name is a host name. */
const MAX_BASE_LENGTH = 58;

interface IndexedPod {
  readonly index: number;
  /** The failed pod before it, whose failures it carries on. */
  readonly replaced: Pod | undefined;
}

export function createPod(job: Job, indexed?: IndexedPod): Write {
  const { metadata: { name = "", namespace }, spec } = job;
  const { metadata = {}, spec: podSpec } = spec.template;
  const finalizers = new Set([...metadata.finalizers ?? [], TRACKING_FINALIZER]);
  const index = indexed && { [INDEX_ANNOTATION]: String(indexed.index) };
  const annotations = { ...metadata.annotations, ...index, ...(indexed && failures(job, indexed)) };
  return createsPod(job, {
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      generateName: baseName(name, indexed?.index),
      namespace,
      labels: { ...metadata.labels, ...index },
      ...Object.keys(annotations).length === 0 ? {} : { annotations },
      finalizers: [...finalizers],
      ownerReferences: [controllerReference(jobs, job)],
    },
    spec: indexed === undefined ? podSpec : indexedSpec(podSpec!, `${name}-${indexed.index}`),
  });
}

function baseName(jobName: string, index: number | undefined): string {
  const end = index === undefined ? "-" : `-${index}-`;
  // A name is invalid with a hyphen after a dot.
  return jobName.slice(0, MAX_BASE_LENGTH - end.length).replace(/\.$/, "") + end;
}

function failures(job: Job, { replaced }: IndexedPod): Record<string, string> {
  if (job.spec.backoffLimitPerIndex === undefined) return {};
  const counts = replaced === undefined ? undefined : evaluateFailure(job, replaced).counts;
  const countOf = (annotation: Parameters<typeof earlierFailures>[1], isNext: boolean) =>
    (replaced === undefined ? 0 : earlierFailures(replaced, annotation)) + (isNext ? 1 : 0);
  const ignored = countOf(IGNORED_FAILURES_ANNOTATION, counts === false);
  return {
    [FAILURES_ANNOTATION]: String(countOf(FAILURES_ANNOTATION, counts === true)),
    ...(ignored > 0 && { [IGNORED_FAILURES_ANNOTATION]: String(ignored) }),
  };
}

function indexedSpec(spec: PodSpec, hostname: string): PodSpec {
  const fieldPath = `metadata.labels['${INDEX_ANNOTATION}']`;
  const variable = { name: INDEX_VARIABLE, valueFrom: { fieldRef: { fieldPath } } };
  const withIndex = (container: Container): Container => {
    const { env = [] } = container;
    const isSet = env.some(({ name }) => name === INDEX_VARIABLE);
    return isSet ? container : { ...container, env: [...env, variable] };
  };
  const { initContainers, containers } = spec;
  return {
    ...spec,
    hostname,
    containers: containers.map(withIndex),
    ...(initContainers && { initContainers: initContainers.map(withIndex) }),
  };
}
