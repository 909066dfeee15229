/** Compares kubectl's output on both clusters. */
import { requireTool } from "../system/tools.ts";
import { run } from "../system/cluster.ts";
import type { Session } from "./session.ts";

/** `rollout status` would wait forever for pods that do not start. */
const LONGEST_SECONDS = 90;
const UID = /[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g;
const AGE = /(?<![\w.:/-])(\d+[smhd]){1,2}(?![\w.:/-])|<unknown>|<invalid>/g;
const TIMES =
  /((?:Start|Scale|Renew|Acquire|Creation|Created|Completed)[ \w]*|Started|Finished|Time|RenewTime|AcquireTime|Start|End): +.*/g;
const DATE = /\b(Mon|Tue|Wed|Thu|Fri|Sat|Sun), \d\d \w+ \d{4} \d\d:\d\d:\d\d \+\d{4}/g;
const HASH = /([-=])[bcdfghjklmnpqrstvwxz2456789]{7,10}\b(-[bcdfghjklmnpqrstvwxz2456789]{5}\b)?/g;

/** Ports, versions, zones, temporary directories, and how often an event was repeated. */
const OWN =
  /(?<=127\.0\.0\.1:)\d+|(?<=resourceVersion: ")\d+|(?<=zone=)[\w-]+|(?<=(LIVE|MERGED)-)\d+| \(x\d+ over \w+\)/g;
/** The steps that `rollout status` sees on the way. */
const PROGRESS = /^Waiting for deployment .*/gm;

/** @param command a line of the shell, without `kubectl` */
export async function compareKubectl(
  session: Session,
  command: string,
  label: string,
  stdin?: string,
): Promise<void> {
  const { kubeconfig, name } = session.peer;
  const home = `${kubeconfig}.home-${name}`;
  const line = `exec timeout ${LONGEST_SECONDS} "$0" --kubeconfig "$1" -n "$2" ${command}`;
  const args = ["-c", line, requireTool("kubectl-1.36"), kubeconfig, session.namespace];
  const { code, stdout, stderr } = await run("/bin/sh", args, { stdin, env: { HOME: home } });
  const tidied = [stdout, stderr].map((text) => tidy(text.replaceAll(session.namespace, "NS")));
  session.note(label, { code, printed: tidied[0], complained: tidied[1] });
}

/** Lines in any order: kinds that are listed together arrive in any. */
function tidy(text: string): string[] {
  return text.replace(UID, "UID").replace(OWN, "").replace(PROGRESS, "").replace(TIMES, "$1: TIME")
    .replace(
      DATE,
      "TIME",
    )
    .replace(HASH, (_all, sign, rest) => `${sign}HASH${rest === undefined ? "" : "-*"}`)
    .replace(/\b3\d{4}(\/TCP|\/UDP)?\b/g, "PORT").replace(/\b[0-9a-f]{32,}\b/g, "HEX")
    .replace(AGE, "AGE").split("\n")
    .map((line) => line.replace(/\s+/g, " ").trim()).filter((line) => line !== "").sort();
}
