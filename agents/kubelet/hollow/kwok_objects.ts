/** Reads KWOK's objects for simulated nodes from one YAML file. */
import { parseYaml } from "../../api/text/yaml.ts";
import { parseStage, type Stage } from "./stages/stage.ts";
import { parseUsageRule, type UsageClock, type UsageRule } from "./usage_rules.ts";

export interface KwokObjects {
  readonly stages: readonly Stage[];
  readonly usageRules: readonly UsageRule[];
  /** Each begins with the name of its object. */
  readonly problems: readonly string[];
}

/** @param clock for the functions of usage expressions */
export function parseKwokObjects(text: string, clock: UsageClock): KwokObjects {
  const stages: Stage[] = [];
  const usageRules: UsageRule[] = [];
  const problems: string[] = [];
  for (const [at, document] of text.split(/^---(?:[ \t].*)?$/m).entries()) {
    let name = `document ${at + 1}`;
    try {
      // deno-lint-ignore no-explicit-any -- every field is looked at before it is used
      const draft = parseYaml(document).value as any;
      if (draft === null || draft === undefined) continue;
      name = draft.metadata?.name ?? name;
      if (draft.kind === "Stage") stages.push(parseStage(draft));
      else if (draft.kind === "ResourceUsage" || draft.kind === "ClusterResourceUsage") {
        usageRules.push(...parseUsageRule(draft, clock));
      } else {
        const known = "Stage, ResourceUsage or ClusterResourceUsage";
        throw new SyntaxError(`kind must be ${known}, not ${draft.kind}`);
      }
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      problems.push(`${name}: ${error.message}`);
    }
  }
  if (stages.length + usageRules.length + problems.length === 0) problems.push("it holds no Stage");
  return { stages, usageRules, problems };
}
