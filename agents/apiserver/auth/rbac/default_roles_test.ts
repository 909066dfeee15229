/**
 * Tests of every default role and binding of a new cluster with the authorizer: the allowed and
 * denied verbs of each role (`testdata/default_roles.txt`), the roles with permissions that lead to
 * full access, and the subjects of the bindings.
 * Source: the documented default roles (v1.36).
 */
import assert from "node:assert/strict";
import { type RealApi, withApi } from "../../../../tests/fakes/api_server.ts";
import { defaultClusterRoles } from "../../bootstrap/bootstrap_roles.ts";
import { parseRoles } from "./parse_policy.ts";
import { NAMESPACE_ROLES } from "./policy/namespace_roles.ts";

const RBAC = "/apis/rbac.authorization.k8s.io/v1";
const REVIEWS = "/apis/authorization.k8s.io/v1/subjectaccessreviews";

const READ = ["get", "list", "watch"];
const WRITE = ["create", "update", "patch", "delete", "deletecollection"];
const SPECIAL = ["impersonate", "bind", "escalate", "approve", "sign", "attest", "proxy"];
const ASKED = [...READ, ...WRITE, ...SPECIAL];
const WORDS: Readonly<Record<string, readonly string[]>> = {
  read: READ,
  write: WRITE,
  all: [...READ, ...WRITE],
  any: ASKED,
  none: [],
};

interface Expected {
  readonly role: string;
  /** Verbs by resource or path. */
  readonly verbs: Map<string, Set<string>>;
}

function parseExpected(text: string): Expected[] {
  const all: Expected[] = [];
  for (const line of text.split("\n")) {
    if (line === "" || line.startsWith("#")) continue;
    if (!line.startsWith(" ")) {
      all.push({ role: line, verbs: new Map() });
      continue;
    }
    const [verbWords, ...things] = line.slice(1).split(" ");
    const verbs = verbWords.split(",").flatMap((word) => WORDS[word] ?? [word]);
    for (const verb of verbs) assert.ok(ASKED.includes(verb), line);
    const known = all.at(-1)!.verbs;
    for (const thing of things) {
      known.set(thing, new Set([...known.get(thing) ?? [], ...verbs]));
    }
  }
  return all;
}

/**
 * Converts `leases.coordination.k8s.io/status=name`, or a path, to the attributes of an access
 * review.
 */
function attributesOf(thing: string, verb: string, namespace: string): Record<string, unknown> {
  if (thing.startsWith("/")) return { nonResourceAttributes: { path: thing, verb } };
  const [, resource, group = "", subresource = "", name = ""] =
    /^([^./=]+)(?:\.([^/=]+))?(?:\/([^=]+))?(?:=(.+))?$/.exec(thing)!;
  return { resourceAttributes: { resource, group, subresource, name, verb, namespace } };
}

interface Question {
  readonly user: string;
  readonly groups?: readonly string[];
  readonly thing: string;
  readonly verb: string;
  readonly namespace: string;
}

async function may(api: RealApi, { thing, verb, namespace, ...user }: Question): Promise<boolean> {
  const spec = { ...user, ...attributesOf(thing, verb, namespace) };
  const { json, status, text } = await api.ask("POST", REVIEWS, { spec });
  assert.equal(status, 201, text);
  return json.status.allowed;
}

const holderOf = (role: string) => `holder of ${role}`;

/** Binds each default role to its own user. */
async function bindHolders(api: RealApi, roles: readonly string[]): Promise<void> {
  for (const [i, role] of roles.entries()) {
    const [namespace, name] = role.includes("/") ? role.split("/") : ["", role];
    const kind = namespace === "" ? "ClusterRole" : "Role";
    const path = namespace === ""
      ? `${RBAC}/clusterrolebindings`
      : `${RBAC}/namespaces/${namespace}/rolebindings`;
    const made = await api.ask("POST", path, {
      metadata: { name: `holder-${i}` },
      roleRef: { apiGroup: "rbac.authorization.k8s.io", kind, name },
      subjects: [{ apiGroup: "rbac.authorization.k8s.io", kind: "User", name: holderOf(role) }],
    });
    assert.equal(made.status, 201, made.text);
  }
}

const TABLE = parseExpected(
  await Deno.readTextFile(new URL("testdata/default_roles.txt", import.meta.url)),
);
const NAMES = TABLE.map(({ role }) => role);

Deno.test("default roles: the table has each one, with allowed and denied verbs", () => {
  const namespaced = parseRoles(NAMESPACE_ROLES)
    .map(({ metadata }) => `${metadata.namespace}/${metadata.name}`);
  const defaults = [...defaultClusterRoles().map(({ metadata }) => metadata.name!), ...namespaced];
  assert.deepEqual(NAMES.toSorted(), defaults.sort());
  for (const { role, verbs } of TABLE) {
    const sets = [...verbs.values()];
    assert.ok(sets.some((set) => set.size > 0), role);
    if (role !== "cluster-admin") assert.ok(sets.some((set) => set.size === 0), role);
  }
});

Deno.test("default roles: each one allows the verbs of the table and denies all others", () =>
  withApi(async (api) => {
    await bindHolders(api, NAMES);
    const wrong: string[] = [];
    for (const { role, verbs } of TABLE) {
      const home = role.includes("/") ? role.split("/")[0] : "default";
      const user = holderOf(role);
      for (const [thing, wanted] of verbs) {
        for (const verb of ASKED) {
          const allowed = await may(api, { user, thing, verb, namespace: home });
          if (allowed !== wanted.has(verb)) wrong.push(`${role}: ${verb} ${thing}: ${allowed}`);
          if (home === "default" || !allowed) continue;
          for (const namespace of ["default", ""]) {
            const elsewhere = await may(api, { user, thing, verb, namespace });
            if (elsewhere) wrong.push(`${role}: ${verb} ${thing} in "${namespace}"`);
          }
        }
      }
    }
    assert.deepEqual(wrong, []);
  }));

/** Cluster-wide permissions that lead to full access, and all default roles that have them. */
const CROWN_RIGHTS: readonly (readonly [verb: string, thing: string, holders: string])[] = [
  ["*", "*.*", "cluster-admin"],
  ["get", "/*", "cluster-admin"],
  ["get", "/logs/", "cluster-admin"],
  ["impersonate", "users", "cluster-admin"],
  ["impersonate", "groups", "cluster-admin"],
  ["impersonate", "serviceaccounts", "admin cluster-admin edit system:aggregate-to-edit"],
  ["bind", "clusterroles.rbac.authorization.k8s.io", "cluster-admin"],
  ["bind", "roles.rbac.authorization.k8s.io", "cluster-admin"],
  [
    "escalate",
    "clusterroles.rbac.authorization.k8s.io",
    "cluster-admin system:controller:clusterrole-aggregation-controller",
  ],
  ["escalate", "roles.rbac.authorization.k8s.io", "cluster-admin"],
  ["create", "clusterrolebindings.rbac.authorization.k8s.io", "cluster-admin"],
  [
    "create",
    "rolebindings.rbac.authorization.k8s.io",
    "admin cluster-admin system:aggregate-to-admin",
  ],
  ["create", "nodes/proxy", "cluster-admin system:kubelet-api-admin"],
  ["create", "pods/exec", "admin cluster-admin edit system:aggregate-to-edit"],
  [
    "get",
    "secrets",
    "admin cluster-admin edit system:aggregate-to-edit system:controller:generic-garbage-collector" +
    " system:controller:namespace-controller system:kube-controller-manager system:node",
  ],
  [
    "create",
    "serviceaccounts/token",
    "admin cluster-admin edit system:aggregate-to-edit system:kube-controller-manager system:node",
  ],
  [
    "update",
    "certificatesigningrequests.certificates.k8s.io/approval",
    "cluster-admin system:controller:certificate-controller " +
    "system:controller:generic-garbage-collector",
  ],
  ["sign", "signers.certificates.k8s.io", "cluster-admin"],
  ["attest", "signers.certificates.k8s.io", "cluster-admin"],
  ["approve", "signers.certificates.k8s.io", "cluster-admin"],
  ["create", "apiservices.apiregistration.k8s.io", "cluster-admin"],
  ["create", "mutatingwebhookconfigurations.admissionregistration.k8s.io", "cluster-admin"],
  ["create", "customresourcedefinitions.apiextensions.k8s.io", "cluster-admin"],
  ["create", "namespaces", "cluster-admin"],
  [
    "delete",
    "nodes",
    "cluster-admin system:controller:generic-garbage-collector" +
    " system:controller:namespace-controller system:controller:node-controller",
  ],
];

Deno.test("default roles: only the listed ones have permissions that lead to full access", () =>
  withApi(async (api) => {
    await bindHolders(api, NAMES);
    for (const [verb, thing, holders] of CROWN_RIGHTS) {
      const found: string[] = [];
      for (const role of NAMES) {
        const user = holderOf(role);
        if (await may(api, { user, thing, verb, namespace: "" })) found.push(role);
      }
      assert.deepEqual(found.sort(), holders.split(" ").sort(), `${verb} ${thing}`);
    }
  }));

/** Subjects of the default bindings, as `user|groups`, and permissions that they get. */
const REACHED: readonly (readonly [who: string, namespace: string, allowed: string])[] = [
  ["root|system:masters", "", "delete nodes, get /logs/kern"],
  [
    "ann|system:authenticated",
    "",
    "create selfsubjectreviews.authentication.k8s.io, get /api, get /version",
  ],
  ["system:anonymous|system:unauthenticated", "", "get /version, get /healthz"],
  ["prober|system:monitoring", "", "get /metrics, get nodes/metrics"],
  ["system:kube-controller-manager|", "", "list widgets.example.com, update secrets"],
  ["system:kube-controller-manager|", "kube-system", "get leases.coordination.k8s.io"],
  ["system:kube-scheduler|", "", "create pods/binding, patch persistentvolumes"],
  [
    "system:kube-scheduler|",
    "kube-system",
    "get configmaps=extension-apiserver-authentication, update leases.coordination.k8s.io",
  ],
  ["system:kube-proxy|", "", "watch endpointslices.discovery.k8s.io"],
  ["system:serviceaccount:kube-system:kube-dns|", "", "list services"],
  [
    "system:serviceaccount:x:y|system:serviceaccounts",
    "",
    "get /openid/v1/jwks, watch clustertrustbundles.certificates.k8s.io",
  ],
  ["system:serviceaccount:kube-system:bootstrap-signer|", "kube-system", "list secrets"],
  [
    "system:serviceaccount:kube-system:bootstrap-signer|",
    "kube-public",
    "update configmaps=cluster-info",
  ],
  ["system:serviceaccount:kube-system:token-cleaner|", "kube-system", "delete secrets"],
  ["system:serviceaccount:kube-system:cloud-provider|", "kube-system", "create configmaps"],
  [
    "system:serviceaccount:kube-system:kube-scheduler|",
    "kube-system",
    "update leases.coordination.k8s.io",
  ],
  [
    "system:serviceaccount:kube-system:leader-election-controller|",
    "kube-system",
    "create leases.coordination.k8s.io",
  ],
];

Deno.test("default bindings: reach the intended subjects, and none with a similar name", () =>
  withApi(async (api) => {
    const controllers = NAMES.filter((name) => name.startsWith("system:controller:"))
      .map((role) => {
        const [thing, verbs] = [...TABLE.find((one) => one.role === role)!.verbs]
          .find(([, set]) => set.size > 0)!;
        const user = `system:serviceaccount:kube-system:${
          role.slice("system:controller:".length)
        }|`;
        return [user, "", `${[...verbs][0]} ${thing}`] as const;
      });
    assert.equal(controllers.length, 42);
    for (const [subject, namespace, questions] of [...REACHED, ...controllers]) {
      const [user, group] = subject.split("|");
      const groups = group === "" ? [] : [group];
      for (const question of questions.split(", ")) {
        const [verb, thing] = question.split(" ");
        const access = { thing, verb, namespace };
        assert.ok(await may(api, { ...access, user, groups }), `${subject} ${question}`);
        const likely = { user: `${user}x`, groups: groups.map((name) => `${name}x`) };
        assert.ok(!await may(api, { ...access, ...likely }), `${user}x ${question}`);
        const stolen = user.replace("kube-system:", "default:");
        if (stolen === user) continue;
        assert.ok(!await may(api, { ...access, user: stolen, groups }), `${stolen} ${question}`);
      }
    }
    const nobody = { user: "system:node:n1", groups: [], namespace: "" };
    assert.ok(!await may(api, { ...nobody, thing: "pods", verb: "list" }));
  }));
