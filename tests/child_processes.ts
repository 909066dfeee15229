/** Finds the threads and the children of a process in /proc. */
import assert from "node:assert/strict";
import { untilPasses } from "./until.ts";

/** @returns a file of each thread, without those that end meanwhile */
export function readThreadFiles(pid: number, file: "children" | "comm"): string[] {
  return [...Deno.readDirSync(`/proc/${pid}/task`)].flatMap(({ name }) => {
    try {
      return Deno.readTextFileSync(`/proc/${pid}/task/${name}/${file}`);
    } catch {
      return [];
    }
  });
}

/**
 * Waits until a process has exactly one child. An open port does not prove that it has one: nginx
 * listens before it starts its worker.
 * @param name counts only children that run this program
 */
export function childOf(pid: number, name?: string): Promise<number> {
  return untilPasses(() => {
    const children = (readThreadFiles(pid, "children").join(" ").match(/\d+/g) ?? [])
      .filter((id) =>
        name === undefined || Deno.readTextFileSync(`/proc/${id}/comm`).trim() === name
      );
    assert.equal(children.length, 1, `process ${pid} has ${children.length} children, not one`);
    return Number(children[0]);
  }, 10);
}
