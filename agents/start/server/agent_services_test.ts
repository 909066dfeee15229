import assert from "node:assert/strict";
import { parseFlags } from "../../../store/base/flags/flag_table.ts";
import type { Resource } from "../../api/resource.ts";
import { forbidden } from "../../api/status.ts";
import { nodeSettingsOf } from "../../flags/node_settings.ts";
import { AGENT_SECTIONS } from "../../flags/server_flags.ts";
import type { ComponentContext } from "../processes/component.ts";
import { findAgentServices } from "./agent_services.ts";

Deno.test("an agent without the permissions of agents names the command that grants them", async () => {
  const parsed = parseFlags(AGENT_SECTIONS, ["--service-proxy=none"]);
  assert(parsed.kind === "values");
  const list = ({ group, plural }: Resource) =>
    Promise.reject(forbidden({ group, resource: plural }, "", "no role"));
  const lines: string[] = [];
  const context = { client: { list }, print: (line: string) => void lines.push(line) };
  const { settings } = await findAgentServices(
    nodeSettingsOf(parsed.values),
    context as unknown as ComponentContext,
  );
  assert.equal(settings.dns, null);
  assert.match(lines.join("\n"), /run balsa token create on a server/);
});
