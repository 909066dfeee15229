/**
 * Validates literals at compile time: lists of mixed types, invalid timestamps and patterns,
 * arguments that don't fit their format.
 * Source: cel-go's cel/validator.go and ext/formatting.go.
 */
import type { FunctionTable } from "./functions.ts";
import { walkTemplate } from "./library/format_text.ts";
import type { Call, Node } from "./syntax/ast.ts";
import type { SyntaxProblem } from "./syntax/lex.ts";
import { formatType } from "./types.ts";
import { CelError, type Value } from "./values.ts";

/** Conversions of constants are made once, when the expression is compiled. */
export const CONVERSIONS: ReadonlySet<string> = new Set([
  "bool",
  "bytes",
  "double",
  "duration",
  "dyn",
  "int",
  "string",
  "timestamp",
  "uint",
]);
const PATTERNS = new Set(["matches", "find", "findAll"]);

/** @returns the problems with the constants of a tree, and their positions. */
export function checkLiterals(tree: Node, functions: FunctionTable): readonly SyntaxProblem[] {
  const checker = new LiteralChecker(functions);
  checker.visit(tree, false);
  return checker.problems;
}

class LiteralChecker {
  readonly problems: SyntaxProblem[] = [];

  constructor(readonly functions: FunctionTable) {}

  /** @param isFormatted whether it is part of a format's arguments, in which types can be mixed. */
  visit(node: Node, isFormatted: boolean): void {
    switch (node.kind) {
      case "list":
        if (!isFormatted) this.#sameTypes(node.elements);
        for (const { value } of node.elements) this.visit(value, isFormatted);
        return;
      case "map":
        if (!isFormatted) {
          this.#sameTypes(node.entries.map(({ key }) => ({ value: key, optional: false })));
          this.#sameTypes(node.entries);
        }
        for (const { key, value } of node.entries) {
          this.visit(key, isFormatted);
          this.visit(value, isFormatted);
        }
        return;
      case "struct":
        for (const { value } of node.entries) this.visit(value, isFormatted);
        return;
      case "select":
        return this.visit(node.operand, isFormatted);
      case "loop":
        this.visit(node.range, isFormatted);
        if (node.filter !== undefined) this.visit(node.filter, isFormatted);
        return this.visit(node.body, isFormatted);
      case "call": {
        const inside = isFormatted || node.name === "format";
        if (node.target !== undefined) this.visit(node.target, inside);
        for (const argument of node.args) this.visit(argument, inside);
        return this.#call(node);
      }
    }
  }

  #sameTypes(parts: readonly { readonly value: Node; readonly optional: boolean }[]): void {
    let wanted: string | undefined;
    for (const { value, optional } of parts) {
      const given = shownType(value, optional);
      wanted ??= given;
      if (given === wanted) continue;
      this.#report(value, `expected type '${wanted}' but found '${given}'`);
      return;
    }
  }

  #report({ at }: Node, message: string): void {
    this.problems.push({ at, message });
  }

  #call(node: Call): void {
    const { name, args: [argument], target } = node;
    if (name === "format" && target?.kind === "literal" && argument.kind === "list") {
      return this.#format(node, String(target.value), argument.elements.map(({ value }) => value));
    }
    const constant = PATTERNS.has(name) && target === undefined ? node.args[1] : argument;
    if (constant?.kind !== "literal") return;
    if (!PATTERNS.has(name) && !CONVERSIONS.has(name)) return;
    if (constant.value === null && name !== "dyn") {
      return this.#report(constant, `no such overload: ${name}(null_type)`);
    }
    try {
      const call = this.functions.byName.get(name)![node.overloads![0]].call as (
        ...values: Value[]
      ) => Value;
      if (PATTERNS.has(name)) call("", constant.value);
      else call(constant.value);
    } catch (error) {
      if (!(error instanceof CelError)) throw error;
      const isNamed = name === "duration" || name === "timestamp" || name === "matches";
      this.#report(constant, isNamed ? `invalid ${name} argument` : error.message);
    }
  }

  #format(node: Call, template: string, args: readonly Node[]): void {
    let count = 0;
    try {
      walkTemplate(template, (next, clause) => {
        count++;
        const { verb } = clause();
        if (next >= args.length) throw new CelError(`index ${next} out of range`);
        const wrong = unprintable(verb, args[next]);
        if (wrong !== undefined) {
          throw new ArgumentError(wrong, `${RULES[verb]}, was given ${typeName(wrong)}`);
        }
        return "";
      });
    } catch (error) {
      if (!(error instanceof CelError)) throw error;
      if (!(error instanceof ArgumentError)) return this.#report(node, error.message);
      return this.#report(error.argument, `error during formatting: ${error.message}`);
    }
    if (args.length <= count) return;
    const counts = `(expected ${count}, got ${args.length})`;
    this.#report(node, `too many arguments supplied to string.format ${counts}`);
  }
}

class ArgumentError extends CelError {
  constructor(readonly argument: Node, message: string) {
    super(message);
  }
}

/** Output of each clause, and its name in messages. */
const PRINTS: Readonly<Record<string, readonly string[]>> = {
  s: [
    ..."list map int uint double bool string timestamp bytes duration type null_type".split(" "),
  ],
  d: ["int", "uint"],
  f: ["double", "string"],
  e: ["double", "string"],
  b: ["int", "uint", "bool"],
  x: ["int", "uint", "string", "bytes"],
  X: ["int", "uint", "string", "bytes"],
  o: ["int", "uint"],
};
const HEX = "only integers, byte buffers, and strings can be formatted as hex";
const RULES: Readonly<Record<string, string>> = {
  s: "string clause can only be used on strings, bools, bytes, ints, doubles, maps, lists, types, " +
    "durations, and timestamps",
  d: "decimal clause can only be used on integers",
  f: "fixed-point clause can only be used on doubles",
  e: "scientific clause can only be used on doubles",
  b: "only integers and bools can be formatted as binary",
  x: HEX,
  X: HEX,
  o: "octal clause can only be used on integers",
};

/** @returns the argument, or the part of it, that a clause can't print. */
function unprintable(verb: string, node: Node): Node | undefined {
  const { kind } = node.type!;
  if (kind !== "dyn" && !PRINTS[verb].includes(kind)) return node;
  if (verb !== "s") return undefined;
  const parts = node.kind === "list"
    ? node.elements.map(({ value }) => value)
    : node.kind === "map"
    ? node.entries.flatMap(({ key, value }) => [key, value])
    : [];
  for (const part of parts) {
    const wrong = unprintable(verb, part);
    if (wrong !== undefined) return wrong;
  }
  return undefined;
}

function typeName({ type }: Node): string {
  return type!.kind === "optional" ? "optional_type" : formatType(type!).replace(/\(.*/, "");
}

/** Type of an element; `type(x)` and names of types are distinguished. */
function shownType(node: Node, optional: boolean): string {
  const type = node.type!;
  if (type.kind === "optional" && optional) return formatType(type.of);
  if (type.kind !== "type") return formatType(type);
  if (node.kind === "ident") return `type(${node.name})`;
  return node.kind === "call" ? `type(${formatType(node.args[0].type!)})` : "type";
}
