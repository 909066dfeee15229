/** A client's credentials, and their renewal. */
import { bytesAsCharacters } from "../../api/text/header_text.ts";

export interface Credentials {
  /** Value of the `Authorization` header. */
  readonly authorization?: string;
  /** PEM of a client certificate and its key. */
  readonly certificate?: string;
  readonly privateKey?: string;
  /** PEM of the trusted CAs, if they are renewed too; else the client's. */
  readonly ca?: string;
}

/** Credentials that change while a client runs. */
export interface CredentialSource {
  /**
   * The current credentials; a promise if they must be fetched first.
   * Errors: throws or rejects with a message that contains the problem and its solution.
   */
  current(): Credentials | Promise<Credentials>;
  /** Called after a response 401; the next `current` can return others. */
  refused?(shown: Credentials): void;
}

export function bearer(token: string): string {
  return `Bearer ${token}`;
}

/** Source: RFC 7617, with the user and password in UTF-8. */
export function basic(username: string, password: string): string {
  return `Basic ${btoa(bytesAsCharacters(`${username}:${password}`))}`;
}
