/**
 * The patterns that users bring, in schemas and in expressions: RE2 syntax as Go 1.26 reads it, run
 * in time proportional to the text times the size of the pattern.
 */
import { RE2JS } from "@bufbuild/re2";
import { TextCache } from "./text/text_cache.ts";

export interface Regex {
  test(text: string): boolean;
  /** The bounds of the first match at or after an offset; null if there is none. */
  find(text: string, from: number): readonly [start: number, end: number] | null;
}

export type RegexResult =
  | { readonly kind: "regex"; readonly regex: Regex }
  | { readonly kind: "error"; readonly message: string };

/** Kinds of instruction in a compiled pattern. */
export const ALT = 1;
export const ALT_MATCH = 2;
export const CAPTURE = 3;
export const EMPTY_WIDTH = 4;
export const FAIL = 5;
export const MATCH = 6;
export const NOP = 7;

const cache = new TextCache<RegexResult>({ entries: 1000, chars: 512 * 1024 });

/** @returns the compiled pattern, which is cached by its text. */
export function compileRegex(pattern: string): RegexResult {
  const known = cache.get(pattern);
  if (known !== undefined) return known;
  let result: RegexResult;
  try {
    result = { kind: "regex", regex: new CompiledRegex(RE2JS.compile(respelled(pattern))) };
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    result = { kind: "error", message };
  }
  cache.set(pattern, result);
  return result;
}

/** Long names of Unicode's general categories, without case and separators. */
const CATEGORIES: ReadonlyMap<string, string> = new Map(
  ("casedletter LC closepunctuation Pe combiningmark M connectorpunctuation Pc control Cc " +
    "currencysymbol Sc dashpunctuation Pd decimalnumber Nd enclosingmark Me finalpunctuation Pf " +
    "format Cf initialpunctuation Pi letter L letternumber Nl lineseparator Zl lowercaseletter Ll " +
    "mark M mathsymbol Sm modifierletter Lm modifiersymbol Sk nonspacingmark Mn number N " +
    "openpunctuation Ps other C otherletter Lo othernumber No otherpunctuation Po othersymbol So " +
    "paragraphseparator Zp privateuse Co punctuation P separator Z spaceseparator Zs spacingmark " +
    "Mc surrogate Cs symbol S titlecaseletter Lt unassigned Cn uppercaseletter Lu cntrl Cc digit " +
    "Nd punct P lc LC").match(/\S+ \S+/g)!.map((pair) => pair.split(" ") as [string, string]),
);

/**
 * The same pattern in the engine's syntax, which supports only the short names of character classes
 * (`\p{Letter}` is `\p{L}`), and rejects duplicate names of groups.
 */
export function respelled(pattern: string): string {
  const groups = new Set<string>();
  return pattern.replace(
    /\\([pP])\{(\^?)([\w -]+)\}|\\[^]|\(\?P?<(\w+)>/g,
    (found, letter?: string, not?: string, name = "", group?: string) => {
      if (letter !== undefined) {
        const plain = name.replace(/[_ -]/g, "").toLowerCase();
        const known = CATEGORIES.get(plain) ?? plain.charAt(0).toUpperCase() + plain.slice(1);
        return `\\${letter}{${not}${known}}`;
      }
      if (group === undefined || !groups.has(group)) {
        if (group !== undefined) groups.add(group);
        return found;
      }
      return "(";
    },
  );
}

export type Program = ReturnType<RE2JS["re2"]>["prog"];

/** A position in the pattern, and the start of its match. */
interface Thread {
  readonly pc: number;
  readonly start: number;
}

class CompiledRegex implements Regex {
  readonly #program: Program;

  constructor(readonly compiled: RE2JS) {
    this.#program = compiled.re2().prog;
  }

  test(text: string): boolean {
    return this.compiled.test(text);
  }

  find(text: string, from: number): readonly [start: number, end: number] | null {
    const program = this.#program;
    let threads: Thread[] = [];
    let found: readonly [number, number] | null = null;
    for (let at = from; at <= text.length;) {
      const rune = at < text.length ? text.codePointAt(at)! : -1;
      const width = rune > 0xffff ? 2 : 1;
      const context = emptyContext(text, at);
      const seen = new Set<number>();
      const ready: Thread[] = [];
      for (const { pc, start } of threads) this.#follow(pc, start, context, seen, ready);
      if (found === null) this.#follow(program.start, at, context, seen, ready);
      const next: Thread[] = [];
      for (const { pc, start } of ready) {
        const instruction = program.getInst(pc);
        if (instruction.op === MATCH) {
          found = [start, at];
          // The following threads have a lower priority.
          break;
        }
        if (rune >= 0 && matchesRune(instruction, rune)) next.push({ pc: instruction.out, start });
      }
      if (found !== null && next.length === 0) return found;
      threads = next;
      at += width;
    }
    return found;
  }

  /** Adds the positions that can be reached without reading a character, in order of preference. */
  #follow(pc: number, start: number, context: number, seen: Set<number>, into: Thread[]): void {
    const pending = [pc];
    while (pending.length > 0) {
      const place = pending.pop()!;
      if (seen.has(place)) continue;
      seen.add(place);
      const instruction = this.#program.getInst(place);
      switch (instruction.op) {
        case ALT:
        case ALT_MATCH:
          pending.push(instruction.arg, instruction.out);
          break;
        case CAPTURE:
        case NOP:
          pending.push(instruction.out);
          break;
        case EMPTY_WIDTH:
          if ((instruction.arg & ~context) === 0) pending.push(instruction.out);
          break;
        case FAIL:
          break;
        default:
          into.push({ pc: place, start });
      }
    }
  }
}

const RUNE_ANY = 10;
const RUNE_ANY_NOT_NEWLINE = 11;

export function matchesRune(instruction: ReturnType<Program["getInst"]>, rune: number): boolean {
  if (instruction.op === RUNE_ANY) return true;
  if (instruction.op === RUNE_ANY_NOT_NEWLINE) return rune !== 10;
  return instruction.matchRune(rune);
}

/** The empty matches between two characters: line and text ends, word boundaries. */
export function emptyContext(text: string, at: number): number {
  const before = at > 0 ? text.charCodeAt(at - 1) : -1;
  const after = at < text.length ? text.charCodeAt(at) : -1;
  let context = 0;
  if (before === 10 || before < 0) context |= 1;
  if (after === 10 || after < 0) context |= 2;
  if (before < 0) context |= 4;
  if (after < 0) context |= 8;
  return context | (isWord(before) === isWord(after) ? 32 : 16);
}

function isWord(code: number): boolean {
  return code >= 48 && code <= 57 || code >= 65 && code <= 90 || code === 95 ||
    code >= 97 && code <= 122;
}
