/** Tests of the selection of one table's values from a command's flags. */
import assert from "node:assert/strict";
import { parseFlags } from "../../store/base/flags/flag_table.ts";
import { file, port } from "../../store/base/flags/flag_types.ts";
import { sectionOf } from "./section_values.ts";

Deno.test("a section has its own flags under their member names, and no others", () => {
  const sections = {
    Serving: {
      "secure-port p": [port, "443", "port"],
      "tls-cert-file": [file, "", "certificate", "certificate"],
    },
    Other: { "peer-port": [port, "2380", "port of peers"] },
  } as const;
  const parsed = parseFlags(sections, ["-p", "8443", "--peer-port", "1"]);
  assert(parsed.kind === "values");
  const serving = sectionOf(sections.Serving, parsed.values);
  assert.deepEqual(serving, { securePort: 8443, certificate: null });
});
