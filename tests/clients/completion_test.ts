/** Tests of the completion scripts in their shells. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { balsa, run } from "../system/cluster.ts";
import { requireTool, systemTest, type Tool } from "../system/tools.ts";

/** The typed text, and a word that the shell offers as its completion. */
const OFFERS: readonly (readonly [typed: string, offered: string])[] = [
  ["balsa contr", "controller-manager"],
  ["balsa up --data-d", "--data-dir"],
  ["balsa up --cri a", "auto"],
  ["balsa explain --output j", "json"],
  ["balsa snapshot res", "restore"],
  ["balsa snapshot save --data-d", "--data-dir"],
  ["balsa up --scheduler-config FOLDER/sch", "scheduler.yaml"],
];

/** Loads the script in `$0` and prints the completions of `$1`. */
const ASK: Readonly<Record<"bash" | "zsh" | "fish", string>> = {
  bash: `source "$0"; COMP_WORDS=($1); COMP_CWORD=$((\${#COMP_WORDS[@]} - 1))
    compopt() { :; }; _balsa; printf '%s\\n' "\${COMPREPLY[@]}"`,
  // Its completion works in a terminal alone: one is made, and Tab is pressed.
  zsh: `zmodload zsh/zpty; export SCRIPT=$0; zpty z zsh -f -i
    zpty -w z 'PS1=; autoload -U compinit; compinit -D -u; source $SCRIPT; echo loa"ded"'
    zpty -r -m z SEEN '*loaded*'
    zpty -w -n z "$1"$'\\t'; zpty -r -m z SEEN "*$2*"; print -r -- "$SEEN"; zpty -d z`,
  fish: `source $argv[1]; complete -C $argv[2]`,
};

for (const shell of ["bash", "zsh", "fish"] as const satisfies readonly Tool[]) {
  systemTest(`${shell} completes commands, flags and values`, [shell], async () => {
    const directory = await Deno.makeTempDir();
    const file = join(directory, "completion");
    try {
      await Deno.writeTextFile(join(directory, "scheduler.yaml"), "");
      const script = await balsa("completion", shell);
      assert.equal(script.code, 0, script.stderr);
      await Deno.writeTextFile(file, script.stdout);
      for (const [typed, offered] of OFFERS) {
        const line = typed.replace("FOLDER", directory);
        const args = ["20", requireTool(shell), "-c", ASK[shell], file, line, offered];
        const { stdout, stderr } = await run("timeout", args);
        assert(stdout.includes(offered), `${typed}: ${stdout}${stderr}`);
      }
    } finally {
      await Deno.remove(directory, { recursive: true });
    }
  });
}
