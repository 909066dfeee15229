/** The rules of DeviceTaintRules. */
import type { Rules } from "../../resource.ts";
import { ownStatus } from "../prepare.ts";

export const taintRuleRules: Rules = ownStatus();
