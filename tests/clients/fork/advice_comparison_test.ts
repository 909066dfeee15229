/** Compares the advice about a few random clusters with recorded results of the real Kubernetes. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { assertAdviceHolds } from "../../compare/advice/assert_advice.ts";
import { answerOf, type Comparison } from "../../compare/advice/compare_advice.ts";
import { parseRecord } from "../../compare/advice/records.ts";
import { projectRoot } from "../../source_tree.ts";
import { withDirectory } from "../../system/store/member_process.ts";
import { systemTest } from "../../system/tools.ts";

const DIRECTORY = join(projectRoot(), "tests/testdata/advice");

systemTest(
  "the answers of fit, apply and nodes match recorded results of the real Kubernetes",
  [],
  () =>
    withDirectory(async (pki) => {
      const results: Comparison[] = [];
      for (const { name } of Deno.readDirSync(DIRECTORY)) {
        const text = gunzipSync(Deno.readFileSync(join(DIRECTORY, name))).toString();
        for (const recorded of parseRecord(text).comparisons) {
          const answer = await answerOf(recorded.scenario, pki);
          assert(
            answer !== null && `${answer.nodes}` === `${recorded.answer.nodes}`,
            `Balsa advises other nodes than in ${name}; record it again (tests/compare/README.md)`,
          );
          results.push({ ...recorded, answer });
        }
      }
      assertAdviceHolds(results);
    }),
);
