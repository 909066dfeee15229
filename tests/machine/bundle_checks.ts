/** Checks with TypeScript's parser that the loader's rewriting keeps the meaning of a real bundle. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { Script } from "node:vm";
import ts from "typescript";
import { filesIn } from "../../agents/package/files.ts";
import { moduleAsScript } from "../../agents/package/loader/module_script.ts";

/** Deno loads these files itself. */
const STARTED = /^(agents\.main|store\.server|.*worker)\.js$/;

export function checkRewriting(bundle: string): void {
  const names = filesIn(bundle).filter((name) => name.endsWith(".js") && !STARTED.test(name));
  assert(names.length > 100);
  for (const name of names) {
    const text = Deno.readTextFileSync(join(bundle, name));
    const script = moduleAsScript(text, name.startsWith("program."));
    // It throws for an import, an export or an `await` that is left at the top level.
    new Script(script, { filename: name });
    const [before, after] = [text, script].map(factsOf);
    assert.deepEqual(before.lateExports, [], `${name} assigns to exports in functions`);
    assert.equal(after.dynamicImports, 0, name);
    const isOfLoader = (literal: string) =>
      /^(\.\/.*\.js|node:.*|module|use strict)$/.test(literal);
    const [old, own] = [before, after].map(({ texts }) => texts.filter((it) => !isOfLoader(it)));
    assert.deepEqual(own, old, `${name}: a text has changed`);
  }
}

function factsOf(text: string) {
  const file = ts.createSourceFile("a.js", text, ts.ScriptTarget.Latest);
  const [exported, assigned] = [new Set<string>(), new Set<string>()];
  const texts: string[] = [];
  let dynamicImports = 0;
  const visit = (node: ts.Node, isInFunction: boolean) => {
    if (ts.isExportSpecifier(node)) exported.add((node.propertyName ?? node.name).text);
    if (node.kind === ts.SyntaxKind.ImportKeyword) dynamicImports++;
    if (ts.isStringLiteralLike(node) || ts.isTemplateLiteralToken(node)) texts.push(node.text);
    if (ts.isTaggedTemplateExpression(node)) texts.push(node.template.getText(file));
    const target = targetOf(node);
    // The bundler gives no local variable the name of a top-level one.
    if (isInFunction && target && ts.isIdentifier(target)) assigned.add(target.text);
    ts.forEachChild(node, (child) => visit(child, isInFunction || ts.isFunctionLike(node)));
  };
  visit(file, false);
  return { dynamicImports, lateExports: [...exported.intersection(assigned)], texts };
}

/** @returns what an assignment, an increment or a decrement changes */
function targetOf(node: ts.Node): ts.Node | null {
  const { FirstAssignment, LastAssignment, MinusMinusToken, PlusPlusToken } = ts.SyntaxKind;
  if (ts.isBinaryExpression(node)) {
    const { kind } = node.operatorToken;
    return kind >= FirstAssignment && kind <= LastAssignment ? node.left : null;
  }
  if (!ts.isPrefixUnaryExpression(node) && !ts.isPostfixUnaryExpression(node)) return null;
  return node.operator === PlusPlusToken || node.operator === MinusMinusToken ? node.operand : null;
}
