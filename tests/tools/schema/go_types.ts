/** Go API types of Kubernetes as they are read from their source, for the field tables. */

/** One field of a Go struct, as the tables need it. */
export interface GoField {
  readonly name: string;
  readonly number: number;
  /** Go type without pointers, packages resolved: `[]core.v1.Container`. */
  readonly type: string;
  readonly pointer: boolean;
  readonly inline: boolean;
  readonly omitEmpty: boolean;
  /** Structs are left out by this option alone. */
  readonly omitZero: boolean;
  readonly markers: ReadonlyMap<string, readonly string[]>;
}

export interface GoType {
  readonly name: string;
  readonly fields: GoField[];
  /** Set for named strings, slices and maps. */
  readonly underlying?: string;
  /** The constants of a named string by their names: a quoted text, or another constant's name. */
  readonly constants: Map<string, string>;
  readonly isEnum: boolean;
  isKind: boolean;
  readonly atomicStruct: boolean;
}

export interface GoGroup {
  /** `core.v1` */
  readonly key: string;
  readonly types: Map<string, GoType>;
  /** Messages of generated.proto: field numbers by JSON name, to check against. */
  readonly messages: ReadonlyMap<string, ReadonlyMap<string, number>>;
}
