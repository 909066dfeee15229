/** The API server over a store in memory, in this process and on a clock driven by hand. */
import type { ApiPort } from "../../../api/call.ts";
import {
  type ApiServer,
  type ApiServerConfig,
  createApiServer,
  DEFAULT_CONFIG,
  type KubeletPort,
  randomFrom,
} from "../../../apiserver/mod.ts";
import type { Client } from "../../../client/client.ts";
import { createInProcessClient } from "../../../client/in_process.ts";
import type { ManualClock } from "../../../machine/manual_clock.ts";
import { MemoryStore } from "../../../../store/memory_store.ts";
import { seededFill } from "../random.ts";
import { NO_KUBELETS } from "./no_kubelets.ts";

export interface ApiInMemory {
  readonly server: ApiServer;
  readonly store: MemoryStore;
  /** @param port middleware between the component and the server; absent = none */
  client(name: string, port?: ApiPort): Client;
  close(): Promise<void>;
}

/** Differences from the server's defaults, and the kubelet API of its nodes. */
export interface ApiInMemoryOptions extends Partial<ApiServerConfig> {
  readonly seed?: number;
  readonly kubelets?: KubeletPort;
}

export async function openApi(
  clock: ManualClock,
  { seed = 7, kubelets = NO_KUBELETS, ...config }: ApiInMemoryOptions = {},
): Promise<ApiInMemory> {
  const pkiDirectory = await Deno.makeTempDir();
  const store = new MemoryStore();
  const server = await createApiServer({ ...DEFAULT_CONFIG, ...config, pkiDirectory }, {
    store,
    kubelets,
    clock,
    random: randomFrom(seededFill(seed)),
    log: () => {},
  });
  return {
    server,
    store,
    client(name, port = server.port) {
      const user = { name: `system:${name}`, groups: ["system:masters", "system:authenticated"] };
      return createInProcessClient({ port, user });
    },
    async close() {
      await server.close();
      await Deno.remove(pkiDirectory, { recursive: true });
    },
  };
}
