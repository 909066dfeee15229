/**
 * Resources that are served once --runtime-config switches them on, as upstream has it.
 * Source: DefaultAPIResourceConfigSource of pkg/controlplane/instance.go (v1.37).
 */
import type { Resource } from "../resource.ts";
import { storageVersionMigrationsV1beta1 } from "./migrations.ts";

export const optionalResources: readonly Resource[] = [storageVersionMigrationsV1beta1];
