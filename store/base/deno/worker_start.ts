/** Deno aborts the process if it can't open the files of a new thread's event loop. */

const NEEDED_FILES = 32;

/** @returns false if the process has too many open files to start a worker */
export function canStartWorker(): boolean {
  const files: Deno.FsFile[] = [];
  try {
    while (files.length < NEEDED_FILES) files.push(Deno.openSync("/dev/null"));
    return true;
  } catch {
    return false;
  } finally {
    for (const file of files) file.close();
  }
}
