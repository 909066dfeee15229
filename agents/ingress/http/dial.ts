/** Addresses of endpoints, and TLS connections to those that a BackendTLSPolicy covers. */
import { checkServerIdentity, connect, type PeerCertificate, type TLSSocket } from "node:tls";

/** How a backend is verified. */
export interface BackendTls {
  /** Differs if any other member does; has no spaces. */
  readonly id: string;
  /** PEM; null = the CAs that this program trusts. */
  readonly ca: string | null;
  /** Sent as the server name. */
  readonly hostname: string;
  /** The certificate must have one of these or of `uris`. */
  readonly hostnames: readonly string[];
  readonly uris: readonly string[];
  readonly clientPair?: { readonly certificate: string; readonly key: string };
}

/** @param address `10.42.0.7:8080`, `[fd00::7]:8080` */
export function splitAddress(address: string): { readonly name: string; readonly port: number } {
  const split = address.lastIndexOf(":");
  const name = address.slice(0, split).replace(/^\[|\]$/g, "");
  return { name, port: Number(address.slice(split + 1)) };
}

/** The socket fails unless the backend's certificate is from one of the CAs, for one of the names. */
export function connectBackendTls(
  place: { readonly host: string; readonly port: number; readonly ALPNProtocols?: string[] },
  { ca, clientPair, hostname, hostnames, uris }: BackendTls,
): TLSSocket {
  const check = (_: string, certificate: PeerCertificate) => {
    // Entries with special characters are quoted, and their commas are escaped.
    const entries = (certificate.subjectaltname ?? "").split(", ");
    const hasName = entries.some((one) => one.startsWith("DNS:")) &&
      hostnames.some((name) => checkServerIdentity(name, certificate) === undefined);
    if (hasName || uris.some((uri) => entries.includes(`URI:${uri}`))) return undefined;
    return new Error(`its certificate is not for ${[...hostnames, ...uris].join(" or ")}`);
  };
  return connect({
    ...place,
    ...(ca === null ? {} : { ca }),
    ...(clientPair && { cert: clientPair.certificate, key: clientPair.key }),
    servername: hostname,
    rejectUnauthorized: true,
    checkServerIdentity: check,
  });
}
