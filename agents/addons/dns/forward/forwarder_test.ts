/** Tests of forwarding: the selection of servers, and the cache. */
import assert from "node:assert/strict";
import { settle } from "../../../../tests/fakes/timer.ts";
import { sleep } from "../../../machine/clock.ts";
import { ManualClock } from "../../../machine/manual_clock.ts";
import {
  decodeQuery,
  encodeAnswer,
  encodeQuestionSection,
  encodeRefusal,
  type Query,
  RCODE,
  type ResourceRecord,
  TYPE,
} from "../wire/message.ts";
import { type Exchange, Forwarder } from "./forwarder.ts";
import { nameServers } from "./resolv_conf.ts";

const QUERY: Query = {
  id: 1,
  name: "a.example",
  type: TYPE.A,
  class: 1,
  isRecursionDesired: true,
  isCheckingDisabled: false,
  questionBytes: encodeQuestionSection("a.example", TYPE.A)!,
  edns: null,
};

/** Sets the time for which a missing name can be cached. */
const ZONE: ResourceRecord = {
  name: "example",
  type: TYPE.SOA,
  ttlSeconds: 600,
  data: { kind: "soa", server: "ns.example", mailbox: "a.example", numbers: [1, 1, 1, 1, 600] },
};

type Behaviour = "answers" | "silent" | "fails" | "truncates" | "missing" | "old" | "deaf";

/** Servers by address, each with its behaviour; `asked` lists the queries. */
function servers(behaviours: Record<string, Behaviour>) {
  const asked: string[] = [];
  const exchange: Exchange = ({ address }, bytes, { transport }) => {
    asked.push(`${transport} ${address}`);
    const behaviour = behaviours[address];
    const read = decodeQuery(bytes);
    if (behaviour === "silent" || read.kind !== "query") return Promise.reject(new Error("late"));
    if (behaviour === "deaf" && read.query.edns !== null) return Promise.reject(new Error("late"));
    // Without the question, as servers of before EDNS do that can't read it.
    if (behaviour === "old" && read.query.edns !== null) {
      return Promise.resolve(encodeRefusal(read.query.id, RCODE.FORMERR));
    }
    const data = { kind: "bytes", bytes: Uint8Array.of(192, 0, 2, 1) } as const;
    const record = { name: "a.example", type: TYPE.A, ttlSeconds: 60, data };
    const isCut = behaviour === "truncates" && transport === "udp";
    const rcodes = { fails: RCODE.SERVFAIL, missing: RCODE.NXDOMAIN } as Record<string, number>;
    const rcode = rcodes[behaviour] ?? RCODE.NOERROR;
    const answers = rcode === RCODE.NOERROR ? [record] : [];
    const authority = behaviour === "missing" ? [ZONE] : [];
    const answer = { rcode, isAuthoritative: false, answers, authority, additional: [] };
    return Promise.resolve(encodeAnswer(read.query, answer, isCut ? 40 : 512));
  };
  const options = {
    servers: Object.keys(behaviours).map((address) => ({ address, port: 53 })),
    isTcpOnly: false,
    order: "sequential",
  } as const;
  return { asked, behaviours, exchange, options };
}

Deno.test("after a timeout or an error the next server is queried, and the failed one is tried last for a while", async () => {
  for (const first of ["silent", "fails"] as const) {
    const { asked, exchange, options } = servers({ "192.0.2.1": first, "192.0.2.2": "answers" });
    const forwarder = new Forwarder(exchange, new ManualClock());
    assert.equal((await forwarder.ask(QUERY, options))?.reply.rcode, RCODE.NOERROR);
    forwarder.clear();
    await forwarder.ask(QUERY, options);
    const again = first === "silent" ? [] : ["udp 192.0.2.1"];
    assert.deepEqual(asked, ["udp 192.0.2.1", "udp 192.0.2.2", ...again, "udp 192.0.2.2"]);
  }
});

Deno.test("a response is cached for its TTL, and served as stale while no server responds", async () => {
  const clock = new ManualClock();
  const { asked, behaviours, exchange, options } = servers({ "192.0.2.1": "answers" });
  const forwarder = new Forwarder(exchange, clock);
  await Promise.all([forwarder.ask(QUERY, options), forwarder.ask(QUERY, options)]);
  await clock.advance(59_000);
  assert.equal((await forwarder.ask(QUERY, options))?.ageSeconds, 59);
  assert.equal(asked.length, 1);
  behaviours["192.0.2.1"] = "silent";
  await clock.advance(2_000);
  assert.equal((await forwarder.ask(QUERY, options))?.isStale, true);
  await clock.advance(3_600_000);
  assert.equal(await forwarder.ask(QUERY, options), null);
});

Deno.test("a missing name is cached for 30 seconds, even if its zone allows more", async () => {
  const clock = new ManualClock();
  const { behaviours, exchange, options } = servers({ "192.0.2.1": "missing" });
  const forwarder = new Forwarder(exchange, clock);
  const rcodeAfter = async (millis: number) => {
    await clock.advance(millis);
    return (await forwarder.ask(QUERY, options))?.reply.rcode;
  };
  assert.equal(await rcodeAfter(0), RCODE.NXDOMAIN);
  behaviours["192.0.2.1"] = "answers";
  assert.deepEqual(
    [await rcodeAfter(29_000), await rcodeAfter(1_000)],
    [RCODE.NXDOMAIN, RCODE.NOERROR],
  );
});

Deno.test("at most 1,000 upstream queries are pending, and others fail until those have ended", async () => {
  const { exchange, options } = servers({ "192.0.2.1": "answers" });
  const storm = Promise.withResolvers<void>();
  let asked = 0;
  const slow: Exchange = async (...args) => {
    asked++;
    await storm.promise;
    return await exchange(...args);
  };
  const forwarder = new Forwarder(slow, new ManualClock());
  const ask = (name: string) =>
    forwarder.ask({ ...QUERY, name, questionBytes: encodeQuestionSection(name, TYPE.A)! }, options);
  const first = Array.from({ length: 1_000 }, (_, at) => ask(`n${at}.example`));
  const late = await Promise.all(Array.from({ length: 2_000 }, (_, at) => ask(`m${at}.example`)));
  assert.ok(late.every((reply) => reply === null));
  assert.equal(asked, 1_000);
  storm.resolve();
  await Promise.all(first);
  assert.equal((await forwarder.ask(QUERY, options))?.reply.rcode, RCODE.NOERROR);
});

Deno.test("a truncated response is repeated over TCP", async () => {
  const { asked, exchange, options } = servers({ "192.0.2.1": "truncates" });
  const kept = await new Forwarder(exchange, new ManualClock()).ask(QUERY, options);
  assert.equal(kept?.reply.isTruncated, false);
  assert.deepEqual(asked, ["udp 192.0.2.1", "tcp 192.0.2.1"]);
});

Deno.test("a server without EDNS gets the query again without it, and later queries immediately", async () => {
  for (const behaviour of ["old", "deaf"] as const) {
    const clock = new ManualClock();
    const { asked, exchange, options } = servers({ "192.0.2.1": behaviour });
    const forwarder = new Forwarder(exchange, clock);
    const counts = [];
    for (const pauseMillis of [0, 60_000, 600_000, 600_000]) {
      forwarder.clear();
      await clock.advance(pauseMillis);
      assert.equal((await forwarder.ask(QUERY, options))?.reply.rcode, RCODE.NOERROR);
      counts.push(asked.splice(0).length);
    }
    assert.deepEqual(counts, [2, 1, 2, 2], behaviour);
  }
});

Deno.test("the name servers of a resolv.conf are used, except this server itself", () => {
  const text = "# nameserver 192.0.2.9\r\nsearch example\nnameserver 192.0.2.1\n" +
    " nameserver\tfe80::1%eth0\nnameserver 10.0.0.1\nnameserver nonsense\n";
  const own = { address: "10.0.0.1", port: 53 };
  assert.deepEqual(nameServers(text, own).map(({ address }) => address), [
    "192.0.2.1",
    "fe80::1%eth0",
  ]);
});

Deno.test("every spelling of a name server gives the address that responds", () => {
  const responders = {
    "2001:db8:0:0:0:0:0:a53": "2001:db8::a53",
    "2001:0DB8::0A53": "2001:db8::a53",
    "FE80::0001%Eth0": "fe80::1%Eth0",
    "::ffff:192.0.2.1": "192.0.2.1",
    "0.0.0.0": "127.0.0.1",
  };
  for (const [written, address] of Object.entries(responders)) {
    assert.deepEqual(nameServers(`nameserver ${written}`), [{ address, port: 53 }]);
  }
});

Deno.test("a resolv.conf without servers selects this machine, unless that is this server", () => {
  const local = { address: "127.0.0.1", port: 53 };
  for (const text of ["", "search example\n# nameserver 192.0.2.1\n", "nameserver nonsense"]) {
    assert.deepEqual(nameServers(text, { address: "169.254.20.53", port: 53 }), [local]);
  }
  for (const address of ["127.0.0.1", "0.0.0.0", "::"]) {
    assert.deepEqual(nameServers("", { address, port: 53 }), []);
    assert.deepEqual(nameServers("", { address, port: 5353 }), [local]);
  }
  assert.deepEqual(nameServers("nameserver 10.0.0.1", { address: "10.0.0.1", port: 53 }), []);
});

/** As `servers`, but a server that does not respond takes the whole timeout. */
function timedServers(behaviours: Record<string, Behaviour>) {
  const clock = new ManualClock();
  const { exchange, ...rest } = servers(behaviours);
  const forwarder = new Forwarder(
    (server, bytes, options) =>
      exchange(server, bytes, options).catch(async (error) => {
        await sleep(clock, options.timeoutMillis);
        throw error;
      }),
    clock,
  );
  /** Lets the response expire afterwards. */
  const lookUp = async () => {
    const startMillis = clock.nowMillis();
    const result = forwarder.ask(QUERY, rest.options)
      .then((kept) => `${clock.nowMillis() - startMillis} ms${kept!.isStale ? ", stale" : ""}`);
    for (const millis of [0, 2_000, 2_000, 60_000]) {
      await settle(1).then(() => clock.advance(millis));
    }
    return await result;
  };
  return { ...rest, lookUp };
}

Deno.test("a dead server delays one query, and is used again once a check gets a response", async () => {
  const { asked, behaviours, lookUp } = timedServers({ a: "silent", b: "answers" });
  assert.deepEqual([await lookUp(), await lookUp(), await lookUp()], ["2000 ms", "0 ms", "0 ms"]);
  behaviours.a = "answers";
  await lookUp();
  asked.length = 0;
  await lookUp();
  assert.deepEqual(asked, ["udp a"]);
});

Deno.test("while all servers are dead, an expired response is served immediately", async () => {
  const { behaviours, lookUp } = timedServers({ a: "answers", b: "silent" });
  await lookUp();
  behaviours.a = "silent";
  assert.deepEqual([await lookUp(), await lookUp()], ["4000 ms, stale", "0 ms, stale"]);
  behaviours.b = "answers";
  assert.deepEqual([await lookUp(), await lookUp()], ["0 ms, stale", "0 ms"]);
});
