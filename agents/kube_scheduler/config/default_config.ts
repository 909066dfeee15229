/** The settings without a file. Most starts need only these, so this imports no schema. */
import type { SchedulerConfig } from "../../../scheduler/mod.ts";
import type { ExtenderConfig } from "../extenders/extender_config.ts";
import { effectiveDocument, type SchedulerDocument } from "./effective.ts";
import type { ProcessPart } from "./process_part.ts";

export interface ValidConfig {
  readonly kind: "ok";
  readonly config: SchedulerConfig;
  readonly extenders: readonly ExtenderConfig[];
  /** Settings of a scheduler that runs as its own process. */
  readonly process: ProcessPart;
  /** The same settings as a KubeSchedulerConfiguration, with its defaults. */
  readonly document: SchedulerDocument;
}

export function defaultConfig(): ValidConfig {
  const document = effectiveDocument({
    podInitialBackoffSeconds: 1,
    podMaxBackoffSeconds: 10,
    profiles: [{ pluginConfig: [] }],
  });
  const process = { election: {}, kubeconfig: null };
  return { kind: "ok", config: {}, extenders: [], process, document };
}
