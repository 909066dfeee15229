/** The servers of a deployer's history, each with its own manifests directory. */
import { cpSync } from "node:fs";
import type { SubmitDeps } from "../../agents/addons/manifests/submit_manifests.ts";
import {
  readingOf,
  type Release,
  type RunningDeployer,
  temporaryDataDir,
} from "./deployer_release.ts";

export interface Machine {
  readonly name: string;
  readonly dataDir: string;
  readonly texts: Map<string, string>;
  running?: RunningDeployer;
}

export class Servers {
  /** The first one leads. */
  machines: Machine[] = [];
  /** The server on which the user edits the files. */
  editor: Machine;
  /** The last text of each file, on whichever server it was written. */
  readonly #latest = new Map<string, string>();
  #count = 0;

  constructor() {
    this.editor = this.join();
  }

  /** The new server has no files. */
  join(): Machine {
    const machine = { name: `s${++this.#count}`, dataDir: temporaryDataDir(), texts: new Map() };
    this.machines.push(machine);
    return machine;
  }

  /** The other servers are lost, and are never removed from the cluster. */
  keep(machines: readonly Machine[]): void {
    this.machines = [...machines];
    if (!machines.includes(this.editor)) this.editor = machines[0];
  }

  /** All servers are lost, and a new one gets the files of one of them. */
  restore(saved: Machine): void {
    const restored = this.join();
    cpSync(saved.dataDir, restored.dataDir, { recursive: true });
    for (const [path, text] of saved.texts) restored.texts.set(path, text);
    this.keep([restored]);
  }

  elect(leader: Machine): void {
    this.machines = [leader, ...this.machines.filter((one) => one !== leader)];
    leader.running = undefined;
  }

  restart(): void {
    for (const machine of this.machines) machine.running = undefined;
  }

  /** A server notices only a text that differs from its own copy, so each has a number. */
  write(path: string, text: string): void {
    if (this.#latest.get(path)?.replace(/^# \d+\n/, "") === text) return;
    this.#latest.set(path, `# ${++this.#count}\n${text}`);
    this.editor.texts.set(path, this.#latest.get(path)!);
  }

  /** Changes a comment in every file. */
  touchAll(): void {
    for (const [path, text] of [...this.#latest]) this.write(path, `${text}# Checked\n`);
  }

  delete(path: string): void {
    this.#latest.delete(path);
    this.editor.texts.delete(path);
  }

  /** Gives every server the last version of all files. */
  distribute(): void {
    for (const { texts } of this.machines) {
      texts.clear();
      for (const [path, text] of this.#latest) texts.set(path, text);
    }
  }

  /** @param onError receives the failure of each server, which does not stop the others */
  async poll(
    release: Release,
    deps: Omit<SubmitDeps, "server">,
    onError: (error: Error) => void,
  ): Promise<void> {
    for (const machine of this.machines) {
      const read = () => Promise.resolve(readingOf(machine.texts));
      machine.running ??= release.start(machine.dataDir, { ...deps, server: machine.name, read });
      await machine.running.poll().catch(onError);
    }
    await this.machines[0].running!.lead().catch(onError);
  }
}
