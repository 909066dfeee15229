/** Tests of `/debug/flags/v`. */
import assert from "node:assert/strict";
import { startVerbosity } from "../../../store/base/verbosity.ts";
import { serveVerbosity } from "./verbosity_route.ts";

Deno.test("a change of the verbosity by a request is logged", async () => {
  const lines: unknown[] = [];
  const { addSignalListener } = Deno;
  Deno.addSignalListener = () => {};
  try {
    startVerbosity(0, (message, fields) => lines.push([message, fields]));
    for (const text of ["2", "loud"]) {
      await serveVerbosity("PUT", [new TextEncoder().encode(text)], "ann");
    }
    await serveVerbosity("GET", []);
  } finally {
    startVerbosity(0, () => {});
    Deno.addSignalListener = addSignalListener;
  }
  const fields = { v: 2, request: "PUT /debug/flags/v", user: "ann" };
  assert.deepEqual(lines, [["changed the verbosity", fields]]);
});
