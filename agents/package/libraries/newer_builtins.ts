/**
 * Adds the standard functions that the scheduler and the client use, where a runtime lacks them, as
 * Node 18 to 24 do. Existing ones stay.
 */

function add(target: object, members: object): void {
  for (const [name, value] of Object.entries(members)) {
    if (name in target) continue;
    Object.defineProperty(target, name, { value, writable: true, configurable: true });
  }
}

type Callback<Result = unknown> = (item: unknown, index: number) => Result;
type Items = IteratorObject<unknown>;

add(Symbol, {
  dispose: Symbol.for("nodejs.dispose"),
  asyncDispose: Symbol.for("nodejs.asyncDispose"),
});

for (const prototype of [Array.prototype, Object.getPrototypeOf(Uint8Array.prototype)]) {
  add(prototype, {
    toSorted(this: unknown[], compare?: (a: unknown, b: unknown) => number) {
      return this.slice().sort(compare);
    },
    toReversed(this: unknown[]) {
      return this.slice().reverse();
    },
  });
}

add(Array.prototype, {
  toSpliced(
    this: unknown[],
    ...args: [start: number, count: number, ...items: unknown[]]
  ): unknown[] {
    const copy = this.slice();
    copy.splice(...args);
    return copy;
  },
});

add(Map, {
  groupBy(items: Iterable<unknown>, keyOf: Callback) {
    const groups = new Map<unknown, unknown[]>();
    let index = 0;
    for (const item of items) {
      const key = keyOf(item, index++);
      (groups.get(key) ?? groups.set(key, []).get(key)!).push(item);
    }
    return groups;
  },
});

add(Set.prototype, {
  intersection(this: Set<unknown>, other: ReadonlySet<unknown>) {
    return new Set([...this].filter((item) => other.has(item)));
  },
  union(this: Set<unknown>, other: ReadonlySet<unknown>): Set<unknown> {
    return new Set([...this, ...other.keys()]);
  },
  isSubsetOf(this: Set<unknown>, other: ReadonlySet<unknown>): boolean {
    return [...this].every((item) => other.has(item));
  },
});

add(Promise, {
  withResolvers() {
    const settlers = {};
    const promise = new Promise((resolve, reject) => Object.assign(settlers, { resolve, reject }));
    return { promise, ...settlers };
  },
});

add(URL, {
  canParse(url: string, base?: string) {
    try {
      return Boolean(new URL(url, base));
    } catch {
      return false;
    }
  },
});

add(Object.getPrototypeOf(Object.getPrototypeOf([].values())), {
  *map(this: Items, convert: Callback) {
    let index = 0;
    for (const item of this) yield convert(item, index++);
  },
  *filter(this: Items, test: Callback) {
    let index = 0;
    for (const item of this) if (test(item, index++)) yield item;
  },
  *flatMap(this: Items, convert: Callback<Iterable<unknown>>) {
    let index = 0;
    for (const item of this) yield* convert(item, index++);
  },
  *take(this: Items, count: number) {
    if (count < 1) return;
    for (const item of this) {
      yield item;
      if (--count < 1) return;
    }
  },
  toArray(this: Items) {
    return [...this];
  },
  reduce(this: Items, ...args: [(sum: unknown, item: unknown) => unknown, unknown]) {
    return [...this].reduce(...args);
  },
  some(this: Items, test: Callback) {
    return !this.filter(test).take(1).next().done;
  },
  every(this: Items, test: Callback) {
    return !this.some((item, index) => !test(item, index));
  },
  find(this: Items, test: Callback) {
    return [...this.filter(test).take(1)][0];
  },
});

add(Uint8Array, {
  fromBase64(text: string, { alphabet = "base64" } = {}) {
    const isUrl = alphabet === "base64url";
    const standard = isUrl ? text.replaceAll("-", "+").replaceAll("_", "/") : text;
    return Uint8Array.from(atob(standard), (character) => character.charCodeAt(0));
  },
  fromHex(text: string) {
    if (/[^\da-f]/i.test(text) || text.length % 2 === 1) throw new SyntaxError("not hexadecimal");
    return Uint8Array.from(text.match(/../g) ?? [], (pair) => parseInt(pair, 16));
  },
});

add(Uint8Array.prototype, {
  toBase64(this: Uint8Array, { alphabet = "base64", omitPadding = false } = {}) {
    const text = btoa(Array.from(this, (byte) => String.fromCharCode(byte)).join(""));
    const padded = alphabet === "base64url" ? text.replaceAll("+", "-").replaceAll("/", "_") : text;
    return omitPadding ? padded.replace(/=+$/, "") : padded;
  },
  toHex(this: Uint8Array) {
    return Array.from(this, (byte) => byte.toString(16).padStart(2, "0")).join("");
  },
});
