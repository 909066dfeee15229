/** Tests of the cluster and the settings that a command takes from an installed server. */
import assert from "node:assert/strict";
import { type InstalledFacts, planInstalledFlags } from "./installed_flags.ts";

function installed(settings: Record<string, string>, ...problems: string[]) {
  const entries = Object.entries(settings)
    .map(([name, text]) => [name, { texts: [text], source: "server.yaml" }] as const);
  return { configuration: { values: new Map(entries), problems } };
}

/** @returns the values, or the first problem */
function plan(args: string, facts: Partial<InstalledFacts>, ...used: string[]) {
  const { problems, values } = planInstalledFlags(args.split(" "), {
    role: "server",
    configuration: null,
    isUsed: (directory) => used.includes(directory),
    isSame: (one, other) => one === other,
    hasPassphraseVariable: false,
    ...facts,
  });
  return problems[0] ?? Object.fromEntries([...values].map(([name, one]) => [name, one.texts[0]]));
}

Deno.test("a command does not guess between two clusters", () => {
  const two = (own: string) =>
    `there are two clusters, in .balsa and ${own}; choose one with --data-dir`;
  assert.equal(plan("", {}, ".balsa", "/var/lib/balsa"), two("/var/lib/balsa"));
  assert.equal(plan("", installed({ "data-dir": "/lost" }), ".balsa"), two("/lost"));
  assert.equal(
    plan("", { role: "agent", ...installed({}) }, ".balsa"),
    two("/var/lib/balsa-agent"),
  );
  for (const args of ["--data-dir .balsa", "-d=.balsa", "--datastore-endpoint http://etcd"]) {
    assert.deepEqual(plan(args, installed({ "snapshot-dir": "/safe" }), ".balsa"), {}, args);
  }
  for (const only of [".balsa", "/var/lib/balsa"]) assert.deepEqual(plan("", {}, only), {});
});

Deno.test("a command has the directories and the snapshot settings of the installed server", () => {
  const settings = {
    "data-dir": "/data",
    "snapshot-dir": "s3://backups/a",
    "snapshot-retention": "30",
    "s3-region": "eu",
  };
  const server = installed({ ...settings, "port": "1", "snapshot-passphrase-file": "etc/word" });
  const wanted = { ...settings, "snapshot-passphrase-file": "/etc/word" };
  for (const args of ["", "-d /data"]) assert.deepEqual(plan(args, server), wanted);
  assert.deepEqual(plan("", { ...server, hasPassphraseVariable: true }), settings);
  assert.deepEqual(plan("", installed({})), { "data-dir": "/var/lib/balsa" });
});

Deno.test("a mistake in the configuration stops only a command without --data-dir", () => {
  const server = installed({}, "unknown flag datadir");
  assert.equal(plan("", server), "unknown flag datadir");
  assert.deepEqual(plan("-d /var/lib/balsa", server), { "data-dir": "/var/lib/balsa" });
});
