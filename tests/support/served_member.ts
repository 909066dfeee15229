/** Tests on a real member behind a socket. */
import { GrpcChannel } from "../../store/base/grpc/client.ts";
import { openRemoteStore } from "../../store/client.ts";
import type { StoreOptions } from "../../store/member/config.ts";
import type { LocalStore } from "../../store/member/local_store.ts";
import { denoDeps, openServedStore, type Store } from "../../store/mod.ts";

export interface Served {
  readonly local: LocalStore;
  readonly remote: Store;
  readonly channel: GrpcChannel;
  readonly address: string;
}

export function memberTest(
  name: string,
  run: (served: Served) => Promise<void>,
  options: Partial<StoreOptions> = {},
): void {
  Deno.test({ name, sanitizeOps: false, sanitizeResources: false }, async () => {
    const deps = { ...denoDeps(), log: () => {} };
    const dataDirectory = await Deno.makeTempDir();
    const urls = ["http://127.0.0.1:0"];
    const { store, ports } = await openServedStore({ ...options, dataDirectory }, urls, deps);
    const address = `127.0.0.1:${ports[0]}`;
    const { now, after } = deps.timer;
    const channel = await GrpcChannel.connect({ address, now, after, connectTimeoutMillis: 60e3 });
    const config = { endpoints: [address], requestTimeoutMillis: 60e3 };
    const remote = await openRemoteStore(config, deps) as Store;
    try {
      await run({ local: store as LocalStore, remote, channel, address });
    } finally {
      channel.close();
      await remote.close();
      await store.close();
      await Deno.remove(dataDirectory, { recursive: true });
    }
  });
}
