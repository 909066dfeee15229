/**
 * The container runtime for tests with pods: containerd 1.7, containerd 2.1 or CRI-O, as
 * `BALSA_TEST_CRI` selects. It does not use or change the machine's own.
 */
import { CONTAINERD_NEEDS, startContainerd } from "../containerd.ts";
import type { Need } from "../tools.ts";
import { CRIO_NEEDS, startCrio } from "./crio.ts";
import type { TestImage } from "./image.ts";
import { selectedRuntime } from "./selection.ts";

export { TEST_IMAGE } from "./image.ts";

export interface TestRuntime {
  /** As it names itself. */
  readonly name: "containerd" | "cri-o";
  readonly socketPath: string;
  /** The directory with its network configuration. */
  readonly networkDirectory: string;
  /** Ids of all containers and sandboxes that it keeps. */
  list(): Promise<readonly string[]>;
  /** Kills a container's first process without telling the runtime. */
  kill(id: string): Promise<void>;
  /** Adds images to the initial ones. */
  load(images: readonly TestImage[]): Promise<void>;
  /** Gives an image another name. */
  tag(image: string, name: string): Promise<void>;
  /** Ends it like a crash; its containers continue. */
  end(): Promise<void>;
  /** Starts it again. */
  start(): Promise<void>;
  /** Ends it with all that it runs, and removes its files. */
  stop(): Promise<void>;
}

export interface RuntimeOptions {
  /** Configures a network for pods, as another plugin would; by default Balsa does that. */
  readonly hasNetwork?: boolean;
  /** Directory of the CNI plugins; default: Debian's. */
  readonly pluginDirectory?: string;
  /** A registry on `localhost` without TLS. containerd accepts those by default. */
  readonly insecureRegistry?: string;
  /** CRI-O's registries for short names; default: only `docker.io`. */
  readonly searchRegistries?: readonly string[];
}

/** The flags that name its paths, for `up`, `agent` and `kubelet`. */
export function runtimeFlags({ networkDirectory, socketPath }: TestRuntime): string[] {
  return ["--cri", `unix://${socketPath}`, "--cni-conf-dir", networkDirectory];
}

const isCrio = selectedRuntime() === "crio";

/** The tools that `startRuntime` needs. */
export const RUNTIME_NEEDS: readonly Need[] = isCrio ? CRIO_NEEDS : CONTAINERD_NEEDS;

/**
 * Starts it, with its own images.
 * @param inside runs it inside this command, such as `nsenter --net=FILE`; its pods then have a
 *   default route to that namespace
 * Errors: throws with its log if it does not respond.
 */
export function startRuntime(
  inside: readonly string[] = [],
  options: RuntimeOptions = {},
): Promise<TestRuntime> {
  return isCrio ? startCrio(inside, options) : startContainerd(inside, options);
}
