/** Tests of two servers that go from 1.0.0 to this release and back, as with `upgrade --undo`. */
import assert from "node:assert/strict";
import { basename, join } from "node:path";
import type { KubeObject } from "../../../agents/api/meta.ts";
import { secrets } from "../../../agents/api/resources.ts";
import { BALSA, balsa, clientOf } from "../../system/cluster.ts";
import { COMMITS, unpackCommit } from "../../system/releases.ts";
import { ServerGroup, type TestServer } from "../../system/servers/group.ts";
import { systemTest } from "../../system/tools.ts";
import { untilPasses } from "../../until.ts";

const NAMESPACE = "default";

/** Adds a Secret that contains its name. @returns the contents of all */
async function addSecret(server: TestServer, name: string): Promise<readonly string[]> {
  const client = await clientOf(server);
  try {
    const metadata = { name, namespace: NAMESPACE };
    await client.create(secrets, { metadata, stringData: { name } } as KubeObject);
    const { items } = await client.list<KubeObject>(secrets, { namespace: NAMESPACE });
    return items.map(({ data }) => atob(data.name));
  } finally {
    client.close();
  }
}

systemTest(
  "the passphrases of 1.0.0 stay valid, and it opens this release's data",
  [],
  async () => {
    await using cleanup = new AsyncDisposableStack();
    const group = cleanup.adopt(
      await ServerGroup.create("--snapshot-schedule", "none"),
      (one) => one.close(),
    );
    const place = ["--snapshot-dir", group.dataDir("snapshots")];
    const save = async (server: TestServer, name: string) =>
      /^saved (\S+)/.exec(
        await group.run(server, "snapshot", "save", "--name", name, ...place),
      )![1];
    const restore = (file: string, { dataDir }: TestServer) =>
      group.run(
        { dataDir: group.dataDir(crypto.randomUUID()) },
        ...[
          "snapshot",
          "restore",
          file,
          "--snapshot-passphrase-file",
          join(dataDir, "snapshot-passphrase"),
        ],
      );
    const previous = group.way = await unpackCommit(COMMITS["1.0.0"], group.dataDir(""));
    let one = await group.start("one");
    let two = await group.join("two", one);
    // The slower one has no quorum for its last writes, and can exit at its time limit.
    const stop = () => Promise.all([one, two].map((server) => server.stop()));
    const start = () => Promise.all(["one", "two"].map((name) => group.start(name)));
    await addSecret(one, "a");
    const [, ofTwo] = await Promise.all([save(one, "one"), save(two, "two")]);
    await stop();

    group.way = BALSA;
    [one, two] = await start();
    await group.run(one, "secrets-encrypt", "enable");
    await addSecret(two, "b");
    const upgraded = await save(two, "upgraded");
    await Promise.all([restore(upgraded, one), restore(ofTwo, two)]);
    // On a busy machine, a server can miss the command's limit for a connection.
    await untilPasses(async () => {
      const { stdout, stderr } = await balsa("status", "--once", "-d", one.dataDir, ...place);
      const locked = stdout.match(/\S+(?= does not open with this server's)/g);
      assert.deepEqual(locked, [basename(ofTwo)], stdout + stderr);
    });
    await stop();

    group.way = previous;
    [one, two] = await start();
    assert.deepEqual(await addSecret(two, "c"), ["a", "b", "c"]);
    await restore(upgraded, two);
    await stop();

    // The revisions after a reset need more than 32 bits.
    assert.equal((await balsa("member", "reset", "-d", two.dataDir)).code, 0);
    assert.deepEqual(await addSecret(await group.start("two"), "d"), ["a", "b", "c", "d"]);
  },
);
