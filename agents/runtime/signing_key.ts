/** Parses the private keys of CAs in their common formats. */
import { createPrivateKey, type KeyObject } from "node:crypto";
import { selectPem } from "../../store/base/tls/pem.ts";

/** Reads keys of kubeadm, openssl and Balsa: RSA or elliptic curves, PKCS #1, SEC 1 or #8. */
export async function importSigningKey(
  pem: string,
): Promise<{ signingKey: CryptoKey; signingAlgorithm: Algorithm }> {
  const key = createPrivateKey(selectPem(pem, "private key"));
  const signingAlgorithm = algorithmOf(key);
  const der = new Uint8Array(key.export({ format: "der", type: "pkcs8" }));
  const signingKey = await crypto.subtle.importKey("pkcs8", der, signingAlgorithm, false, ["sign"]);
  return { signingKey, signingAlgorithm };
}

function algorithmOf({ asymmetricKeyType, asymmetricKeyDetails }: KeyObject) {
  switch (asymmetricKeyType) {
    case "rsa":
      return { name: "RSASSA-PKCS1-v1_5", hash: "SHA-256" };
    case "ec": {
      const is384 = asymmetricKeyDetails?.namedCurve === "secp384r1";
      return is384
        ? { name: "ECDSA", namedCurve: "P-384", hash: "SHA-384" }
        : { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
    }
    case "ed25519":
      return { name: "Ed25519" };
    default:
      throw new Error(`the signer's key is of a type that can't sign: ${asymmetricKeyType}`);
  }
}
