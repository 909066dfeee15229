/**
 * The steps of the real Kubernetes in earlier runs, so that only Balsa has to play a case again.
 * The directory has one file per case; delete it when the case or the real programs change.
 */
import { join } from "node:path";
import { parseExactJson } from "../../agents/api/large_integers.ts";
import type { Step } from "./session.ts";

/** Every run has other namespaces. */
const NAMESPACE = "{recorded namespace}";
/** As the data of a Secret. */
const ENCODED_NAMESPACE = "{recorded namespace in base64}";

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
    const { namespace } = recording;
    const named = text.replaceAll(NAMESPACE, namespace);
    return parseExactJson(named.replaceAll(ENCODED_NAMESPACE, btoa(namespace)));
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return undefined;
    throw error;
  }
}

export async function writeSteps(recording: Recording, steps: readonly Step[]): Promise<void> {
  const { namespace } = recording;
  const named = JSON.stringify(steps).replaceAll(namespace, NAMESPACE);
  const text = named.replaceAll(btoa(namespace), ENCODED_NAMESPACE);
  await Deno.mkdir(recording.directory, { recursive: true });
  await Deno.writeTextFile(fileOf(recording), text, { mode: 0o600 });
}
