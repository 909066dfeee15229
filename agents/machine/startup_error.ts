/**
 * A startup failure that the user can fix. Bugs are not reported this way; they crash with their
 * stack.
 */
export class StartupError extends Error {
  override readonly name = "StartupError";

  /**
   * @param message what happened and where, one line
   * @param advice next step, unless the message contains it
   */
  constructor(message: string, readonly advice = "") {
    super(message);
  }
}
