/** PURE. A profile: how a scheduler is started, and how pods, Jobs and gangs are addressed to it. */
import { z } from "zod";

const NAME = /^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$/;
const name = z.string().regex(NAME, "must consist of lower-case letters, digits, - and .");
const fields = z.record(z.string(), z.unknown());
const object = z.looseObject({ apiVersion: z.string(), kind: z.string(), metadata: fields });

const program = z.strictObject({
  /** Found by `--program NAME=PATH`, or on PATH; `balsa` is the running Balsa. */
  name,
  args: z.array(z.string()).default([]),
  /** Appended unless `--qps 0` keeps the program's own rate limit. */
  qpsArgs: z.array(z.string()).default([]),
  env: z.record(z.string(), z.string()).default({}),
  /** `NAMESPACE/NAME` of a Deployment of the manifests: the program runs as its container. */
  deployment: z.string().regex(/^[^/]+\/[^/]+$/, "must be NAMESPACE/NAME").optional(),
});

export const PROFILE = z.strictObject({
  name,
  description: z.string().default(""),
  /** The version with which the profile was run, or why it was not. */
  tested: z.string().default("unknown"),
  /** The manifests that `--install` must name, for the error message; absent = it needs none. */
  install: z.string().optional(),
  /** Merge patches for objects of those manifests, by `KIND/NAME`; null omits the object. */
  patches: z.record(z.string(), fields.nullable()).default({}),
  /** Written to `${directory}`, by name. */
  files: z.record(name, z.string()).default({}),
  programs: z.array(program).min(1),
  /** Created after the programs have started, such as queues; retried until webhooks respond. */
  objects: z.array(object).default([]),
  /** Created in each namespace of the workload. */
  namespaceObjects: z.array(object).default([]),
  /** Merge patch for each pod and pod template. */
  pod: fields.default({}),
  /** Merge patch for each Job. */
  job: fields.default({}),
  /** Absent = the scheduler has no gangs, and gets their pods one by one. */
  gang: z.strictObject({
    /** Created before the gang's Job or pods. */
    objects: z.array(object).default([]),
    pod: fields.default({}),
  }).optional(),
});

export type Profile = z.output<typeof PROFILE>;
/** A profile as users write it. */
export type ProfileDraft = z.input<typeof PROFILE>;
export type ProgramProfile = Profile["programs"][number];
