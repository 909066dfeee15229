import type { Known } from "./known.ts";
export const SINCE_1_34: readonly Known[] = [];
