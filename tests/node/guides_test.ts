/**
 * Runs the guides of the manual: the `sh` blocks of a page in one Bash, with the `text` blocks as
 * their expected output. The guides use the default ports, so each has a network namespace; a PID
 * namespace ends its background processes after a failure.
 */
import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { projectRoot } from "../source_tree.ts";
import { commandOf } from "../system/bundle.ts";
import { run } from "../system/cluster.ts";
import { withDirectory } from "../system/store/member_process.ts";
import { requireTool, systemTest, type Tool } from "../system/tools.ts";

const TIMEOUT_SECONDS = 600;
const END_OF_BLOCK = "--- end of block ---";

/** Each guide with the names of the programs that it requires. */
const GUIDES: Record<string, Record<string, Tool>> = {
  run_a_cluster: { kubectl: "kubectl-1.36" },
  benchmark_a_scheduler: { kubectl: "kubectl-1.36", "kube-scheduler": "kube-scheduler" },
  do_research: {},
};

interface Step {
  readonly commands: string;
  readonly expected: readonly string[];
}

function stepsOf(page: string): Step[] {
  const blocks = page.matchAll(/^```sh\n([\s\S]*?)^```\n(?:\n```text\n([\s\S]*?)\n```)?/gm);
  const steps = [...blocks].map(([, commands, text]) => ({
    commands,
    expected: text?.split("\n") ?? [],
  }));
  const checked = steps.filter(({ expected }) => expected.length > 0);
  assert(checked.length > 0, "the guide shows no output");
  assert.equal(checked.length, page.match(/^```text$/gm)?.length, "output without its commands");
  return steps;
}

/** Matches a whole line; `…` matches any text, and a space any number of spaces. */
function patternOf(line: string): RegExp {
  const escaped = line.trim().replace(/[.*+?^${}()|[\]\\]/g, "\\$&");
  return new RegExp(`^ *${escaped.replaceAll("…", ".*").replace(/ +/g, " +")}$`, "m");
}

/** Fills a directory with the programs. `package_test.ts` tests the installation of `balsa`. */
async function install(bin: string, tools: Record<string, Tool>): Promise<void> {
  const command = commandOf("balsa").map((word) => `'${word}'`).join(" ");
  await Deno.mkdir(bin);
  await Deno.writeTextFile(join(bin, "balsa"), `#!/bin/sh\nexec ${command} "$@"\n`, {
    mode: 0o755,
  });
  for (const [name, tool] of Object.entries(tools)) {
    await Deno.symlink(requireTool(tool), join(bin, name));
  }
}

async function runGuide(name: string, directory: string): Promise<void> {
  const steps = stepsOf(await Deno.readTextFile(join(projectRoot(), `agents/docs/${name}.md`)));
  const bin = join(directory, "bin");
  await install(bin, GUIDES[name]);
  const script = [
    `exec 2>&1; set -e; cd "${projectRoot()}"; ${requireTool("ip")} link set lo up`,
    `trap '[ $? = 0 ] || tail -n 30 ./*.log' EXIT`,
    ...steps.map(({ commands }) => `${commands}echo "${END_OF_BLOCK}"`),
  ].join("\n");
  const namespaces = ["unshare", "--net", "--pid", "--mount-proc", "--kill-child"];
  const { code, stdout, stderr } = await run(
    "timeout",
    ["--signal=KILL", `${TIMEOUT_SECONDS}`, ...namespaces, requireTool("bash"), "-c", script],
    {
      env: {
        PATH: `${bin}:${dirname(Deno.execPath())}:${Deno.env.get("PATH")}`,
        TMPDIR: directory,
        KUBECACHEDIR: join(directory, "kubectl"),
        NO_COLOR: "1",
      },
    },
  );
  assert.equal(code, 0, stdout + stderr);
  const outputs = stdout.split(END_OF_BLOCK);
  steps.forEach(({ commands, expected }, index) => {
    const missing = expected.filter((line) => !patternOf(line).test(outputs[index]));
    assert.deepEqual(missing, [], `${commands}printed:${outputs[index]}\nmissing: ${missing}`);
  });
}

for (const [name, tools] of Object.entries(GUIDES)) {
  systemTest(
    `the commands of the guide ${name}.md succeed and print what it shows`,
    ["root", "bash", "ip", ...Object.values(tools)],
    () => withDirectory((directory) => runGuide(name, directory)),
  );
}
