/**
 * The steps of the real Kubernetes in earlier runs, so that only Balsa has to play a case again.
 * The directory has one file per case; delete it when the case or the real programs change.
 */
import { join } from "node:path";
import { parseExactJson } from "../../agents/api/large_integers.ts";
import type { Step } from "./session.ts";

/** Every run has other namespaces. */
const NAMESPACE = "{recorded namespace}";

export interface Recording {
  readonly directory: string;
  /** Suite, flags and name of the case. */
  readonly key: string;
  readonly namespace: string;
}

function fileOf({ directory, key }: Recording): string {
  return join(directory, `${encodeURIComponent(key)}.json`);
}

/** @returns undefined if the case has not been recorded */
export async function readSteps(recording: Recording): Promise<Step[] | undefined> {
  try {
    const text = await Deno.readTextFile(fileOf(recording));
    return parseExactJson(text.replaceAll(NAMESPACE, recording.namespace));
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return undefined;
    throw error;
  }
}

export async function writeSteps(recording: Recording, steps: readonly Step[]): Promise<void> {
  const text = JSON.stringify(steps).replaceAll(recording.namespace, NAMESPACE);
  await Deno.mkdir(recording.directory, { recursive: true });
  await Deno.writeTextFile(fileOf(recording), text, { mode: 0o600 });
}
