/** Tests of etcd's JSON gateway, locks, elections and health, on etcd and on Balsa's store. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { denoDeps } from "../../../store/mod.ts";
import { GrpcChannel } from "../../../store/base/grpc/client.ts";
import {
  type MemberProcess,
  type ServerKind,
  startAlone,
  withDirectory,
} from "../../system/store/member_process.ts";
import { systemTest } from "../../system/tools.ts";
import { DEADLINE_MILLIS } from "../../until.ts";

type Json = Record<string, unknown>;

const SERVERS: readonly ServerKind[] = ["balsa", "etcd-3.5"];

/** Path below /v3/, request, HTTP status, response without its header. */
type Case = readonly [path: string, body: string | Json, status: number, response: Json];

const KEY = { key: btoa("a") };
const KV = { ...KEY, create_revision: "2", mod_revision: "2", version: "1", value: btoa("1") };
const MEMBER = { ID: "…", name: "default", peerURLs: ["…"], clientURLs: ["…"] };

const CASES: readonly Case[] = [
  ["kv/put", { ...KEY, value: btoa("1") }, 200, {}],
  ["kv/range", KEY, 200, { kvs: [KV], count: "1" }],
  ["kv/range", { key: "AA==", rangeEnd: "AA==", countOnly: true }, 200, { count: "1" }],
  ["kv/range", "", 400, { code: 3, message: "etcdserver: key is not provided" }],
  ["kv/put", { ...KEY, value: btoa("2"), prev_kv: true }, 200, { prev_kv: KV }],
  [
    "kv/txn",
    {
      compare: [{ ...KEY, target: "VERSION", result: "GREATER", version: 1 }],
      success: [{ request_delete_range: KEY }],
      failure: [{ request_range: KEY }],
    },
    200,
    { succeeded: true, responses: [{ response_delete_range: { deleted: "1" } }] },
  ],
  ["kv/compaction", { revision: 3 }, 200, {}],
  ["kv/range", { ...KEY, revision: "2" }, 400, {
    code: 11,
    message: "etcdserver: mvcc: required revision has been compacted",
  }],
  ["lease/grant", { TTL: "60", ID: 7587862094307123456n }, 200, {
    ID: "7587862094307123456",
    TTL: "60",
  }],
  ["lease/leases", {}, 200, { leases: [{ ID: "7587862094307123456" }] }],
  ["lease/keepalive", { ID: "7587862094307123456" }, 200, {
    result: { ID: "7587862094307123456", TTL: "60" },
  }],
  ["kv/lease/revoke", { ID: "7587862094307123456" }, 200, {}],
  ["lease/revoke", { ID: 7 }, 404, { code: 5, message: "etcdserver: requested lease not found" }],
  ["lease/timetolive", { ID: 7 }, 200, { ID: "7", TTL: "-1" }],
  ["cluster/member/list", {}, 200, { members: [MEMBER] }],
  ["cluster/member/remove", { ID: 7 }, 404, { code: 5, message: "etcdserver: member not found" }],
  ["maintenance/alarm", {}, 200, {}],
  ["maintenance/defragment", {}, 200, {}],
  ["auth/authenticate", { name: "root", password: "x" }, 400, {
    code: 9,
    message: "etcdserver: authentication is not enabled",
  }],
  ["auth/role/add", { name: "r" }, 200, {}],
  ["auth/role/grant", { name: "r", perm: { permType: "READWRITE", ...KEY } }, 200, {}],
  ["auth/role/get", { role: "r" }, 200, { perm: [{ permType: "READWRITE", ...KEY }] }],
  ["auth/user/add", { name: "root", password: "secret" }, 200, {}],
  ["auth/user/grant", { user: "root", role: "root" }, 200, {}],
  ["auth/user/get", { name: "root" }, 200, { roles: ["root"] }],
  ["election/leader", { name: btoa("e") }, 500, { code: 2, message: "election: no leader" }],
  ["nothing", {}, 404, { code: 5, message: "Not Found" }],
];

for (const kind of SERVERS) {
  systemTest(
    `the JSON gateway of ${kind}`,
    kind === "balsa" ? [] : [kind],
    (test) =>
      withDirectory(async (directory) => {
        const member = await startAlone(kind, join(directory, "data"));
        try {
          await test.step("each response has its status and fields", () => checkCases(member));
          await test.step("a watch continues after its request", () => checkWatch(member));
          await test.step("a lock waits for its turn", () => checkLock(member));
          await test.step("an election's observer receives each leader", () =>
            checkElection(member));
          await test.step("browsers pass CORS, and users authenticate with a token", () =>
            checkAccess(member));
          await test.step("gRPC health", () => checkHealth(member));
        } finally {
          await member.stop();
        }
      }),
  );
}

function post(
  member: MemberProcess,
  path: string,
  body: string | Json,
  headers: Record<string, string> = {},
): Promise<Response> {
  const text = typeof body === "string"
    ? body
    // As numbers, which JavaScript itself would not write.
    : JSON.stringify(body, (_, value) => typeof value === "bigint" ? `#${value}#` : value)
      .replace(/"#(\d+)#"/g, "$1");
  const signal = AbortSignal.timeout(DEADLINE_MILLIS);
  return fetch(`${member.url}/v3/${path}`, { method: "POST", body: text, headers, signal });
}

/** Without headers and member-specific fields. */
function plain(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== "object" || value === null) return value;
  const fields = Object.entries(value)
    .filter(([name]) => name !== "header" && name !== "error")
    .map(([name, field]) => {
      if (/URLs$/.test(name)) return [name, ["…"]];
      return [name, name === "ID" && String(field).length > 19 ? "…" : plain(field)];
    });
  return Object.fromEntries(fields);
}

async function checkCases(member: MemberProcess): Promise<void> {
  for (const [path, body, status, answer] of CASES) {
    const response = await post(member, path, body);
    const got = plain(await response.json()) as Json;
    if (path === "cluster/member/list") (got.members as Json[])[0].ID = "…";
    assert.deepEqual([response.status, got], [status, answer], path);
    assert.equal(response.headers.get("content-type"), "application/json");
  }
}

/** Lines of a stream as they arrive. */
async function* linesOf(response: Response): AsyncGenerator<Json> {
  let text = "";
  for await (const chunk of response.body!.pipeThrough(new TextDecoderStream())) {
    const lines = (text + chunk).split("\n");
    text = lines.pop()!;
    for (const line of lines) yield plain(JSON.parse(line)) as Json;
  }
}

async function checkWatch(member: MemberProcess): Promise<void> {
  const lines = linesOf(await post(member, "watch", { create_request: { key: btoa("w") } }));
  assert.deepEqual((await lines.next()).value, { result: { created: true } });
  await post(member, "kv/put", { key: btoa("w"), value: btoa("new") }).then((r) => r.text());
  const { value: { result } } = await lines.next();
  assert.deepEqual(result.events.map((event: Json) => (event.kv as Json).value), [btoa("new")]);
  await lines.return(undefined);
}

async function checkLock(member: MemberProcess): Promise<void> {
  const name = btoa("door");
  const ask = async (path: string, body: Json) => await (await post(member, path, body)).json();
  const { ID: lease } = await ask("lease/grant", { TTL: 60 });
  const first = await ask("lock/lock", { name, lease });
  assert.equal(atob(first.key), `door/${BigInt(lease).toString(16)}`);
  assert.equal((await ask("lock/lock", { name, lease })).key, first.key, "the lease holds it");
  const order: string[] = [];
  const second = ask("lock/lock", { name }).then((response) => {
    order.push("locked");
    return response;
  });
  // A client that cancels leaves no entry in the queue.
  const impatient = await post(member, "lock/lock", { name }, { "grpc-timeout": "300m" });
  assert.equal(impatient.status, 504);
  await impatient.text();
  order.push("unlock");
  await ask("lock/unlock", { key: first.key });
  const { key } = await second;
  assert.deepEqual(order, ["unlock", "locked"]);
  const range = { key: btoa("door/"), range_end: btoa("door0"), keys_only: true };
  assert.deepEqual((await ask("kv/range", range)).kvs.map((kv: Json) => kv.key), [key]);
}

async function checkElection(member: MemberProcess): Promise<void> {
  const name = btoa("chair");
  const ask = async (path: string, body: Json) => await (await post(member, path, body)).json();
  const { leader } = await ask("election/campaign", { name, value: btoa("anna") });
  const observed = linesOf(await post(member, "election/observe", { name }));
  const next = async () => atob((await observed.next()).value.result.kv.value);
  assert.equal(await next(), "anna");
  await ask("election/proclaim", { leader, value: btoa("anna again") });
  assert.equal(await next(), "anna again");
  const second = ask("election/campaign", { name, value: btoa("bert") });
  await ask("election/resign", { leader });
  assert.notEqual((await second).leader.key, leader.key);
  assert.equal(await next(), "bert");
  await observed.return(undefined);
  const late = await ask("election/proclaim", { leader, value: btoa("anna") });
  assert.equal(late.message, "election: not leader");
  assert.equal(atob((await ask("election/leader", { name })).kv.value), "bert");
}

async function checkAccess(member: MemberProcess): Promise<void> {
  const preflight = await fetch(`${member.url}/v3/kv/put`, { method: "OPTIONS" });
  assert.equal(preflight.status, 200);
  assert.equal(preflight.headers.get("access-control-allow-origin"), "*");
  await preflight.text();
  await (await post(member, "auth/enable", {})).text();
  const refused = await post(member, "kv/range", KEY);
  assert.deepEqual(
    [refused.status, (await refused.json()).message],
    [400, "etcdserver: user name is empty"],
  );
  const login = await post(member, "auth/authenticate", { name: "root", password: "secret" });
  const { token } = await login.json();
  const allowed = await post(member, "kv/range", KEY, { authorization: token });
  assert.equal(allowed.status, 200);
  await allowed.text();
  await (await post(member, "auth/disable", {}, { authorization: token })).text();
}

async function checkHealth(member: MemberProcess): Promise<void> {
  const { timer } = denoDeps();
  const channel = await GrpcChannel.connect({
    address: member.url.replace("http://", ""),
    now: () => timer.now(),
    after: (delay, callback) => timer.after(delay, callback),
    connectTimeoutMillis: DEADLINE_MILLIS,
  });
  const check = (service: number[]) =>
    channel.unary("/grpc.health.v1.Health/Check", Uint8Array.from(service), {
      timeoutMillis: DEADLINE_MILLIS,
    });
  const whole = await check([]);
  assert.deepEqual(whole.kind === "message" && [...whole.message], [8, 1], "SERVING");
  const other = await check([10, 1, 120]);
  assert.deepEqual(other.kind === "status" && other.status, {
    code: 5,
    message: "unknown service",
  });
  channel.close();
}
