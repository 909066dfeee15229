/** Tests of cluster IPs from the configured range, and from ranges added while the cluster runs. */
import assert from "node:assert/strict";
import { withApi } from "../../../tests/fakes/api_server.ts";
import { untilPasses } from "../../../tests/until.ts";

const CIDRS = "/apis/networking.k8s.io/v1/servicecidrs";

Deno.test("ServiceCIDR: an added range is used from its Ready condition until its deletion", () =>
  withApi(async (api) => {
    const configured = await api.ask("GET", `${CIDRS}/kubernetes`);
    assert.deepEqual(configured.json.spec.cidrs, ["10.96.0.0/16"]);
    let count = 0;
    const make = (clusterIP: string) =>
      api.ask("POST", "/api/v1/namespaces/default/services", {
        metadata: { name: `s${++count}` },
        spec: { clusterIP, ports: [{ port: 80 }] },
      });
    /** Retries, because the server watches the ranges asynchronously. */
    const untilStatus = (status: number) => {
      let tries = 0;
      return untilPasses(async () => {
        const response = await make(`10.20.${tries >> 7}.${tries++ % 128 + 1}`);
        assert.equal(response.status, status, response.text);
        return response.text;
      }, 5);
    };
    const range = { metadata: { name: "more", finalizers: ["example.com/hold"] } };
    await api.ask("POST", CIDRS, { ...range, spec: { cidrs: ["10.20.0.0/16"] } });
    assert.match((await make("10.20.0.1")).text, /range of valid IPs is 10\.96\.0\.0\/16\b/);
    const { json } = await api.ask("GET", `${CIDRS}/more`);
    const lastTransitionTime = "2026-01-02T03:04:05Z";
    const ready = { type: "Ready", status: "True", reason: "", message: "", lastTransitionTime };
    const status = { conditions: [ready] };
    const written = await api.ask("PUT", `${CIDRS}/more/status`, { ...json, status });
    assert.equal(written.status, 200, written.text);
    await untilStatus(201);
    await api.ask("DELETE", `${CIDRS}/more`);
    await untilStatus(422);
  }));

Deno.test("service: has a cluster IP of each requested and configured IP family", () =>
  withApi(async (api) => {
    const path = "/api/v1/namespaces/default/services";
    const ports = [{ port: 80 }];
    const make = async (name: string, spec: object) => {
      const { json, text } = await api.ask("POST", path, {
        metadata: { name },
        spec: { ports, ...spec },
      });
      assert.equal(json.kind, "Service", text);
      return json;
    };
    const familiesOf = ({ spec }: { spec: { clusterIP: string; clusterIPs: string[] } }) => {
      assert.equal(spec.clusterIP, spec.clusterIPs[0]);
      return spec.clusterIPs.map((ip) => ip.startsWith("fd00:96::") ? 6 : 4);
    };
    const both = { ipFamilyPolicy: "RequireDualStack" };
    assert.deepEqual(familiesOf(await make("usual", {})), [4]);
    assert.deepEqual(familiesOf(await make("six", { ipFamilies: ["IPv6"] })), [6]);
    assert.deepEqual(familiesOf(await make("both", both)), [4, 6]);
    const turned = { ...both, ipFamilies: ["IPv6", "IPv4"] };
    assert.deepEqual(familiesOf(await make("turned", turned)), [6, 4]);
    const clusterIPs = ["10.96.0.7", "fd00:96::7"];
    const chosen = await make("chosen", { ...both, clusterIP: clusterIPs[0], clusterIPs });
    assert.deepEqual(chosen.spec.clusterIPs, clusterIPs);
    for (
      const [clusterIP, problem] of [["fd00:96::7", /allocated/], ["fd00:97::7", /valid range/]]
    ) {
      const spec = { ports, clusterIP };
      const refused = await api.ask("POST", path, { metadata: { name: "late" }, spec });
      assert.match(refused.text, problem as RegExp);
    }
    const later = await make("later", {});
    const grown = { ...later, spec: { ...later.spec, ...both } };
    const { json } = await api.ask("PUT", `${path}/later`, grown);
    assert.deepEqual(familiesOf(json), [4, 6]);
    const single = { ...json, spec: { ...json.spec, ipFamilyPolicy: "SingleStack" } };
    assert.deepEqual(familiesOf((await api.ask("PUT", `${path}/later`, single)).json), [4]);
  }, { serviceCidr: "10.96.0.0/16,fd00:96::/112" }));

Deno.test("service: dry runs and rejected requests allocate no cluster IP and no node port", () =>
  withApi(async (api) => {
    const path = "/api/v1/namespaces/default/services";
    const spec = { type: "NodePort", clusterIP: "10.96.77.7" };
    const make = (name: string, query = "", more = {}) =>
      api.ask("POST", path + query, {
        metadata: { name },
        spec: { ...spec, ports: [{ port: 80, nodePort: 30777, ...more }] },
      });
    assert.equal((await make("dry", "?dryRun=All")).status, 201);
    assert.equal((await make("wrong", "", { protocol: "X" })).status, 422);
    assert.equal((await make("real")).status, 201);
    assert.match((await make("late")).text, /provided IP is already allocated/);
    const { json: { spec: given } } = await api.ask("POST", `${path}?dryRun=All`, {
      metadata: { name: "free" },
      spec: { type: "NodePort", ports: [{ port: 80 }] },
    });
    assert.deepEqual(given.clusterIPs, [given.clusterIP]);
    assert(given.ports[0].nodePort >= 30000);
  }));

Deno.test("service: TCP and UDP of a port share its node port; a load balancer can decline them", () =>
  withApi(async (api) => {
    const ports = [{ name: "tcp", port: 53 }, { name: "udp", port: 53, protocol: "UDP" }];
    const nodePortsOf = async (name: string, spec: object) => {
      const body = { metadata: { name }, spec: { ports, type: "LoadBalancer", ...spec } };
      const { json } = await api.ask("POST", "/api/v1/namespaces/default/services", body);
      return json.spec.ports.map(({ nodePort }: { nodePort?: number }) => nodePort);
    };
    const [tcp, udp] = await nodePortsOf("both", {});
    assert.ok(tcp >= 30000);
    assert.equal(udp, tcp);
    const none = await nodePortsOf("none", { allocateLoadBalancerNodePorts: false });
    assert.deepEqual(none, [undefined, undefined]);
  }));
