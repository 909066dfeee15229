/**
 * Written cases: requests as YAML, one list of steps per case. A step is a request such as
 * `POST pods?dryRun=All: {…}` or one of these:
 *
 *     quietly POST pods: {…}       sends the request without comparing the answer
 *     briefly POST pods: {…}       compares only the code, or the reason and causes of a refusal
 *     owners POST pods: {…}        also compares the managed fields
 *     PATCH:merge pods/a: {…}      also json, strategic and apply
 *     REPLACE pods/a: {…}          reads the object, merges the patch into it and sends a PUT
 *     headers: {…}                 for all requests from here on; `Authorization: none` = anonymous
 *     save NAME: [PATH, FIELD]     reads a value that later steps name as `{NAME}`
 *     watch pods?resourceVersion=0 compares the events of a watch
 *     rest PATH                    waits until the object no longer changes
 *     pause SECONDS                then waits until a controller has run
 *     next minute                  waits until some seconds after the next full minute
 *     end pod: {job: j, code: 3}   ends a pending pod of a job with an exit code
 *     kubectl get pods             compares what kubectl prints; a value is its standard input
 *     objects: LABEL               compares all objects and events of the namespace, once at rest
 */
import { parse } from "yaml";
import { exactInteger, parseExactJson } from "../../agents/api/large_integers.ts";
import { applyMergePatch } from "../../agents/api/patch/merge_patch.ts";
import { pause } from "../system/store/member_process.ts";
import { withOwners } from "./apply_cases.ts";
import { endPod } from "./end_pod.ts";
import { compareKubectl } from "./kubectl.ts";
import { compareObjects } from "./objects.ts";
import type { Json } from "./peer.ts";
import type { Case } from "./play.ts";
import type { PatchType, Session } from "./session.ts";
import { passBarrier } from "./barrier.ts";

const WATCH_MILLIS = 1_500;
const MINUTE_MILLIS = 60_000;
const AFTER_MINUTE_MILLIS = 8_000;
/** The scheduler's messages in other cases count the nodes. */
const CHANGES_NODES = /POST \/api\/v1\/nodes$|^kubectl cordon /;
const DIRECTORY = new URL("cases/", import.meta.url);

type Values = Map<string, string>;

export interface Step {
  /** `quietly POST pods` */
  readonly text: string;
  readonly value: Json;
}

/** @param isWanted selects files of `cases/` by name */
export async function writtenCases(isWanted: (file: string) => boolean): Promise<Case[]> {
  const files = [...Deno.readDirSync(DIRECTORY)].map(({ name }) => name).sort();
  const cases: Case[] = [];
  for (const file of files.filter(isWanted)) {
    const content: Record<string, Json[]> = parse(
      await Deno.readTextFile(new URL(file, DIRECTORY)),
      (_name, part) => typeof part === "bigint" ? exactInteger(part) : part,
      { intAsBigInt: true },
    );
    for (const [name, steps] of Object.entries(content)) {
      const parsed = steps.map((step): Step => {
        const [text, value] = typeof step === "string" ? [step] : Object.entries(step)[0];
        return { text, value };
      });
      // A default PriorityClass would be given to the pods of other cases.
      const runsAlone = parsed.some(({ text, value }) =>
        CHANGES_NODES.test(text) || value?.globalDefault === true
      );
      cases.push({ name, runsAlone, run: (session) => playSteps(session, parsed) });
    }
  }
  return cases;
}

export async function playSteps(session: Session, steps: readonly Step[]): Promise<void> {
  const values: Values = new Map([["ns", session.namespace]]);
  for (const step of steps) {
    const text = fill(step.text, values);
    const content = step.value === undefined ? "" : ` ${JSON.stringify(step.value)}`;
    await playStep(
      session,
      values,
      { text, value: fillIn(step.value, values) },
      step.text + content,
    );
  }
}

/** @param label the step as it is written, which is the same on both sides */
async function playStep(
  session: Session,
  values: Values,
  { text, value }: Step,
  label: string,
): Promise<void> {
  const [word, rest] = /^(\S+) ?(.*)$/s.exec(text)!.slice(1);
  switch (word) {
    case "headers":
      session.headers = value;
      return;
    case "save": {
      const [path, field] = value;
      const [method, place] = / /.test(path) ? path.split(" ") : ["GET", path];
      const body = method === "GET" ? undefined : {};
      const { json } = await session.send(method, place, { body, isQuiet: true });
      const found = field.split(".").reduce((part: Json, name: string) => part?.[name], json);
      values.set(rest, String(found ?? ""));
      return;
    }
    case "watch": {
      const lines = await session.peer.watch(
        watchPath(session, rest),
        WATCH_MILLIS,
        session.headers,
      );
      return session.note(label, lines);
    }
    case "rest":
      return await session.rest(async () => {
        const { code, json } = await session.send("GET", rest, { isQuiet: true });
        return [code, json?.metadata?.resourceVersion, json?.items?.length];
      });
    case "pause":
      await pause(Number(rest) * 1_000);
      return await passBarrier(session.peer);
    case "next":
      return await pause(MINUTE_MILLIS - Date.now() % MINUTE_MILLIS + AFTER_MINUTE_MILLIS);
    case "end":
      return await endPod(session, value);
    case "kubectl":
      return await compareKubectl(session, rest, label, value);
    case "objects":
      return await compareObjects(session, value);
    default:
      await request(session, text, value, label);
  }
}

async function request(session: Session, text: string, value: Json, label: string): Promise<void> {
  const [, manner, verb, path] = /^(?:(quietly|briefly|owners) )?(\S+) (.*)$/s.exec(text)!;
  const [method, patch] = verb.split(":") as [string, PatchType | undefined];
  const options = {
    label,
    isQuiet: manner === "quietly",
    ...(manner === "briefly" ? { only: ({ kind }: Json) => kind } : {}),
    ...(manner === "owners" ? { only: withOwners } : {}),
  };
  if (method !== "REPLACE") {
    await session.send(method, path, { ...options, patch, body: value ?? undefined });
    return;
  }
  const merged = applyMergePatch(await session.read(path), value);
  if (merged.kind !== "patched") throw new Error(`${label}: the patch does not fit`);
  await session.send("PUT", path, { ...options, body: merged.value });
}

function watchPath(session: Session, path: string): string {
  const full = session.path(path);
  if (/[?&]watch=/.test(full) || full.includes("/watch/")) return full;
  return `${full}${full.includes("?") ? "&" : "?"}watch=1`;
}

function fill(text: string, values: Values): string {
  return text.replace(/\{(\w+)\}/g, (found, name) => values.get(name) ?? found);
}

function fillIn(value: Json, values: Values): Json {
  return value === undefined ? undefined : parseExactJson(
    JSON.stringify(value, (_name, part) => typeof part === "string" ? fill(part, values) : part),
  );
}
