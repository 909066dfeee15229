/** Tests of the files with which `--private-registry` configures CRI-O. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { temporaryDirectory, write } from "../../../package/files.ts";
import { replaceCrioRegistries } from "./crio_registries.ts";
import { planCrioRegistries } from "./plan_crio_registries.ts";

const PLAN = planCrioRegistries({
  mirrors: { "docker.io": { endpoint: ["https://m.example:5000", "http://plain.example/v2"] } },
  configs: {
    "m.example:5000": {
      auth: { username: "u", password: "wörd" },
      tls: { ca_file: "/ca", cert_file: "/cert", key_file: "/key" },
    },
    "docker.io": { auth: { username: "hub", password: "p" } },
    "test.example": { tls: { insecure_skip_verify: true } },
  },
});
const FILE = "registries.conf.d/50-balsa.conf";
const CONF = `# Written by the node of /node, from --private-registry.
# Logins: ["m.example:5000"]

[[registry]]
location = "docker.io"
insecure = false
[[registry.mirror]]
location = "m.example:5000"
insecure = false
[[registry.mirror]]
location = "plain.example"
insecure = true

[[registry]]
location = "test.example"
insecure = true
`;

function crioIn(directory: string) {
  const crio = {
    directory,
    authFile: join(directory, "auth.json"),
    reloads: 0,
    reload: () => void crio.reloads++,
  };
  return crio;
}

Deno.test("mirrors, TLS files and logins are written, and removed without the user's", async () => {
  using directory = temporaryDirectory();
  const crio = crioIn(directory.path);
  const at = (name: string) => join(directory.path, name);
  const logins = () => JSON.parse(Deno.readTextFileSync(crio.authFile)).auths;
  const users = { "quay.io": { auth: "x" } };
  write(crio.authFile, JSON.stringify({ auths: users }));
  write(at("certs.d/quay.io/ca.crt"), "");
  for (const reloads of [1, 2]) {
    await replaceCrioRegistries(PLAN, crio, "/node");
    assert.equal(crio.reloads, reloads);
  }
  assert.equal(Deno.readTextFileSync(at(FILE)), CONF);
  assert.deepEqual(
    ["crt", "cert", "key"].map((it) => Deno.readLinkSync(at(`certs.d/m.example:5000/balsa.${it}`))),
    ["/ca", "/cert", "/key"],
  );
  assert.deepEqual(logins(), { ...users, "m.example:5000": { auth: "dTp3w7ZyZA==" } });
  assert.equal(Deno.statSync(crio.authFile).mode! & 0o777, 0o600);

  await replaceCrioRegistries(null, crio, "/other-node");
  await assert.rejects(replaceCrioRegistries(PLAN, crio, "/other-node"), /also configures/);
  assert.equal(crio.reloads, 2);
  await replaceCrioRegistries(null, crio, "/node");
  assert.equal(crio.reloads, 3);
  assert.deepEqual(logins(), users);
  assert.deepEqual(Array.from(Deno.readDirSync(at("certs.d")), (it) => it.name), ["quay.io"]);
  assert.deepEqual([...Deno.readDirSync(at("registries.conf.d"))], []);
});

Deno.test("settings that CRI-O would ignore, or that replace the user's, are rejected", async () => {
  using directory = temporaryDirectory();
  const crio = crioIn(directory.path);
  const apply = (others = {}) => replaceCrioRegistries(PLAN, { ...crio, ...others }, "/node");
  await assert.rejects(apply({ authFile: null }), /mirror m\.example:5000, but .*global_auth_file/);
  write(crio.authFile, JSON.stringify({ auths: { "m.example:5000": {} } }));
  await assert.rejects(apply(), /auth\.json also configures m\.example:5000/);
  await Deno.remove(crio.authFile);
  const own = join(directory.path, "registries.conf");
  write(own, '[[registry]]\nlocation = "docker.io"\nblocked = true\n');
  await assert.rejects(apply(), /registries\.conf also configures docker\.io/);
  write(own, `[[ Registry ]]\r\nprefix = ""\r\n"location" = 'docker.io'\r\n`);
  await assert.rejects(apply(), /registries\.conf also configures docker\.io/);
  assert.equal(crio.reloads, 0);
  write(
    own,
    '# [[registry]]\n# location = "docker.io"\nunqualified-search-registries = ["docker.io"]',
  );
  await apply();
  const mirrors = { "a.example": { endpoint: ["https://b.example/v2/cache"] } };
  assert.throws(() => planCrioRegistries({ mirrors, configs: {} }), /has a path/);
});
