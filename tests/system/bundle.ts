/**
 * Starts `balsa` and the store from the bundle, as the package and the archives do. That takes less
 * processor time than a start from the sources, so the runner builds one for a tier.
 */
import { startCommand } from "../../agents/machine/start_command.ts";

/** The directory of the bundle that tests start. Without it they start the sources. */
export const BUNDLE_VARIABLE = "BALSA_TEST_BUNDLE";

/** @returns the program and arguments of a task of deno.json, for the bundle if there is one */
export function commandOf(task: "balsa" | "store"): readonly string[] {
  return startCommand([], task, Deno.env.get(BUNDLE_VARIABLE) ?? null).command;
}
