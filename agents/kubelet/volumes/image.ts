/** The files of an image, read-only. The runtime mounts them; `startContainer` pulls the image. */
import type { Container, ImageVolumeSource, Pod } from "../../api/types.ts";
import { type ContainerConfig, isContainerdBefore, type RuntimeVersion } from "../runtime_port.ts";
import type { VolumeKind } from "./contract.ts";

export const image: VolumeKind<ImageVolumeSource> = {
  name: "image",
  setUp: ({ source }) => Promise.resolve({ image: source.reference ?? "" }),
};

/** PURE. The image volumes that a container mounts, for `ensureImage`. */
export function mountedImages(pod: Pod, container: Container): readonly Container[] {
  const names = new Set((container.volumeMounts ?? []).map(({ name }) => name));
  return (pod.spec.volumes ?? [])
    .filter((one) => one.image !== undefined && names.has(one.name))
    .map((one) => ({
      name: container.name,
      image: one.image?.reference,
      imagePullPolicy: one.image?.pullPolicy,
    }));
}

/**
 * PURE. Like a container's own image, those of volumes are referred to by ID.
 * @param ids by the names in the pod's spec
 */
export function withImageIds(
  { metadata: { annotations } }: Pod,
  mounts: ContainerConfig["mounts"],
  ids: ReadonlyMap<string, string>,
): ContainerConfig["mounts"] {
  return mounts.map((mount) => {
    if (mount.image === undefined) return mount;
    const { userSpecifiedImage } = mount.image;
    const image = ids.get(userSpecifiedImage) ?? userSpecifiedImage;
    return { ...mount, image: { image, userSpecifiedImage, annotations } };
  });
}

/** True if a runtime supports image volumes; others would ignore them silently. */
export function mountsImages(runtime: RuntimeVersion): boolean {
  return !isContainerdBefore(runtime, 2, 1);
}
