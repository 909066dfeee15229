/**
 * PURE. Lists all fields of a CRI request. The kubelet's table of messages only provides names: a
 * field that it lacks is listed by its number, as `#18`.
 */
import { MESSAGES } from "../../../agents/kubelet/cri/messages.ts";
import { textsAt, type WireField, wireFields } from "../../fakes/cri_socket.ts";

/** Values by path, such as `config.mounts[/data].readonly`. */
export type Fields = ReadonlyMap<string, string>;

/** Lists whose order has no meaning; the first field of an item is its key. */
const KEYED = ["*KeyValue", "*Mount", "*Device"];

/** @param message its name in the table */
export function fieldsOf(message: string, bytes: Uint8Array): Fields {
  const fields = new Map<string, string>();
  for (const [path, value] of entriesOf(message, bytes)) {
    fields.set(path, fields.has(path) ? `${fields.get(path)} ${value}` : value);
  }
  return fields;
}

function entriesOf(message: string, bytes: Uint8Array): (readonly [string, string])[] {
  const declared = (MESSAGES[message] ?? []).map((field) => field.split(" "));
  return wireFields(bytes).flatMap(([number, value]): (readonly [string, string])[] => {
    const [name, , type] = declared.find(([, own]) => Number(own) === number) ??
      [`#${number}`, "", ""];
    if (typeof value === "bigint") return value === 0n ? [] : [[name, String(value)]];
    if (type === "map") return [[`${name}[${textsAt(value, 1)}]`, textsAt(value, 2).join()]];
    const inner = type.replace("*", "");
    if (!(inner in MESSAGES)) return [[name, textOf(value)]];
    const path = KEYED.includes(type) ? `${name}[${textsAt(value, 1)}]` : name;
    const entries = entriesOf(inner, value);
    // An empty message has a meaning: user 0, or the default profile.
    if (entries.length === 0) return [[path, "{}"]];
    return entries.map(([below, text]) => [`${path}.${below}`, text]);
  });
}

function textOf(value: Exclude<WireField[1], bigint>): string {
  return JSON.stringify(new TextDecoder().decode(value)).slice(1, -1);
}
