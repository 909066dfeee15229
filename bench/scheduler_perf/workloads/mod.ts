/** The released path of `agents/lab/benchmark/workloads/cases/mod.ts`. */
export { TEST_CASES } from "../../../agents/lab/benchmark/workloads/cases/mod.ts";
