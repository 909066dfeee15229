/**
 * Tests of the ConfigMap `coredns-custom`: which settings are applied, and which are rejected by
 * name.
 */
import assert from "node:assert/strict";
import { TYPE } from "../wire/message.ts";
import { planCustom } from "./plan_custom.ts";
import { findHosts, planForward, serverOf } from "./plan_route.ts";

const MACHINE = [{ address: "192.0.2.53", port: 53 }];

Deno.test("a server block serves the names of its zone, and the longest zone has priority", () => {
  const config = planCustom({
    "corp.server":
      "# names of the company\r\ncorp.example:53, corp.test {\r\n  errors\r\n  cache 30\r\n" +
      "  forward . 10.1.0.2 [fd00::2]:5353 {\r\n    policy sequential\r\n    except old.corp.example\r\n  }\r\n}\r\n",
    "lab.server": "Lab.Corp.Example {\n  forward . /etc/resolv.conf\n}",
  });
  assert.deepEqual(config.problems, []);
  const addressesOf = (name: string) => {
    const block = serverOf(name, config);
    return block && planForward(name, block, MACHINE)?.servers.map(({ address }) => address);
  };
  assert.deepEqual(addressesOf("a.corp.example"), ["10.1.0.2", "fd00::2"]);
  assert.deepEqual(addressesOf("corp.test"), ["10.1.0.2", "fd00::2"]);
  assert.deepEqual(addressesOf("x.lab.corp.example"), ["192.0.2.53"]);
  assert.equal(addressesOf("old.corp.example"), undefined);
  assert.equal(addressesOf("mycorp.example"), null);
});

Deno.test("hosts are found by name and by address", () => {
  const hosts = "hosts {\n 10.1.0.9 Registry.example r.example # ours\n ttl 60\n fallthrough\n}";
  const { main, problems } = planCustom({ "names.override": hosts });
  assert.deepEqual(problems, []);
  const ask = (name: string, type: number) => findHosts({ name, type, class: 1 }, main);
  const [record] = ask("registry.example", TYPE.A) as readonly { ttlSeconds: number }[];
  assert.equal(record.ttlSeconds, 60);
  assert.deepEqual(ask("registry.example", TYPE.AAAA), []);
  assert.equal((ask("9.0.1.10.in-addr.arpa", TYPE.PTR) as readonly unknown[]).length, 2);
  assert.equal(ask("other.example", TYPE.A), null);
});

Deno.test("unsupported settings are rejected with name and line, and the rest is applied", () => {
  const table: Record<string, [text: string, problem: RegExp]> = {
    "a.server": [
      "x.example {\n  template IN A\n}",
      /^a\.server: line 2: plugin template is not su/,
    ],
    "b.server": ["x.example {\n  forward . tls://9.9.9.9\n}", /"tls:\/\/9\.9\.9\.9" is not the IP/],
    "c.server": ["x.example {", /line 1: "\{" is not closed/],
    "d.server": ["forward . 1.2.3.4", /line 1: forward must be inside a block/],
    "e.server": [". {\n forward . 1.2.3.4\n}", /the zone "\." is served already/],
    "f.server": ["x.example:5353 {\n}", /only port 53 is served/],
    "g.override": ["hosts {\n 10.0.0.1 a\n}", /hosts needs fallthrough/],
    "h.override": ["hosts /etc/hosts {\n fallthrough\n}", /files are not read/],
    "i.override": ["forward .", /forward needs a zone and servers/],
    "j.txt": ["", /a key must end in \.server or \.override/],
    "k.override": ["}", /"\}" without "\{"/],
  };
  const data = Object.fromEntries(Object.entries(table).map(([key, [text]]) => [key, text]));
  const { main, problems } = planCustom({ ...data, "z.override": "forward . 10.0.0.1" });
  assert.equal(problems.length, Object.keys(table).length);
  Object.values(table).forEach(([, problem], at) => assert.match(problems[at], problem));
  assert.equal(main.forwards.length, 1);
});
