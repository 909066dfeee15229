/**
 * A server whose store member and API server are separate processes, as releases before `balsa
 * server` run them on several machines. The first one also runs controllers and scheduler. All
 * share one directory of keys.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { BALSA, type BalsaProcess, startBalsa, type StartWay } from "../../system/cluster.ts";
import type { Group } from "../../system/store/group.ts";
import { MemberProcess } from "../../system/store/member_process.ts";

export class SeparateServer {
  readonly port: number;
  readonly kubeconfig: string;
  readonly #group: Group;
  readonly #index: number;
  readonly #directory: string;
  #apiServer: BalsaProcess | null = null;
  /** Controllers and scheduler. */
  #clients: readonly BalsaProcess[] = [];

  /** @param place.index of its member in the group */
  constructor(
    group: Group,
    place: { readonly index: number; readonly port: number; readonly directory: string },
  ) {
    this.#group = group;
    this.#index = place.index;
    this.#directory = place.directory;
    this.port = place.port;
    this.kubeconfig = join(place.directory, `kubeconfig-${place.index}`);
  }

  get pids(): readonly number[] {
    const member = this.#group.members[this.#index];
    return [member.pid, ...this.#apiServer === null ? [] : [this.#apiServer.pid]];
  }

  /** Starts the API server, then controllers and scheduler. */
  async start(way: StartWay = BALSA): Promise<void> {
    const { url } = this.#group.members[this.#index];
    this.#apiServer = await startBalsa(
      [
        ...["apiserver", "--datastore-endpoint", url, "--port", String(this.port)],
        ...["--pki-dir", join(this.#directory, "pki"), "--write-kubeconfig", this.kubeconfig],
      ],
      [],
      way,
    );
    const access = ["--kubeconfig", this.kubeconfig, "--secure-port", "0"];
    this.#clients = await Promise.all(
      (this.#index === 0 ? ["controller-manager", "scheduler"] : []).map((name) =>
        startBalsa([name, ...access], [], way)
      ),
    );
  }

  /** Stops everything on this machine, the store last, and starts today's release. */
  async upgrade(): Promise<void> {
    const codes = await Promise.all(this.#clients.map((client) => client.stop()));
    assert(codes.every((code) => code === 0), codes.join());
    assert.equal(await this.#apiServer?.stop(), 0);
    assert.equal(await this.#group.members[this.#index].stop(), 0);
    const { program: _, ...options } = this.#group.memberOptions[this.#index];
    this.#group.members[this.#index] = await new MemberProcess(options).healthy();
    await this.start();
  }

  async kill(): Promise<void> {
    await Promise.all([...this.#clients, this.#apiServer].map((one) => one?.kill()));
  }
}
