/**
 * Creates the StorageClass `local-path`, as the default unless there is another. An existing class
 * is not changed.
 */
import { LOCAL_PATH } from "../../api/kinds/storage/local_path.ts";
import { isDefaultClass } from "../../api/kinds/storage/storage_class.ts";
import { storageClasses } from "../../api/resources.ts";
import { nullIfNotFound } from "../../api/status.ts";
import type { Client } from "../../client/client.ts";

const NAME = "local-path";

/** Errors: rejects with ApiError. */
export async function provideLocalPath(client: Client): Promise<void> {
  // --runtime-config may have switched them off.
  const classes = await client.list(storageClasses).catch(nullIfNotFound);
  if (classes === null) return;
  const { items } = classes;
  if (items.some(({ metadata }) => metadata.name === NAME)) return;
  const isDefault = String(!items.some(isDefaultClass));
  await client.create(storageClasses, {
    apiVersion: "storage.k8s.io/v1",
    kind: "StorageClass",
    metadata: {
      name: NAME,
      annotations: { "storageclass.kubernetes.io/is-default-class": isDefault },
    },
    provisioner: LOCAL_PATH,
    reclaimPolicy: "Delete",
    volumeBindingMode: "WaitForFirstConsumer",
    allowVolumeExpansion: true,
  });
}
