/** One stage of a request for the audit backends, in each format that they need. */

/** Members of an audit.k8s.io/v1 Event apart from the objects of request and response. */
export interface EventMembers {
  readonly auditID: string;
  readonly stage: string;
  readonly requestURI: string;
  readonly verb: string;
  readonly user: EventUser;
  readonly impersonatedUser?: EventUser;
  readonly sourceIPs: readonly string[];
  readonly userAgent?: string;
  readonly objectRef?: { readonly namespace?: string };
  readonly responseStatus?: { readonly code?: number };
  readonly requestReceivedTimestamp: string;
  readonly annotations?: Readonly<Record<string, string>>;
}

export interface EventUser {
  readonly username?: string;
  readonly groups?: readonly string[];
}

/** Maximum size of the objects of one event, and of the events with objects in a backend's buffer. */
export const MAX_OBJECT_BYTES = 64 * 1024 * 1024;
/** Annotation of an event whose objects were removed. */
export const TRUNCATED = "audit.k8s.io/truncated";

export class AuditEvent {
  readonly #members: EventMembers;
  readonly #objects: string;
  readonly #mayHaveObjects: boolean;
  #json: string | null = null;

  /**
   * @param objects JSON members to append, each after a comma; "" = none
   * @param mayHaveObjects whether its level includes them
   */
  constructor(members: EventMembers, objects: string, mayHaveObjects: boolean) {
    this.#members = members;
    this.#objects = objects;
    this.#mayHaveObjects = mayHaveObjects;
  }

  get json(): string {
    return this.#json ??= `${JSON.stringify(this.#members).slice(0, -1)}${this.#objects}}`;
  }

  /** The event without its objects, marked as truncated; null if its level does not include any. */
  truncated(): AuditEvent | null {
    if (!this.#mayHaveObjects) return null;
    const annotations = { ...this.#members.annotations, [TRUNCATED]: "true" };
    return new AuditEvent({ ...this.#members, annotations }, "", false);
  }

  get isTruncated(): boolean {
    return this.#members.annotations?.[TRUNCATED] !== undefined;
  }

  /** @returns this event if it has no objects */
  withoutObjects(): AuditEvent {
    return this.#objects === "" ? this : this.truncated() ?? this;
  }

  /**
   * The event as one line of text.
   * Source: apiserver's audit/format.go (v1.36).
   */
  get legacy(): string {
    const { user, impersonatedUser: as, objectRef, responseStatus, ...event } = this.#members;
    const quoted = (groups: readonly string[]) => groups.map((one) => JSON.stringify(one)).join();
    const groups = user.username && user.groups?.length ? quoted(user.groups) : "<none>";
    const shown = {
      id: event.auditID,
      stage: event.stage,
      ip: event.sourceIPs[0] ?? "<unknown>",
      method: event.verb,
      user: user.username || "<none>",
      groups,
      as: as === undefined ? "<self>" : as.username ?? "",
      asgroups: as?.groups === undefined ? "<lookup>" : quoted(as.groups),
      "user-agent": event.userAgent ?? "",
      namespace: objectRef?.namespace || "<none>",
      uri: event.requestURI,
      response: String(responseStatus?.code ?? "<deferred>"),
    };
    const fields = Object.entries(shown).map(([name, text]) => `${name}=${JSON.stringify(text)}`);
    return `${event.requestReceivedTimestamp} AUDIT: ${fields.join(" ")}`;
  }
}
