/** Tests of upgrading three servers of 0.1.0, whose stores are separate processes, under writes. */
import { freePort } from "../free_port.ts";
import { startWayOf, storeProgramOf } from "../system/releases.ts";
import { Group } from "../system/store/group.ts";
import { withDirectory } from "../system/store/member_process.ts";
import { systemTest } from "../system/tools.ts";
import { pause } from "../clients/servers/load.ts";
import { SeparateServer } from "../clients/servers/separate_server.ts";
import { assertHolds } from "../system/servers/writer.ts";
import { REST_MILLIS, upgradeUnderWrites } from "../clients/servers/upgrade_under_writes.ts";

systemTest(
  "three servers of 0.1.0 are upgraded, the store's leader last",
  ["etcdctl-3.5"],
  () =>
    withDirectory(async (directory) => {
      const program = await storeProgramOf("0.1.0", directory);
      const group = await Group.start({ directory, program });
      const servers = group.members.map((_, index) =>
        new SeparateServer(group, { index, port: freePort(), directory })
      );
      try {
        const way = await startWayOf("0.1.0", directory);
        // The first one makes the keys.
        for (const server of servers) await server.start(way);
        const cluster = {
          ports: servers.map(({ port }) => port),
          kubeconfig: servers[0].kubeconfig,
          pids: () => servers.flatMap(({ pids }) => pids),
        };
        const names = await upgradeUnderWrites(cluster, async () => {
          const leader = servers[await group.leader()];
          for (const server of [...servers.filter((one) => one !== leader), leader]) {
            await server.upgrade();
            await pause(REST_MILLIS);
          }
        });
        for (const { kubeconfig, port } of servers) {
          await assertHolds({ kubeconfig, name: String(port) }, names);
        }
      } finally {
        await Promise.all(servers.map((server) => server.kill()));
        await group.stop();
      }
    }),
);
