/** The flag that runs containers as programs of this machine. */
import type { FlagTable } from "../../store/base/flags/flag_table.ts";
import { path, repeatable, single } from "../../store/base/flags/flag_types.ts";
import type { LocalProgram } from "../api/kinds/pod/local_programs.ts";
import { checkDns1123Subdomain } from "../api/names.ts";

const program = single<LocalProgram>("NAMESPACE/DEPLOYMENT=PATH", (given) => {
  const [, namespace, deployment, container = null, file] =
    /^([^/=]+)\/([^/=]+)(?:\/([^/=]+))?=(.+)$/s.exec(given) ?? [];
  const isName = (name: string | null) => name === null || checkDns1123Subdomain(name).length === 0;
  if (file === undefined || ![namespace, deployment, container].every(isName)) {
    return { problem: "must be NAMESPACE/DEPLOYMENT[/CONTAINER]=PATH, with names in lower case" };
  }
  const parsed = path.parse([file]);
  if ("problem" in parsed) return parsed;
  return { value: { namespace, deployment, container, path: parsed.value } };
});

// deno-fmt-ignore
export const LOCAL_PROGRAM_FLAGS = {
  "local-program": [repeatable(program), "", "run a Deployment's first container, or that of NAMESPACE/DEPLOYMENT/CONTAINER, as this program of this machine, without root or a container runtime; repeatable", "localPrograms"],
} as const satisfies FlagTable;

export function localProgramProblems(programs: readonly LocalProgram[]): readonly string[] {
  const names = programs.map(({ container, deployment, namespace }) =>
    [namespace, deployment, ...container === null ? [] : [container]].join("/")
  );
  return names.filter((name, at) => names.indexOf(name) < at)
    .map((name) => `--local-program names ${name} twice`);
}
