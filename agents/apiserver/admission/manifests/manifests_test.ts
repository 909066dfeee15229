/** Tests of webhooks and policies from files: their validation, their effect and their reload. */
import assert from "node:assert/strict";
import { join } from "node:path";
import {
  apiTest,
  type RealApi,
  startRealApi,
  storeObject,
  withApi,
} from "../../../../tests/fakes/api_server.ts";
import { startWebhookServer } from "../../../../tests/fakes/webhook_server.ts";
import { eventually } from "../../../../tests/system/eventually.ts";
import { StartupError } from "../../../machine/startup_error.ts";
import { parseAdmissionConfig } from "../config_file.ts";
import { DEFAULT_ADMISSION, type ManifestPlugin } from "../settings.ts";
import { parseManifests } from "./parse_manifests.ts";

const apiVersion = "admissionregistration.k8s.io/v1";
const GROUP = `/apis/${apiVersion}`;
const MAPS = "/api/v1/namespaces/default/configmaps";
const NAME = "a.static.k8s.io";
const VALIDATING = "ValidatingAdmissionPolicy";

const ruleFor = (...resources: string[]) => (
  { operations: ["CREATE"], apiGroups: ["*"], apiVersions: ["*"], resources }
);
const policy = (expression: string, spec: object = {}, name = NAME) => ({
  apiVersion,
  kind: VALIDATING,
  metadata: { name },
  spec: {
    matchConstraints: { resourceRules: [ruleFor("*")] },
    validations: [{ expression }],
    ...spec,
  },
});
const binding = (spec: object = {}, name = NAME) => ({
  apiVersion,
  kind: `${VALIDATING}Binding`,
  metadata: { name },
  spec: { policyName: name, validationActions: ["Deny"], ...spec },
});
const hooks = (kind: string, clientConfig: object, name = NAME) => ({
  apiVersion,
  kind: `${kind}WebhookConfiguration`,
  metadata: { name },
  webhooks: [{
    name: "h.example.com",
    clientConfig,
    rules: [{ ...ruleFor("*"), operations: ["CREATE"] }],
    objectSelector: { matchLabels: { seen: "yes" } },
    sideEffects: "None",
    admissionReviewVersions: ["v1"],
  }],
});
const documents = (...objects: object[]) =>
  objects.map((one) => JSON.stringify(one)).join("\n---\n");
const forbidding = (name: string) =>
  documents(policy(`object.metadata.?name.orValue('') != '${name}'`), binding());

Deno.test("static manifests: each problem is reported with its file", () => {
  const good = policy("true");
  const paramRef = { name: "p", parameterNotFoundAction: "Deny" };
  for (
    const [text, expected] of [
      [documents(good, binding()), null],
      [
        `# none\r\n---\r\n${documents({ kind: "List", items: [good, binding()] })}\r\n---\r\n`,
        null,
      ],
      [
        documents({ apiVersion, kind: `${VALIDATING}List`, items: [{ ...good, kind: null }] }),
        null,
      ],
      [documents(policy("true", {}, "plain")), /"plain": the name must end with ".static.k8s.io"/],
      [documents(good, good), /the name is already used in \/m\/a.yaml/],
      [documents(binding()), /the directory has no policy "a.static.k8s.io"/],
      [documents(policy("1 +")), /spec.validations\[0\].expression: Invalid value/],
      [documents(policy("true", { failurePolicy: "No" })), /spec.failurePolicy: Unsupported/],
      [documents(policy("true", { validation: [] })), /unknown field "spec.validation"/],
      [documents(policy("true", { validations: 5 })), /cannot unmarshal number/],
      [documents({ ...good, spec: null }), /Required value/],
      [documents(policy("true", { paramKind: { apiVersion: "v1", kind: "Pod" } })), /paramKind is/],
      [documents(good, binding({ paramRef })), /spec.paramRef is not supported/],
      [documents(hooks("Validating", {})), /WebhookConfiguration of \S+ is not allowed here/],
      ["some text", /a document has no kind/],
      [`${documents(good)}\n---\nkind: A\nkind: B\n`, /line 4: key "kind" already set/],
    ] as const
  ) {
    const { problems } = parseManifests(VALIDATING, new Map([["/m/a.yaml", text]]));
    if (expected === null) assert.deepEqual(problems, []);
    else assert.match(problems.join(), new RegExp(`^/m/a.yaml: .*${expected.source}`, "s"));
  }
  const text = documents(hooks("Mutating", { service: { namespace: "a", name: "b" } }));
  const { problems } = parseManifests("MutatingAdmissionWebhook", new Map([["f", text]]));
  assert.match(problems.join(), /clientConfig.service is not supported/);
});

/** The admission settings from a configuration file that gives each plugin a directory. */
function settingsOf(directories: Partial<Record<ManifestPlugin, string>>) {
  const apiVersion = "apiserver.config.k8s.io/v1";
  const plugins = Object.entries(directories).map(([name, staticManifestsDir]) => {
    const kind = `${name.endsWith("Policy") ? name : "WebhookAdmission"}Configuration`;
    return { name, configuration: { apiVersion, kind, staticManifestsDir } };
  });
  const text = JSON.stringify({ apiVersion, kind: "AdmissionConfiguration", plugins });
  const read = parseAdmissionConfig(text);
  if (read.kind === "malformed") throw new Error(read.problems.join());
  return { ...DEFAULT_ADMISSION, ...read.settings, imagePolicy: null };
}

/** A directory with one file, which is old enough to be read immediately. */
async function directoryWith(text: string) {
  const path = await Deno.makeTempDir();
  const write = async (next: string) => {
    await Deno.writeTextFile(join(path, "new.tmp"), next);
    await Deno.utime(join(path, "new.tmp"), 1, 1);
    await Deno.rename(join(path, "new.tmp"), join(path, "a.YAML"));
  };
  await write(text);
  await Deno.writeTextFile(join(path, "notes.txt"), "not a manifest");
  return { path, write, [Symbol.asyncDispose]: () => Deno.remove(path, { recursive: true }) };
}

const create = (api: RealApi, name: string) =>
  api.ask("POST", `${MAPS}?dryRun=All`, { metadata: { name, labels: { seen: "yes" } } });

Deno.test("static manifests: a bad file, a missing directory or a disabled plugin stops the start", async () => {
  await using bad = await directoryWith(documents(binding()));
  const start = (path: string, disabledAdmission: string[] = []) =>
    startRealApi({ admission: settingsOf({ [VALIDATING]: path }), disabledAdmission });
  await assert.rejects(start(bad.path), StartupError);
  await assert.rejects(start(bad.path), /a.YAML: binding "a.static.k8s.io"/);
  await assert.rejects(start(join(bad.path, "none")), /staticManifestsDir of \w+:\s.*none: /);
  await assert.rejects(start(bad.path, [VALIDATING]), /would be ignored/);
  assert.throws(() => settingsOf({ [VALIDATING]: "relative" }), /must be an absolute path/);
});

Deno.test("static policies: run first, guard admission configuration, and are reloaded", async () => {
  await using directory = await directoryWith(forbidding("bad"));
  await withApi(async (api) => {
    const policies = `${GROUP}/validatingadmissionpolicies`;
    await api.ask("POST", policies, policy("object.metadata.name != 'bad'", {}, "0"));
    await api.ask("POST", `${GROUP}/validatingadmissionpolicybindings`, binding({}, "0"));
    assert.match((await create(api, "bad")).json.message, /Policy 'a.static.k8s.io' with binding/);
    const guarded = await api.ask("POST", policies, policy("true", {}, "bad"));
    assert.match(guarded.json.message, /Policy 'a.static.k8s.io' with binding/);
    assert.equal((await api.ask("GET", policies)).json.items.length, 1);
    const reloaded = (status: string, count = "\\d+") =>
      eventually(async () => {
        api.clock.advance(10_000);
        const series = `reloads_total{.*plugin="${VALIDATING}",status="${status}"} ${count}`;
        return new RegExp(series).test((await api.ask("GET", "/metrics")).text);
      }, true);
    const hash = async () =>
      /last_config_info.*/.exec(
        (await api.ask("GET", "/metrics")).text.replace(/^#.*/gm, ""),
      )![0];
    const first = await hash();
    await directory.write(forbidding("worse"));
    await reloaded("success", "1");
    assert.match((await create(api, "bad")).json.message, /Policy '0' with binding/);
    assert.equal((await create(api, "worse")).status, 422);
    assert.notEqual(await hash(), first);
    await directory.write("{ broken");
    await reloaded("failure");
    assert.equal((await create(api, "worse")).status, 422);
    await Deno.remove(join(directory.path, "a.YAML"));
    await reloaded("success", "2");
    assert.equal((await create(api, "worse")).status, 201);
  }, { admission: settingsOf({ [VALIDATING]: directory.path }) });
});

Deno.test("static webhooks and mutating policies: run before those of the API, never for reviews", async () => {
  const hook = await startWebhookServer(() => ({ response: { allowed: true } }));
  const at = (path: string) => ({ url: `${hook.url}/${path}`, caBundle: hook.caBundle });
  const expression = "Object{data: {'from': 'file'}}";
  const mutating = policy("", {
    matchConstraints: { resourceRules: [ruleFor("configmaps")] },
    validations: null,
    reinvocationPolicy: "Never",
    mutations: [{ patchType: "ApplyConfiguration", applyConfiguration: { expression } }],
  });
  await using first = await directoryWith(
    documents(mutating, binding({ validationActions: null })).replaceAll("Validating", "Mutating"),
  );
  await using second = await directoryWith(documents(hooks("Mutating", at("m"))));
  await using third = await directoryWith(documents(hooks("Validating", at("v"))));
  const admission = settingsOf({
    MutatingAdmissionPolicy: first.path,
    MutatingAdmissionWebhook: second.path,
    ValidatingAdmissionWebhook: third.path,
  });
  await withApi(async (api) => {
    await api.ask(
      "POST",
      `${GROUP}/mutatingwebhookconfigurations`,
      hooks("Mutating", at("a"), "0"),
    );
    assert.deepEqual((await create(api, "m")).json.data, { from: "file" });
    const metadata = { labels: { seen: "yes" } };
    for (
      const [path, spec] of [
        ["authentication.k8s.io/v1/tokenreviews", { token: "t" }],
        ["authentication.k8s.io/v1/selfsubjectreviews", undefined],
        ["authorization.k8s.io/v1/selfsubjectrulesreviews", { namespace: "default" }],
      ] as const
    ) assert.equal((await api.ask("POST", `/apis/${path}`, { metadata, spec })).status, 201, path);
    assert.deepEqual(hook.seen.map(({ path }) => path.slice(1, 2)), ["m", "a", "v"]);
  }, { admission }).finally(() => hook.close());
});

apiTest(
  "static manifests: their suffix is reserved, but existing objects can change",
  async (api) => {
    const url = `${GROUP}/validatingadmissionpolicies`;
    const refused = await api.ask("POST", url, policy("true"));
    assert.equal(refused.status, 422);
    assert.match(refused.json.message, /metadata.name: .* reserved for static manifests/);
    const { json: stored } = await api.ask("POST", `${url}?dryRun=All`, policy("true", {}, "p"));
    stored.metadata.name = NAME;
    await storeObject(api, `validatingadmissionpolicies/${NAME}`, stored);
    const headers = { "content-type": "application/merge-patch+json" };
    const changed = await api.ask("PATCH", `${url}/${NAME}`, policy("false"), { headers });
    assert.equal(changed.status, 200, changed.text);
  },
);
