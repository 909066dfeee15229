/**
 * The browser's last sign-out, which applies to all tabs. It is stored, because a tab that is
 * suspended or shows another site receives no message. Each tab stores the last one that it obeyed.
 */
const KEY = "balsa-sign-out";

/** @returns the random ID of the browser's last sign-out; "" if there was none */
export function lastSignOut(): string {
  return localStorage.getItem(KEY) ?? "";
}

export function recordSignOut(): void {
  localStorage.setItem(KEY, crypto.randomUUID());
}

/** True if this tab has not obeyed the last sign-out yet. */
export function hasMissedSignOut(): boolean {
  return (sessionStorage.getItem(KEY) ?? "") !== lastSignOut();
}

/** Deletes all that this tab has stored before the last sign-out. */
export function clearTabStorage(): void {
  sessionStorage.clear();
  sessionStorage.setItem(KEY, lastSignOut());
}

/** Calls `check` at a sign-out in another tab, and when this tab continues after a pause. */
export function watchSignOuts(check: () => void): void {
  for (const type of ["storage", "pageshow"]) addEventListener(type, check);
  for (const type of ["resume", "visibilitychange"]) document.addEventListener(type, check);
}
