/** Runs `nft`: one process and one atomic transaction per change. */
import { messageOf } from "./log.ts";
import { namespaceFile } from "./netlink/namespace.ts";
import { hasRules, readTables } from "./netlink/nftables.ts";
import { runProgram } from "./program.ts";

/** Maximum characters of nft's error output in a log line. */
const LONGEST_COMPLAINT = 500;

/**
 * Runs nft commands.
 * Errors: rejects with nft's own message.
 */
export interface RunNft {
  (commands: string): Promise<void>;
  /**
   * Lists all tables, such as `ip filter`, each with its handle: the kernel gives every new table
   * another handle. Absent = the tables can't be listed.
   */
  readonly tables?: () => Promise<ReadonlyMap<string, number>>;
  /** True if the table is known to have no rule. */
  readonly isEmpty?: (table: string) => Promise<boolean>;
}

/**
 * @param prefix command before `nft`, such as `ip netns exec NAME`
 * @param namespace name of the network namespace that the prefix enters, if it is known
 */
export function nftRunner(prefix: readonly string[] = [], namespace: string | null = null): RunNft {
  const run = async (commands: string) => {
    const { code, stderr } = await runProgram([...prefix, "nft", "-f", "-"], commands);
    if (code === 0) return;
    const complaint = stderr.slice(0, LONGEST_COMPLAINT);
    throw new Error(`nft rejected the rules (exit code ${code}): ${complaint}`);
  };
  const isKnown = prefix.length === 0 || namespace !== null;
  const isEmpty = async (table: string): Promise<boolean> =>
    isKnown && !await hasRules(table, namespaceFile(namespace)).catch(() => true);
  const tables = async () => {
    // Periodic checks start no process if Deno may call the C library.
    const read = isKnown ? await readTables(namespaceFile(namespace)).catch(() => null) : null;
    if (read !== null) return read;
    const { code, stderr, stdout } = await runProgram([...prefix, "nft", "-j", "list", "tables"]);
    if (code === 0) return parseTables(stdout);
    throw new Error(`nft can't list tables (exit code ${code}): ${stderr.split("\n")[0]}`);
  };
  return Object.assign(run, { isEmpty, tables });
}

interface ShownTable {
  readonly table?: { readonly family: string; readonly name: string; readonly handle: number };
}

/** Source: libnftables-json(5). */
function parseTables(text: string): ReadonlyMap<string, number> {
  const { nftables = [] }: { nftables?: readonly ShownTable[] } = JSON.parse(text || "{}");
  return new Map(
    nftables.flatMap(({ table }) =>
      table === undefined ? [] : [[`${table.family} ${table.name}`, table.handle] as const]
    ),
  );
}

/**
 * Detects that another program removed tables of this one, as `nft flush ruleset` does, emptied
 * them, or replaced them with an earlier copy.
 */
export class TableWatch {
  readonly #nft: RunNft;
  /** Handles by table; undefined = not read yet. */
  #expected: ReadonlyMap<string, number | undefined> = new Map();

  constructor(nft: RunNft) {
    this.#nft = nft;
  }

  /**
   * Call this after each command that creates the tables.
   * @param names such as `ip filter`; each table must have a rule
   */
  async expect(names: readonly string[]): Promise<void> {
    const expected = new Map<string, number | undefined>(names.map((name) => [name, undefined]));
    this.#expected = expected;
    if (names.length === 0) return;
    // `lost` reads the tables if this read fails.
    const found = await this.#nft.tables?.().catch(() => null);
    for (const name of names) expected.set(name, found?.get(name));
  }

  /** @returns names of expected tables that were removed, emptied or replaced since `expect` */
  async lost(): Promise<readonly string[]> {
    const expected = this.#expected;
    if (expected.size === 0 || this.#nft.tables === undefined) return [];
    const found = new Map(await this.#nft.tables());
    for (const name of expected.keys()) if (await this.#nft.isEmpty?.(name)) found.delete(name);
    // The tables were recreated in the meantime.
    if (expected !== this.#expected) return [];
    const isLost = ([name, handle]: readonly [string, number | undefined]) =>
      !found.has(name) || (handle !== undefined && found.get(name) !== handle);
    const lost = [...expected].filter(isLost).map(([name]) => name);
    if (lost.length === 0) {
      this.#expected = new Map(Array.from(expected.keys(), (name) => [name, found.get(name)]));
    }
    return lost;
  }
}

/** Checks that this machine has `nft` and that this process may use it. */
export async function findNft(): Promise<{ readonly problem: string | null }> {
  try {
    const { success, stderr } = await runProgram(["nft", "--check", "add table ip balsa"]);
    if (success) return { problem: null };
    return { problem: `nft can't change this machine's rules: ${stderr.split("\n")[0]}` };
  } catch (error) {
    return { problem: messageOf(error) };
  }
}
