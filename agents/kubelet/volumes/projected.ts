/**
 * Projected volumes: several sources in one directory, such as tokens of service accounts and
 * certificates, which expire.
 * Source: pkg/volume/projected/projected.go (v1.36).
 */
import type { KubeObject } from "../../api/meta.ts";
import type { PodVolume, RenewAt, Source, VolumeContext } from "./contract.ts";
import { downwardFiles } from "./downward_api.ts";
import { type FileContents, fileVolume } from "./file_volume.ts";
import { DEFAULT_MODE, objectFiles } from "./object_files.ts";
import type { VolumeFile } from "./write_files.ts";

const DEFAULT_TOKEN_SECONDS = 3600;
/** A credential for one user is not readable for others. */
const PRIVATE_MODE = 0o600;

export const projected = fileVolume(
  { name: "projected", isInMemory: true },
  async (volume, context) => {
    const files: VolumeFile[] = [];
    let renewAtMillis: RenewAt = Infinity;
    for (const [index, source] of (volume.source.sources ?? []).entries()) {
      const contents = await contentsOf(source, index, volume, context);
      files.push(...contents.files);
      renewAtMillis = Math.min(renewAtMillis, contents.renewAtMillis ?? Infinity);
    }
    return { files, renewAtMillis };
  },
);

async function contentsOf(
  source: Source,
  index: number,
  { name, pod, source: { defaultMode = DEFAULT_MODE } }: PodVolume,
  context: VolumeContext,
): Promise<FileContents> {
  const [[kind, own]] = Object.entries<Source>(source);
  const { credentials } = context;
  const fileOf = (path: string, text: string) => credentialFile(pod, { path, text, defaultMode });
  switch (kind) {
    case "configMap":
    case "secret":
      return { files: await objectFiles(kind, { defaultMode, ...own }, context) };
    case "downwardAPI":
      return { files: downwardFiles(pod, { defaultMode, ...own }, context) };
    case "serviceAccountToken": {
      const { audience, expirationSeconds = DEFAULT_TOKEN_SECONDS } = own;
      const { token, renewAtMillis } = await context.token(pod, { audience, expirationSeconds });
      return { files: [fileOf(own.path, token)], renewAtMillis };
    }
    case "clusterTrustBundle":
      if (credentials === undefined) break;
      return { files: [fileOf(own.path, await credentials.trustBundle(pod, own))] };
    case "podCertificate": {
      if (credentials === undefined) break;
      const { chain, key, renewAtMillis } = await credentials.certificate(
        pod,
        `${name}/${index}`,
        own,
        context.renew,
      );
      const texts = [
        [own.credentialBundlePath, key + chain],
        [own.keyPath, key],
        [own.certificateChainPath, chain],
      ];
      const files = texts.filter(([path]) => path).map(([path, text]) => fileOf(path, text));
      return { files, renewAtMillis };
    }
  }
  throw new Error(`projected source ${kind} is not supported on this node`);
}

function credentialFile(
  pod: KubeObject,
  { path, text, defaultMode }: { path: string; text: string; defaultMode: number },
): VolumeFile {
  const owner = onlyUser(pod);
  const isPrivate = owner !== undefined || pod.spec.securityContext?.fsGroup !== undefined;
  const mode = isPrivate ? PRIVATE_MODE : defaultMode;
  return { path, bytes: new TextEncoder().encode(text), mode, owner };
}

/** The common user of all containers; undefined if one has none, or they differ. */
function onlyUser({ spec }: KubeObject): number | undefined {
  const users = [...spec.initContainers ?? [], ...spec.containers ?? []].map((container: Source) =>
    container.securityContext?.runAsUser ?? spec.securityContext?.runAsUser
  );
  return users.every((user) => user === users[0]) ? users[0] : undefined;
}
