/** Parses the Go API types of Kubernetes. Comments are read for their markers only. */
import type { GoGroup, GoType } from "./go_types.ts";

const FIELD = /^\t(?:(\w+)\s+)?([\w.*[\]]+)\s+`([^`]*)`/;
/** `Name Type = "text"` */
const TYPED_CONSTANT = /^(?:const)?\s*(\w+)\s+(\w+)\s+= ("[^"]*")/;
/** `Name = Type("text")`, or `Name = Type(v1.Other)` */
const CONVERTED_CONSTANT = /^(?:const)?\s*(\w+)\s+= (\w+)\(("[^"]*"|\w+\.\w+)\)/;
const IMPORT =
  /^(?:import)?\s+(\w+ )?"k8s\.io\/(?:api|apimachinery\/pkg\/apis)\/([a-z]+)\/(v\d\w*)"/;

/**
 * @param source Go text.
 * @param key name of the group and version, `core.v1`.
 */
export function parseGoTypes(source: string, key: string): Map<string, GoType> {
  const types = new Map<string, GoType>();
  const packages = new Map<string, string>();
  let markers = new Map<string, string[]>();
  let open: GoType | null = null;
  for (const line of source.split("\n")) {
    const imported = IMPORT.exec(line);
    if (imported) packages.set(imported[1]?.trim() ?? imported[3], `${imported[2]}.${imported[3]}`);
    const marker = /^\s*\/\/\s*\+([\w:.]+(?:\(.*?\))?)(?:=(.*?))?\s*$/.exec(line);
    if (marker) {
      const values = markers.get(marker[1]) ?? [];
      markers.set(marker[1], [...values, marker[2] ?? ""]);
      continue;
    }
    if (/^\s*\/\//.test(line)) continue;
    if (open !== null) {
      if (line === "}") open = null;
      else readField({ line, into: open, markers, packages });
    } else {
      open = readDeclaration({ line, types, markers, packages, key });
    }
    if (line.trim() !== "" || open !== null) markers = new Map();
  }
  return types;
}

interface DeclarationLine {
  readonly line: string;
  readonly types: Map<string, GoType>;
  readonly markers: Map<string, string[]>;
  readonly packages: ReadonlyMap<string, string>;
  readonly key: string;
}

function readDeclaration({ line, types, markers, packages }: DeclarationLine): GoType | null {
  const constant = TYPED_CONSTANT.exec(line) ?? CONVERTED_CONSTANT.exec(line);
  if (constant) {
    const [, name, type, value] = constant;
    types.get(type)?.constants.set(name, value.startsWith('"') ? value : resolve(value, packages));
    return null;
  }
  const declared = /^type (\w+) (?:= )?(.+?)\s*(\/\/.*)?$/.exec(line);
  if (!declared || /^(interface|func)/.test(declared[2])) return null;
  const isStruct = declared[2].startsWith("struct");
  const type: GoType = {
    name: declared[1],
    fields: [],
    ...(isStruct ? {} : { underlying: resolve(declared[2], packages) }),
    constants: new Map(),
    isEnum: markers.has("enum"),
    isKind: false,
    atomicStruct: markers.get("structType")?.[0] === "atomic",
  };
  types.set(type.name, type);
  return isStruct && !declared[2].endsWith("}") ? type : null;
}

interface FieldLine {
  readonly line: string;
  readonly into: GoType;
  readonly markers: Map<string, string[]>;
  readonly packages: ReadonlyMap<string, string>;
}

function readField({ line, into, markers, packages }: FieldLine): void {
  const match = FIELD.exec(line);
  if (!match) return;
  const [, goName, goType, tags] = match;
  if (/TypeMeta$/.test(goType)) {
    into.isKind = true;
    return;
  }
  const json = /json:"([^"]*)"/.exec(tags)?.[1] ?? "";
  const [name, ...options] = json.split(",");
  if (name === "-") return;
  const protobuf = /protobuf:"([^"]*)"/.exec(tags)?.[1] ?? "";
  // Go inlines an embedded struct that has no name in JSON.
  const inline = options.includes("inline") || (goName === undefined && name === "");
  into.fields.push({
    name: inline ? goType.replace(/^.*\./, "") : name,
    number: Number(protobuf.split(",")[1] ?? 0),
    type: resolve(goType.replaceAll("*", ""), packages),
    pointer: goType.startsWith("*"),
    inline,
    omitEmpty: options.includes("omitempty") || options.includes("omitzero"),
    omitZero: options.includes("omitzero"),
    markers: new Map([...markers, ...tagMarkers(tags)]),
  });
}

/** Merge keys are in struct tags as well as in comments; upstream uses the tags. */
function tagMarkers(tags: string): [string, string[]][] {
  const found: [string, string[]][] = [];
  for (const tag of ["patchStrategy", "patchMergeKey"]) {
    const value = new RegExp(`${tag}:"([^"]*)"`).exec(tags)?.[1];
    if (value !== undefined) found.push([tag, [value]]);
  }
  return found;
}

const SPECIAL: Readonly<Record<string, string>> = {
  "resource.Quantity": "Quantity",
  "intstr.IntOrString": "IntOrString",
  "runtime.RawExtension": "Raw",
  "types.UID": "string",
  "types.NodeName": "string",
  "types.NamespacedName": "string",
};

function resolve(goType: string, packages: ReadonlyMap<string, string>): string {
  return goType.trim().replace(/\b(\w+)\.(\w+)/g, (whole, alias, name) => {
    if (SPECIAL[whole]) return SPECIAL[whole];
    const target = packages.get(alias);
    return target === undefined ? whole : `${target}.${name}`;
  });
}

/** @returns for each message its fields' numbers. */
export function parseProto(source: string): Map<string, Map<string, number>> {
  const messages = new Map<string, Map<string, number>>();
  let open: Map<string, number> | null = null;
  for (const line of source.split("\n")) {
    const message = /^message (\w+) \{/.exec(line);
    if (message) messages.set(message[1], open = new Map());
    const field = /^\s+(?:optional|repeated|map<[^>]*>|required)?.*?(\w+) = (\d+);/.exec(line);
    if (field && open !== null) open.set(field[1], Number(field[2]));
    if (line === "}") open = null;
  }
  return messages;
}

/** Go types and .proto files describe the same format; a difference is an error of this script. */
export function checkAgainstProto(group: GoGroup): void {
  for (const [name, fields] of group.messages) {
    const type = group.types.get(name);
    if (type === undefined || type.underlying !== undefined || type.fields.length === 0) continue;
    const mine = type.fields.filter((field) => field.number > 0).map((field) => field.number)
      .sort();
    const theirs = [...fields.values()].sort();
    if (mine.join() !== theirs.join()) {
      throw new Error(`${group.key}.${name}: numbers ${mine} in Go, ${theirs} in protobuf`);
    }
  }
}
