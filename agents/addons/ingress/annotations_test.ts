/** Tests of the supported annotations of ingress-nginx. */
import assert from "node:assert/strict";
import { request } from "node:http";
import {
  eventsOf,
  keepSecret,
  pathTo,
  route,
  serve,
  startBackend,
  until,
  withIngress,
  type World,
} from "../../../tests/fakes/ingress_world.ts";

interface TestResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: string;
}

function ask(
  { http }: World,
  host: string,
  path: string,
  { body, headers, method }: {
    readonly method?: string;
    readonly headers?: Record<string, string>;
    readonly body?: string;
  } = {},
): Promise<TestResponse> {
  const { hostname, port } = new URL(http);
  return new Promise((resolve, reject) => {
    const options = { hostname, port, path, method, headers: { host, ...headers }, agent: false };
    const sent = request(options, async (response) => {
      let body = "";
      for await (const chunk of response) body += chunk;
      resolve({ status: response.statusCode!, headers: response.headers, body });
    });
    sent.on("error", reject);
    sent.end(body);
  });
}

Deno.test("annotations rewrite paths, require logins and set session affinity", async () => {
  const backends = [await startBackend("one"), await startBackend("two")];
  await withIngress(async (world) => {
    const { client } = world;
    await serve(client, "web", backends.map(({ port }) => port));
    const hash = "$apr1$abcdefgh$aQ26yFH6V5G5PJBY/utXg/";
    const auth = `# users: two\r\n#old:${hash}\r\nann:${hash}:a comment\r\nann:{SHA}other`;
    await keepSecret(client, "users", { auth });
    const make = (name: string, annotations: Record<string, string>, path = "/") => {
      const paths = [pathTo("web", path, "ImplementationSpecific")];
      return route(client, name, {
        annotations,
        spec: { rules: [{ host: name, http: { paths } }] },
      });
    };
    const urlOf = async (host: string, path: string) =>
      JSON.parse((await ask(world, host, path)).body).url;

    await make("rewrite", { "rewrite-target": "/$2" }, "/app(/|$)(.*)");
    assert.equal(await urlOf("rewrite", "/app/a%20b/c?d=e"), "/a%20b/c?d=e");
    assert.equal(await urlOf("rewrite", "/app"), "/");
    assert.equal((await ask(world, "rewrite", "/apple")).status, 404);

    await make("auth", { "auth-type": "basic", "auth-secret": "users", "auth-realm": "Shop" });
    const refused = await ask(world, "auth", "/");
    assert.deepEqual(
      [refused.status, refused.headers["www-authenticate"]],
      [401, 'Basic realm="Shop"'],
    );
    const login = (pair: string) => ({ headers: { authorization: `Basic ${btoa(pair)}` } });
    const admitted = await ask(world, "auth", "/", login("ann:secret123"));
    assert.equal(admitted.status, 200);
    assert.equal(JSON.parse(admitted.body).headers.authorization, undefined);
    const upload = { method: "POST", body: "a", headers: { connection: "keep-alive" } };
    assert.equal((await ask(world, "auth", "/", upload)).headers.connection, "close");
    assert.equal((await ask(world, "auth", "/", login("ann:secret124"))).status, 401);
    assert.equal((await ask(world, "auth", "/", login("#old:secret123"))).status, 401);

    await make("ranges", { "whitelist-source-range": "10.0.0.0/8" });
    assert.equal((await ask(world, "ranges", "/")).status, 403);
    await make("size", { "proxy-body-size": "1k" });
    const post = (length: number, headers = {}) =>
      ask(world, "size", "/", { method: "POST", body: "x".repeat(length), headers });
    assert.equal((await post(1024)).status, 200);
    assert.equal((await post(1025)).status, 413);
    assert.equal((await post(70_000, { "transfer-encoding": "chunked" })).status, 413);

    await make("sticky", { affinity: "cookie", "session-cookie-name": "at" });
    const first = await ask(world, "sticky", "/");
    const [cookie] = String(first.headers["set-cookie"]).split(";");
    assert.match(cookie, /^at=[0-9a-f]{32}$/);
    for (let i = 0; i < 4; i++) {
      const again = await ask(world, "sticky", "/", { headers: { cookie } });
      assert.equal(again.headers["x-backend"], first.headers["x-backend"]);
      assert.equal(again.headers["set-cookie"], undefined);
    }

    await make("expiring", { affinity: "cookie", "session-cookie-expires": "3600" });
    const set = String((await ask(world, "expiring", "/")).headers["set-cookie"]);
    const expiresMillis = Date.parse(/; Expires=(\w{3}, .* GMT)$/.exec(set)?.[1] ?? "");
    assert.ok(Math.abs(expiresMillis - Date.now() - 3_600_000) < 60_000, set);

    await make("moved", { "permanent-redirect": "https://new.example$request_uri#$scheme:$host" });
    const moved = await ask(world, "moved", "/a%20b?c=d&e");
    assert.equal(moved.headers.location, "https://new.example/a%20b?c=d&e#http:moved");

    await make("closed", { "auth-url": "http://auth.example/check" });
    assert.equal((await ask(world, "closed", "/")).status, 503);
    await until(async () => (await eventsOf(client)).some((one) => one.includes("/auth-url: ")));
  });
  await Promise.all(backends.map((one) => one.close()));
});

Deno.test("a backend that exceeds its read timeout results in status 504", async () => {
  const backend = await startBackend("slow", () => {});
  await withIngress(async (world) => {
    await serve(world.client, "slow", [backend.port]);
    await route(world.client, "slow", {
      annotations: { "proxy-read-timeout": "1" },
      spec: { rules: [{ http: { paths: [pathTo("slow")] } }] },
    });
    assert.equal((await ask(world, "a", "/")).status, 504);
  });
  await backend.close();
});

Deno.test("enable-cors replaces the backend's own fields", async () => {
  const backend = await startBackend("web", (_, response) => {
    response.setHeader("access-control-allow-origin", "https://a.example").end();
  });
  await withIngress(async (world) => {
    await serve(world.client, "web", [backend.port]);
    await route(world.client, "web", {
      annotations: { "enable-cors": "true" },
      spec: { rules: [{ http: { paths: [pathTo("web")] } }] },
    });
    const { headers } = await ask(world, "a", "/", { headers: { origin: "https://a.example" } });
    assert.equal(headers["access-control-allow-origin"], "*");
  });
  await backend.close();
});

Deno.test("only a plain path of an ACME challenge reaches a backend without its login", async () => {
  const backend = await startBackend("one");
  await withIngress(async (world) => {
    const { client } = world;
    const acme = "/.well-known/acme-challenge";
    await serve(client, "web", [backend.port]);
    await keepSecret(client, "users", { auth: "ann:{SHA}other" });
    const paths = ["/", acme].map((path) => pathTo("web", path, "ImplementationSpecific"));
    await route(client, "shop", {
      annotations: { "auth-type": "basic", "auth-secret": "users" },
      spec: { rules: [{ host: "shop", http: { paths } }] },
    });
    // The backend gets the path as it was sent, and can read these as paths below /admin.
    const ambiguous = [
      `/admin/..${acme}/a`,
      `/admin/..%2f${acme.slice(1)}/a`,
      `${acme}/..;/..;/admin`,
      `${acme}/..%5c..%5cadmin`,
      `${acme}/%252e%252e/%252e%252e/admin`,
      `${acme}/a?q=admin`,
    ];
    const statuses: number[] = [];
    for (const path of ambiguous) statuses.push((await ask(world, "shop", path)).status);
    assert.deepEqual(statuses, ambiguous.map(() => 401));
    assert.equal((await ask(world, "shop", `${acme}/a-B_1`)).status, 200);
  }).finally(() => backend.close());
});
