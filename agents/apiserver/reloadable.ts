/** A part of the configuration that may be reloaded while the server runs. */

export interface Reloadable<T> {
  readonly initial: T;
  /**
   * @param apply applies a new version; rejects if it is invalid, and the previous one remains
   * @returns stops the reloading
   */
  readonly onReload: (apply: (next: T) => void | Promise<void>) => () => void;
  /** Why a version that other servers use is not applied here; absent or null = it is. */
  readonly problem?: () => string | null;
}

/** The same for a value that never changes. */
export function reloadable<T extends object>(value: T | Reloadable<T>): Reloadable<T> {
  return "onReload" in value ? value : { initial: value, onReload: () => () => {} };
}
