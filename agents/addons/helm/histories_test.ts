/** Seeded histories of manifests and charts. `tests/clients/deployer_undo_test.ts` adds undos. */
import { runHistories } from "../../../tests/fakes/deployer_history.ts";
import { scaled } from "../../../tests/scale.ts";

Deno.test("after any history the cluster follows its files, and all data stays", () =>
  runHistories(scaled(60)));
