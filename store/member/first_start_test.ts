/**
 * Tests of how the other members' responses decide whether a member without data can participate.
 */
import { deepEqual, match } from "node:assert/strict";
import type { Description } from "./description.ts";
import { type FirstStart, planFirstStart } from "./first_start.ts";

const OWN = 1n;
const others = [2n, 3n].map((id) => ({ id, peerUrls: [`http://m${id}:2380`] }));
const start: FirstStart = { id: OWN, clusterId: 7n, isJoining: false, others };

function responseOf(id: bigint, changes: Partial<Description> = {}): Description {
  const members = [OWN, 2n, 3n].map((one) => ({ id: one, peerUrls: [], isStarted: one !== OWN }));
  const state = { isEmpty: false, isLeading: false };
  return { clusterId: 7n, id, ...state, members, ...changes };
}

const leading = { isLeading: true };
const empty = { isEmpty: true };
const started = {
  members: [{ id: OWN, peerUrls: [], isStarted: true }],
};

const cases: [
  name: string,
  responses: Description[],
  expected: "begin" | "wait" | RegExp,
  changes?: Partial<FirstStart>,
][] = [
  ["nobody answers", [], "wait"],
  ["a majority is empty", [responseOf(2n, empty)], "begin"],
  ["all are empty", [responseOf(2n, empty), responseOf(3n, empty)], "begin"],
  ["the leader knows this member as new", [responseOf(2n, leading)], "begin"],
  ["a follower may not know what this member acknowledged", [responseOf(2n)], "wait"],
  ["all others know this member as new", [responseOf(2n), responseOf(3n)], "begin"],
  ["this member has taken part", [responseOf(2n, started)], /1 has already been bootstrapped/],
  [
    "a follower knows more than an empty member",
    [responseOf(2n, empty), responseOf(3n, started)],
    /bootstrapped/,
  ],
  ["this member was removed", [responseOf(2n, { members: [] })], /has no member 1 any more/],
  ["another cluster", [responseOf(2n, { clusterId: 8n })], /m2:2380 belongs to cluster 8, this/],
  ["another new cluster", [responseOf(2n, { ...empty, clusterId: 8n })], "wait"],
  ["another new member at the address", [responseOf(2n, { ...empty, id: 9n })], "wait"],
  ["joins; the leader was told", [responseOf(2n, leading)], "begin", { isJoining: true }],
  ["joins; one is behind", [responseOf(2n, { members: [] })], "wait", { isJoining: true }],
  ["joins; another is new, too", [responseOf(2n, empty)], "wait", { isJoining: true }],
  ["joined before", [responseOf(2n, started)], /bootstrapped/, { isJoining: true }],
];

for (const [name, responses, expected, changes] of cases) {
  Deno.test(`a first start: ${name}`, () => {
    const known = new Map(responses.map((response, i) => [others[i].id, response]));
    const plan = planFirstStart({ ...start, ...changes }, known);
    if (typeof expected === "string") deepEqual(plan, { kind: expected });
    else match(plan.kind === "refuse" ? plan.problem : plan.kind, expected);
  });
}

Deno.test("a first start among five waits for a majority of empty members", () => {
  const five = [2n, 3n, 4n, 5n].map((id) => ({ id, peerUrls: [] }));
  const responses = new Map([[2n, responseOf(2n, empty)]]);
  deepEqual(planFirstStart({ ...start, others: five }, responses), { kind: "wait" });
  responses.set(3n, responseOf(3n, empty));
  deepEqual(planFirstStart({ ...start, others: five }, responses), { kind: "begin" });
});
