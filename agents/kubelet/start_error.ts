/** A start of a container that failed, with the reason that its status shows. */
export class StartError extends Error {
  constructor(readonly reason: string, cause: unknown) {
    super(cause instanceof Error ? cause.message : String(cause), { cause });
  }
}
