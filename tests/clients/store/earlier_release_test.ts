/** Tests of one data directory that this and an earlier release use alternately, as after an undo. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { run } from "../../../agents/package/files.ts";
import * as current from "../../../store/mod.ts";
import { projectRoot } from "../../source_tree.ts";
import { COMMITS } from "../../system/releases.ts";
import { withDirectory } from "../../system/store/member_process.ts";
import { systemTest } from "../../system/tools.ts";

const valueOf = (n: number) => new Uint8Array(3_000).fill(n);

for (const version of ["1.0.0", "1.1.0"] as const) {
  systemTest(
    `${version} and this release continue each other's log, with its notes, reserve and released files`,
    [],
    () =>
      withDirectory(async (directory) => {
        const tarball = join(directory, "store.tar");
        await run(["git", "archive", "-o", tarball, COMMITS[version], "store"], projectRoot());
        await run(["tar", "-xf", tarball], directory);
        const earlier: typeof current = await import(join(directory, "store/mod.ts"));
        for (const isCopying of [false, true]) {
          const dataDirectory = join(directory, `data-${isCopying}`);
          const options = { dataDirectory, segmentBytes: 16_384, snapshotCount: 5 };
          let written = 0;
          // The earlier one stays in the noted segment once, and once leaves it far behind.
          for (const [turn, writes] of [8, 8, 1, 8, 40, 1, 1].entries()) {
            const release = turn % 2 === 0 ? earlier : current;
            const deps = { ...release.denoDeps(), log: () => {} };
            deps.disk.copiesOnWrite = () => isCopying;
            const { group, store } = await release.openServedStore(options, [], deps);
            try {
              const found = await store.range({
                kind: "range",
                key: Uint8Array.of(0),
                rangeEnd: Uint8Array.of(0),
              });
              assert.deepEqual(
                found.kind === "range" && found.kvs.map(({ value }) => value),
                Array.from({ length: written }, (_, n) => valueOf(n)),
              );
              for (let i = 0; i < writes; i++, written++) {
                const put = {
                  kind: "put",
                  key: Uint8Array.of(written),
                  value: valueOf(written),
                } as const;
                assert.equal((await store.put(put)).kind, "put");
              }
              if (turn === 1) assert.equal((await group.releaseFiles()).kind, "released");
            } finally {
              await store.close();
            }
          }
          const names = current.denoDeps().disk.list(join(dataDirectory, "log"));
          assert.deepEqual([names.includes("0000000000000000.end"), names.includes("reserve-0")], [
            true,
            isCopying,
          ]);
        }
      }),
  );
}
