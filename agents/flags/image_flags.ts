/**
 * Flags for the images of a node.
 * Source: upstream's kubelet, and k3s for --private-registry.
 */
import type { FlagTable, TableValues } from "../../store/base/flags/flag_table.ts";
import { file } from "../../store/base/flags/flag_types.ts";

// deno-fmt-ignore
export const IMAGE_FLAGS = {
  "image-dir": [file, "", "directory with archives of images (.tar, .tar.gz, .tar.zst), which are imported into the container runtime at the start and never garbage collected"],
  "private-registry": [file, "", "file with mirrors, CAs and credentials of registries, like k3s's registries.yaml"],
  "image-credential-provider-config": [file, "", "plugins that provide credentials for registries (CredentialProviderConfig file)"],
  "image-credential-provider-bin-dir": [file, "", "directory with the programs of those plugins"],
} as const satisfies FlagTable;

export type ImageFlags = TableValues<typeof IMAGE_FLAGS>;
