/** The names that a release offers: commands, flags, routes and metrics. */
import { request } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { CommandList } from "../../agents/commands/command.ts";
import type { FlagSections } from "../../store/base/flags/flag_table.ts";

/** Names by their group, such as `flags of up`. */
export type Names = Record<string, readonly string[]>;

interface Response {
  readonly status: number;
  readonly body: string;
}

type Get = (path: string) => Promise<Response>;

export async function flagsOfCommands(commands: CommandList, store: FlagSections): Promise<Names> {
  const namesOf = (sections: FlagSections) =>
    Object.values(sections).flatMap(Object.keys).flatMap((key) => key.split(" "));
  const names: Names = { "flags of the store": namesOf(store) };
  for (const [name, { load }] of Object.entries(commands)) {
    names[`flags of ${name}`] = namesOf((await load()).command.sections);
  }
  return names;
}

/** @param paths are requested in addition to those that the server lists */
export async function servedByApi(
  dataDir: string,
  port: number,
  paths: readonly string[],
): Promise<Names> {
  const read = (name: string) => Deno.readTextFileSync(join(dataDir, "pki", name));
  const tls = { ca: read("ca.crt"), cert: read("admin.crt"), key: read("admin.key") };
  const get: Get = (path) =>
    new Promise((resolve, reject) => {
      request({ host: "127.0.0.1", port, path, agent: false, ...tls }, (response) => {
        text(response).then((body) => resolve({ status: response.statusCode!, body }), reject);
      }).on("error", reject).end();
    });
  const listed: string[] = JSON.parse((await get("/")).body).paths;
  const names = await served("the API server", get, [...listed, ...paths]);
  for (const path of listed.filter((one) => /^\/(api|apis\/[^/]+)\/v\w+$/.test(one))) {
    const resources: { name: string }[] = JSON.parse((await get(path)).body).resources;
    names[`resources of ${path}`] = resources.map(({ name }) => name);
  }
  return names;
}

export function servedByStore(port: number, paths: readonly string[]): Promise<Names> {
  return served("the store", async (path) => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`);
    return { status: response.status, body: await response.text() };
  }, paths);
}

async function served(server: string, get: Get, paths: readonly string[]): Promise<Names> {
  const [routes, metrics]: string[][] = [[], []];
  for (const path of new Set(paths)) {
    const { body, status } = await get(path);
    if (status !== 404) routes.push(path);
    for (const [, name] of body.matchAll(/^# TYPE (\S+)/gm)) metrics.push(name);
  }
  return { [`routes of ${server}`]: routes, [`metrics of ${server}`]: metrics };
}
