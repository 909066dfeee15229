/** Files that flags name and a cluster can't start without: snapshots must have them too. */

/** In a data directory: the flags of the kubeadm cluster that it was restored from. */
export const KUBEADM_SETTINGS = "config/kubeadm.yaml";

type NamedFiles = Readonly<
  Record<
    | "configFile"
    | "admissionControlConfigFile"
    | "auditPolicyFile"
    | "authenticationConfig"
    | "authorizationConfig"
    | "encryptionProviderConfig"
    | "kubeletCertificateAuthority"
    | "schedulerConfig"
    | "tokenAuthFile",
    string | null
  >
>;

/** @returns paths by their own names */
export function namedFilesOf(flags: NamedFiles): ReadonlyMap<string, string> {
  const { configFile } = flags;
  const files = {
    "config.yaml": configFile,
    "config.yaml.d": configFile === null ? null : `${configFile}.d`,
    "admission-control-config-file": flags.admissionControlConfigFile,
    "audit-policy-file": flags.auditPolicyFile,
    "authentication-config": flags.authenticationConfig,
    "authorization-config": flags.authorizationConfig,
    "encryption-provider-config": flags.encryptionProviderConfig,
    "kubelet-certificate-authority": flags.kubeletCertificateAuthority,
    "scheduler-config": flags.schedulerConfig,
    "token-auth-file": flags.tokenAuthFile,
  };
  return new Map(
    Object.entries(files).filter((entry): entry is [string, string] => {
      return entry[1] !== null;
    }),
  );
}
