/** Compatibility test: released names of commands, flags, values and annotations are aliases. */
import assert from "node:assert/strict";
import { formatHelp } from "../../agents/commands/command.ts";
import { readConfiguration, strayVariables } from "../../agents/commands/configuration.ts";
import { ALIASES, COMMANDS } from "../../agents/commands/list.ts";
import { annotated, annotatedRunMillis } from "../../agents/kubelet/hollow/annotations.ts";
import { main } from "../../agents/main.ts";
import { parseFlags } from "../../store/base/flags/flag_table.ts";

const FLAGS: readonly (readonly [commands: string, released: string, present: string])[] = [
  ["up,server,apiserver", "--bind 10.0.0.1", "--bind-address 10.0.0.1"],
  ["agent,kubelet,dns,ingress", "--address 10.0.0.1", "--bind-address 10.0.0.1"],
  ["up,server,apiserver", "--kubeconfig k", "--write-kubeconfig k"],
  ["agent,kubelet", "--container-runtime-endpoint /b", "--cri /b"],
  ["agent,kubelet,kube-proxy", "--hostname-override n", "--node-name n"],
  ["dns", "--http-address 10.0.0.1", "--health-address 10.0.0.1"],
  ["dns", "--http-port 1", "--health-port 1"],
  ["up,agent", "--ingress on", "--ingress auto"],
  ["up,agent", "--ingress off", "--ingress none"],
  ["kube-proxy", "--metrics-bind-address=", "--metrics-bind-address=none"],
  ["snapshot prune", "--keep 1", "--snapshot-retention 1"],
  [
    "snapshot save,snapshot restore,snapshot extract",
    "--passphrase-file p",
    "--snapshot-passphrase-file p",
  ],
  ["simulate,trace describe,trace sample,trace synthesise", "--part 1", "--sample 1"],
  ["simulate", "--controllers", "--with-controllers"],
  ["explain,advise fit,trace describe", "-o table", "-o text"],
];

const REQUIRED = new Map([["cri", "/a"], ["datastore-endpoint", "http://a"], ["out", "a"]]);

Deno.test("a released flag has the effect of its present name, and is not in the help", async () => {
  for (const [names, released, present] of FLAGS) {
    for (const name of names.split(",")) {
      const { command } = await COMMANDS[name].load();
      const parse = (args: string) =>
        parseFlags(command.sections, args.split(" "), { environment: (it) => REQUIRED.get(it) });
      assert.equal(parse(released).kind, "values", `${name} ${released}`);
      assert.deepEqual(parse(released), parse(present), `${name} ${released}`);
      const [flag] = released.split(/[ =]/);
      if (!present.startsWith(flag)) assert(!formatHelp(name, command).includes(`${flag} `), flag);
    }
  }
});

Deno.test("the variables of released flags still set them", async () => {
  for (
    const [name, variable, flag] of [
      ["up", "BALSA_BIND", "bind-address"],
      ["server", "BALSA_KUBECONFIG", "write-kubeconfig"],
      ["agent", "BALSA_ADDRESS", "bind-address"],
      ["agent", "BALSA_CONTAINER_RUNTIME_ENDPOINT", "cri"],
    ]
  ) {
    const { sections } = (await COMMANDS[name].load()).command;
    const { values } = await readConfiguration(sections, [], { [variable]: "x" });
    assert.deepEqual([...values], [[flag, { texts: ["x"], source: variable }]]);
    assert.deepEqual(strayVariables(sections, { [variable]: "x" }), []);
  }
});

Deno.test("released commands accept their command lines", async () => {
  for (
    const line of [
      "compare --trace t --part 1 --policy default,fgd --moved 0 --controllers --duration 1h",
      "replay r.cbor --speed 2 --policy default,fgd --moved 1 --json j",
      "fit -f a.yaml --recording r.cbor -n a -o table",
      "evaluate mine.ts --experiment e.yaml --held-out --baseline fgd",
    ]
  ) {
    const [name, ...args] = line.split(" ");
    assert.deepEqual(await (await ALIASES[name].load()).command.examine(args), [], line);
  }
});

const NODES = "sn,cpu_milli,memory_mib,gpu,model\na,8000,8000,0,\nb,8000,8000,0,\n";
const APP = `apiVersion: v1
kind: Pod
metadata: { name: web }
spec: { containers: [{ name: web, image: web, resources: { requests: { cpu: "1" } } }] }`;

Deno.test("released commands print the same as their present names", async () => {
  const directory = await Deno.makeTempDir();
  const { log } = console;
  const print = async (line: string) => {
    const lines: string[] = [];
    console.log = (text: string) => void lines.push(text);
    const args = line.split(" ").map((word) => word.replace("@", `${directory}/`));
    assert.equal(await main(args), 0, line);
    return lines;
  };
  try {
    await Deno.writeTextFile(`${directory}/nodes.csv`, NODES);
    await Deno.writeTextFile(`${directory}/app.yaml`, APP);
    await print("trace sample --manifests @app.yaml --nodes @nodes.csv --out @r");
    for (
      const [released, present] of [
        ["replay @r --speed 2", "simulate --recording @r --speed 2"],
        ["compare --trace @r", "simulate --trace @r --all-metrics --seeds 42..46 --moved 3"],
        ["fit -f @app.yaml --recording @r", "advise fit -f @app.yaml --recording @r"],
      ]
    ) assert.deepEqual(await print(released), await print(present), released);
  } finally {
    console.log = log;
    await Deno.remove(directory, { recursive: true });
  }
});

Deno.test("released annotations have the effect of their present names", () => {
  const read = (annotations: Record<string, string>) => {
    const pod = { metadata: { annotations } };
    const others = (["exitCode", "cpu", "memory"] as const).map((it) => annotated(pod, it));
    return [annotatedRunMillis(pod), ...others];
  };
  for (
    const [prefix, key, time] of [["balsa", "run-seconds", "90"], [
      "balsa.dev",
      "duration",
      "1m30s",
    ]]
  ) {
    const annotations = {
      [`${prefix}/${key}`]: time,
      [`${prefix}/exit-code`]: "3",
      [`${prefix}/usage-cpu`]: "2",
      [`${prefix}/usage-memory`]: "1Gi",
    };
    assert.deepEqual(read(annotations), [90_000, "3", "2", "1Gi"], prefix);
  }
});
