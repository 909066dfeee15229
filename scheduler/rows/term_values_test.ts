/** Compares the values of rows with a match of every term against every node. */
import assert from "node:assert/strict";
import { scaled } from "../../tests/scale.ts";
import { Dice, randomNode } from "../../tests/support/scheduler/generate.ts";
import { NodeTable } from "./node_table.ts";
import type { NodeTerm, Requirement } from "./pod_row.ts";
import { matchesNodeTerm } from "./selector.ts";
import { NO_VALUE, TermValues } from "./term_values.ts";

const KEYS = ["kubernetes.io/hostname", "topology.kubernetes.io/zone", "disk", "absent"];

function termOf(dice: Dice): NodeTerm {
  const value = () => dice.pick([`n${dice.roll(12)}`, `n${dice.roll(12)}`, "a", "b", "ssd"]);
  const requirement = (key: string): Requirement => ({
    key,
    operator: dice.pick(["In", "In", "In", "NotIn", "Exists"]),
    values: dice.chance(70) ? [value()] : dice.some(2, value),
  });
  return {
    expressions: dice.some(2, () => requirement(dice.pick(KEYS))),
    fields: dice.chance(20) ? [requirement(dice.pick(["metadata.name", "other"]))] : [],
  };
}

function offerOf(dice: Dice): { terms: NodeTerm[]; value: number } {
  const terms = dice.chance(1) ? [] : [termOf(dice), ...dice.some(1, () => termOf(dice))];
  return { terms, value: dice.roll(1000) - 500 };
}

Deno.test("each row has the highest value of its terms, while nodes change", () => {
  for (let seed = 1; seed <= scaled(400); seed++) {
    const dice = new Dice(seed);
    const table = new NodeTable();
    const offers = dice.some(80, () => offerOf(dice));
    for (let step = 0; step < 20; step++) {
      const name = `n${dice.roll(10)}`;
      if (dice.chance(10)) table.removeNode(name);
      else if (step < 8 || dice.chance(30)) {
        table.setNode({ ...randomNode(dice, `n${dice.chance(80) ? name.slice(1) : 1}`), name });
      }
      // Long lists change a little between steps.
      offers.splice(dice.roll(offers.length), dice.roll(20), ...dice.some(20, () => offerOf(dice)));
      const values = new TermValues(table);
      values.addChoices(offers.map(({ terms }) => terms), (at) => offers[at].value);
      const found = values.finish();
      table.nodes.forEach((node, row) => {
        if (node === undefined) return;
        const matching = offers.filter(({ terms }) =>
          terms.length === 0 || terms.some((term) => matchesNodeTerm(term, node))
        );
        const expected = Math.max(NO_VALUE, ...matching.map(({ value }) => value));
        assert.equal(found[row], expected, `seed ${seed}, step ${step}, row ${row}`);
      });
    }
  }
});
