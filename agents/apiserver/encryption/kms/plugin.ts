/**
 * Calls a KMS plugin: KeyManagementService v2, over gRPC on a unix socket.
 * Source: apiserver's kmsv2/grpc_service.go (v1.36).
 */
import { ServiceClient } from "../../../runtime/grpc/service_client.ts";
import { KEY_MANAGEMENT } from "./messages.ts";

export interface PluginStatus {
  readonly version: string;
  /** `ok`, or the problem. */
  readonly healthz: string;
  /** The key that encrypts now. */
  readonly keyId: string;
}

/** A key encrypted by the plugin, with the metadata for decrypting it. */
export interface EncryptedKey {
  readonly ciphertext: Uint8Array;
  readonly keyId: string;
  readonly annotations: Readonly<Record<string, Uint8Array>>;
}

/** Errors: every call rejects with the error of the plugin, or of the connection. */
export interface KmsPlugin {
  status(): Promise<PluginStatus>;
  encrypt(plaintext: Uint8Array): Promise<EncryptedKey>;
  decrypt(encrypted: EncryptedKey): Promise<Uint8Array>;
  close(): void;
}

export interface KmsPluginOptions {
  readonly socketPath: string;
  /** Timeout of one call, including the connection. */
  readonly timeoutMillis: number;
}

export function connectKmsPlugin({ socketPath, timeoutMillis }: KmsPluginOptions): KmsPlugin {
  const client = new ServiceClient(`unix://${socketPath}`, KEY_MANAGEMENT);
  // A call during a restart of the plugin succeeds, if the plugin is back in time.
  const options = { timeoutMillis, waitForReady: true };
  return {
    status: () => client.call("Status", {}, options),
    encrypt: (plaintext) =>
      client.call("Encrypt", { plaintext, uid: crypto.randomUUID() }, options),
    async decrypt({ ciphertext, keyId, annotations }) {
      const request = { ciphertext, keyId, annotations, uid: crypto.randomUUID() };
      const { plaintext } = await client.call<{ plaintext: Uint8Array }>(
        "Decrypt",
        request,
        options,
      );
      return plaintext;
    },
    close: () => client.close(),
  };
}
