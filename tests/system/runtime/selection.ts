/** The container runtime of a test process, which `BALSA_TEST_CRI` selects. */

export const RUNTIME_VARIABLE = "BALSA_TEST_CRI";

export const RUNTIME_KINDS = ["containerd-1.7", "containerd-2.1", "crio"] as const;

export type RuntimeKind = typeof RUNTIME_KINDS[number];

/** Errors: throws for an unknown value of the variable. */
export function selectedRuntime(): RuntimeKind {
  const value = Deno.env.get(RUNTIME_VARIABLE) || RUNTIME_KINDS[0];
  const kind = RUNTIME_KINDS.find((one) => one === value);
  if (kind !== undefined) return kind;
  throw new Error(
    `${RUNTIME_VARIABLE} is "${value}"; set it to one of ${RUNTIME_KINDS.join(", ")}`,
  );
}
