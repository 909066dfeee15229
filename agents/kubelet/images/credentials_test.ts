/**
 * Tests of image pull Secrets: the credentials for each registry, and the images that they permit.
 */
import assert from "node:assert/strict";
import type { KubeObject } from "../../api/meta.ts";
import { pod } from "../../../tests/fakes/pod_fixtures.ts";
import { PodMachine } from "../../../tests/fakes/pod_machine.ts";
import type { Container } from "../../api/types.ts";
import type { ImageFacts, SandboxConfig } from "../runtime_port.ts";
import { credentialsFor } from "./credentials.ts";
import { ensureImage } from "./pull.ts";
import { PullRecords } from "./pull_records.ts";

const secret = (registries: Record<string, object | null>, type = ".dockerconfigjson") => {
  const content = type === ".dockercfg" ? registries : { auths: registries };
  return { metadata: { name: "s" }, data: { [type]: btoa(JSON.stringify(content)) } };
};
const login = (username: string) => ({ auth: btoa(`${username}:p:w`) });

const SECRETS = [
  secret({
    "https://index.docker.io/v1/": login("hub"),
    "registry.example": login("all"),
    "registry.example/team": { username: "team", password: "p:w" },
    "*.wild.example:5000": login("wild"),
  }),
  secret({ "http://old.example/v2/": login("old") }, ".dockercfg"),
];

const CASES: [string, string[]][] = [
  ["busybox", ["hub"]],
  ["someone/app:1", ["hub"]],
  ["docker.io/library/busybox@sha256:00", ["hub"]],
  ["index.docker.io/someone/app", ["hub"]],
  ["registry.example/app:1", ["all"]],
  ["registry.example/team/app", ["team", "all"]],
  ["registry.example:5000/app", []],
  ["a.wild.example:5000/app:2", ["wild"]],
  ["a.b.wild.example:5000/app", []],
  ["old.example/app", ["old"]],
  ["localhost/app", []],
];

for (const [image, expected] of CASES) {
  Deno.test(`credentials for ${image}: ${expected.join(", ") || "none"}`, () => {
    const found = credentialsFor(image, SECRETS);
    assert.deepEqual(found.map(({ username }) => username), expected);
    assert.ok(found.every(({ password }) => password === "p:w"));
  });
}

const SANDBOX = {} as SandboxConfig;

Deno.test("the fields of a Docker configuration are read in any case", () => {
  const config = { Auths: { "registry.example": { Username: "a", PASSWORD: "b" } } };
  const data = { ".dockerconfigjson": btoa(JSON.stringify(config)) };
  const found = credentialsFor("registry.example/app", [{ metadata: { name: "s" }, data }]);
  assert.deepEqual(found, [{ username: "a", password: "b" }]);
});

Deno.test("a local image stays available with its Secret after the password was renewed", async () => {
  await using machine = await PodMachine.start();
  const image = "registry.example/app";
  const logins = (uid: string, password: string) =>
    credentialsFor(image, [{
      ...secret({ "registry.example": { username: "a", password } }),
      metadata: { namespace: "n", name: "s", uid },
    }]);
  const records = new PullRecords(`${machine.context.root}/records`);
  await records.begin(image);
  await records.end(image, { imageId: "i1", login: logins("1", "old")[0], imageIds: ["i1"] });
  const allows = (uid: string, password: string) =>
    new PullRecords(`${machine.context.root}/records`)
      .allows("i1", image, () => Promise.resolve(logins(uid, password)));
  assert.equal(await allows("2", "new"), false);
  assert.equal(await allows("1", "new"), true);
  assert.equal(await allows("2", "new"), true, "the Secret was recreated");
  assert.equal(await allows("2", "newest"), true);
  assert.equal(await allows("3", "other"), false);
  for (let count = 0; count < 200; count++) assert.equal(await allows("2", `${count}`), true);
  assert.equal(await allows("3", "199"), false, "a full record does not grow");
});

Deno.test("the key docker.io matches images of index.docker.io", () => {
  const usernames = (key: string, image: string) =>
    credentialsFor(image, [secret({ [key]: login("a") })]).map(({ username }) => username);
  assert.deepEqual(usernames("docker.io", "index.docker.io/team/app:1"), ["a"]);
  assert.deepEqual(usernames("docker.io/library", "index.docker.io/busybox"), ["a"]);
  assert.deepEqual(usernames("index.docker.io/team", "index.docker.io/team/app"), ["a"]);
  assert.deepEqual(usernames("docker.io", "index.docker.io.example/app"), []);
});

Deno.test("a null entry does not hide the other logins of a Secret", () => {
  const secrets = [secret({ "other.example": null, "registry.example": login("a") })];
  assert.equal(credentialsFor("registry.example/app", secrets)[0].username, "a");
  assert.deepEqual(credentialsFor("other.example/app", secrets), []);
});

Deno.test("an invalid image pull Secret is reported by name, without its content", () => {
  const broken = { metadata: { name: "s" }, data: { ".dockerconfigjson": btoa("{secret") } };
  assert.throws(() => credentialsFor("a", [broken]), {
    message: 'secret "s" holds no Docker configuration',
  });
});

Deno.test("an image that was pulled with credentials is available only to pods with the same ones, even after a restart", async () => {
  await using machine = await PodMachine.start();
  const secrets: Record<string, KubeObject> = {
    right: secret({ "registry.example": login("right") }),
    wrong: secret({ "registry.example": login("wrong") }),
  };
  let facts: ImageFacts | null = null;
  const pulls: string[] = [];
  machine.runtime.findImage = () => Promise.resolve(facts);
  machine.runtime.listImages = () =>
    Promise.resolve([{ id: "i1", names: [], sizeBytes: 1, isPinned: false }]);
  machine.runtime.pullImage = (_image, _sandbox, as) => {
    pulls.push(as?.username ?? "anybody");
    if (as?.username !== "right") return Promise.reject(new Error("denied"));
    facts = { id: "i1", uid: 0, username: "" };
    return Promise.resolve();
  };
  const start = (name: string | null, policy = "IfNotPresent") => {
    const imagePullSecrets = name === null ? [] : [{ name }];
    const spec = {
      name: "c",
      image: "registry.example/app:1",
      imagePullPolicy: policy,
    } as Container;
    return ensureImage(pod({ imagePullSecrets }), spec, SANDBOX, {
      ...machine.context,
      pullRecords: new PullRecords(`${machine.context.root}/records`),
      lookup: (_, wanted = "") => Promise.resolve(secrets[wanted] ?? null),
    });
  };
  await start("right");
  await start("right");
  assert.deepEqual(pulls, ["right"]);
  await assert.rejects(start(null), { message: "denied", reason: "ErrImagePull" });
  await assert.rejects(start("wrong"), { message: "denied" });
  await assert.rejects(start("wrong", "Never"), { reason: "ErrImageNeverPull" });
  assert.deepEqual(pulls, ["right", "anybody", "wrong"]);
  const kept = await Deno.readTextFile(`${machine.context.root}/records`);
  assert.doesNotMatch(kept, /right|p:w/);
});

Deno.test("an image without a pull record is available to all pods, unless its pull was interrupted", async () => {
  await using machine = await PodMachine.start();
  const path = `${machine.context.root}/records`;
  const allows = () => new PullRecords(path).allows("i1", "app", () => Promise.resolve([]));
  assert.equal(await allows(), true);
  await new PullRecords(path).begin("app");
  assert.equal(await allows(), false);
});

Deno.test("damaged pull records are set aside with a warning, and block no image", async () => {
  await using machine = await PodMachine.start();
  const path = `${machine.context.root}/records`;
  for (const text of ["", "{", "null", "[]", '{"salt":"s"}']) {
    await Deno.writeTextFile(path, text);
    const warnings: string[] = [];
    const records = new PullRecords(path, (_, { message }) => warnings.push(message));
    assert(await records.allows("i1", "app", () => Promise.resolve([])));
    assert.deepEqual(warnings, [`${path} is damaged, and was renamed to ${path}.damaged`]);
    assert.equal(await Deno.readTextFile(`${path}.damaged`), text);
  }
});

Deno.test("after an interrupted pull, only an image that the pull may have brought stays private", async () => {
  await using machine = await PodMachine.start();
  const path = `${machine.context.root}/records`;
  const names = ["arrived", "in-image-dir", "imported-later"];
  for (const name of names) await new PullRecords(path).begin(name);
  await new PullRecords(path).restore({
    findImage: ({ image }) =>
      Promise.resolve(image === "imported-later" ? null : { id: image, uid: 0, username: "" }),
  }, ["in-image-dir"]);
  const allows = (name: string) =>
    new PullRecords(path).allows(name, name, () => Promise.resolve([]));
  assert.deepEqual(await Promise.all(names.map(allows)), [false, true, true]);
});

Deno.test("an interrupted pull without a login does not block its image", async () => {
  await using machine = await PodMachine.start();
  machine.faults.listImages = "restarting";
  const start = (imagePullPolicy: "Always" | "Never") =>
    ensureImage(pod(), { name: "c", image: "app:1", imagePullPolicy }, SANDBOX, machine.context);
  await assert.rejects(start("Always"), /restarting/);
  await start("Never");
});

Deno.test("a private image stays private if the runtime fails right after its pull", async () => {
  await using machine = await PodMachine.start();
  const spec = { name: "c", image: "registry.example/app:1", imagePullPolicy: "Always" } as const;
  const lookup = () => Promise.resolve(secret({ "registry.example": login("right") }));
  machine.faults.listImages = "restarting";
  const owner = pod({ imagePullSecrets: [{ name: "s" }] });
  await assert.rejects(
    ensureImage(owner, spec, SANDBOX, { ...machine.context, lookup }),
    /restarting/,
  );
  const other = ensureImage(pod(), { ...spec, imagePullPolicy: "Never" }, SANDBOX, machine.context);
  await assert.rejects(other, { reason: "ErrImageNeverPull" });
});

Deno.test("pods that start together share one pull of their image, if they have its login", async () => {
  await using machine = await PodMachine.start();
  const present = new Set<string>();
  const pulls: string[] = [];
  const download = Promise.withResolvers<void>();
  machine.runtime.findImage = ({ image }) =>
    Promise.resolve(present.has(image) ? { id: image, uid: 0, username: "" } : null);
  machine.runtime.pullImage = async ({ image }, _sandbox, as) => {
    pulls.push(`${image} as ${as?.username}`);
    if (image !== "small") await download.promise;
    if (image !== "small" && as === undefined) throw new Error("denied");
    present.add(image);
  };
  const start = (image: string, names: string[], signal = machine.context.signal) => {
    const own = pod({ imagePullSecrets: names.map((name) => ({ name })) });
    const lookup = () => Promise.resolve(secret({ "registry.example": login("right") }));
    const context = { ...machine.context, lookup, signal };
    return ensureImage(own, { name: "c", image } as Container, SANDBOX, context);
  };
  const large = "registry.example/large";
  const deletion = new AbortController();
  const replicas = Array.from({ length: 20 }, () => start(large, ["right"]));
  const deleted = assert.rejects(start(large, [], deletion.signal));
  const stranger = assert.rejects(start(large, []), { message: "denied" });
  await start("small", []);
  deletion.abort();
  await deleted;
  download.resolve();
  await Promise.all([...replicas, stranger]);
  assert.deepEqual(pulls.sort(), [
    `${large} as right`,
    `${large} as undefined`,
    "small as undefined",
  ]);
});
