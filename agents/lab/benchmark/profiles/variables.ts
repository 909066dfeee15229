/** PURE. Replaces `${name}` in the texts of a profile. */
export type Variables = Readonly<Record<string, string | number>>;

const VARIABLE = /\$(\$?)\{([^{}]*)\}/g;
const NUMBER = /^\$\{(\w+):number\}$/;

/**
 * A text that is only `${name:number}` becomes a number, and `$${` is a literal `${`.
 * @param value texts, lists and objects
 * Errors: throws SyntaxError for an unknown variable.
 */
export function expand<T>(value: T, variables: Variables): T {
  if (typeof value === "string") return expandText(value, variables) as T;
  if (Array.isArray(value)) return value.map((item) => expand(item, variables)) as T;
  if (typeof value !== "object" || value === null) return value;
  const entries = Object.entries(value).map(([key, item]) => [key, expand(item, variables)]);
  return Object.fromEntries(entries);
}

function expandText(text: string, variables: Variables): string | number {
  const valueOf = (name: string) => {
    if (Object.hasOwn(variables, name)) return variables[name];
    const known = Object.keys(variables).join(", ");
    throw new SyntaxError(`unknown variable \${${name}}; known here: ${known}`);
  };
  const name = NUMBER.exec(text)?.[1];
  if (name !== undefined) {
    if (typeof valueOf(name) === "number") return valueOf(name);
    throw new SyntaxError(`variable \${${name}} is not a number`);
  }
  return text.replace(
    VARIABLE,
    (all, escape, name) => escape === "" ? String(valueOf(name)) : all.slice(1),
  );
}
