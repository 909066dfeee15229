/** The result of one check of this machine, as `balsa check`, `setup` and `status` print it. */

/** A symbolic link. */
export interface Link {
  readonly path: string;
  readonly target: string;
}

export interface CheckResult {
  /** `skipped`: the check does not apply. */
  readonly state: "ok" | "skipped" | "warning" | "problem";
  readonly subject: string;
  /** The result, with advice if there is a problem. */
  readonly detail: string;
  /** Debian's packages that are missing. */
  readonly packages?: readonly string[];
  /** Links that would solve the problem. */
  readonly links?: readonly Link[];
}

export function formatResult({ detail, state, subject }: CheckResult): string {
  return `${state.padEnd(7)}  ${subject.padEnd(12)}  ${detail}`;
}
