/** Finds the container runtime for this machine's pods, and skips one that is in use. */
import { pods } from "../api/resources.ts";
import type { Client } from "../client/client.ts";
import type { RuntimeChoice } from "../flags/up_flags.ts";
import type { ContainerRuntime } from "../kubelet/runtime_port.ts";
import { StartupError } from "../machine/startup_error.ts";

/** Default sockets of CRI-O and containerd. */
const USUAL_SOCKETS = ["/run/crio/crio.sock", "/run/containerd/containerd.sock"];

export interface FoundRuntime {
  readonly runtime: ContainerRuntime;
  readonly identity: { readonly name: string; readonly version: string };
  /** Path of its socket. */
  readonly path: string;
}

/**
 * @returns the first existing default socket.
 * Errors: rejects with StartupError
 */
export async function usualSocket(): Promise<string> {
  for (const path of USUAL_SOCKETS) if (await exists(path)) return path;
  throw new StartupError(
    `no container runtime listens at ${USUAL_SOCKETS.join(" or ")}`,
    "start CRI-O or containerd, or set its socket with --cri",
  );
}

export type RuntimeSearch =
  | { readonly kind: "found" } & FoundRuntime
  | { readonly kind: "none"; readonly reasons: readonly string[] };

/** The node that would use the runtime. */
export interface RuntimeUser {
  /** The kubelet's directory. */
  readonly root: string;
  /** The node's name. */
  readonly name: string;
  readonly client: Client;
}

/**
 * Finds the configured runtime, or with `auto` the first one at a default socket that nothing else
 * uses.
 * Errors: rejects with StartupError if the configured one does not respond.
 */
export async function findRuntime(cri: RuntimeChoice, user: RuntimeUser): Promise<RuntimeSearch> {
  if (cri.kind === "none") return { kind: "none", reasons: [] };
  if (cri.kind === "socket") return { kind: "found", ...await connectRuntime(cri.path, user.root) };
  if (Deno.build.os !== "linux") return { kind: "none", reasons: ["containers need Linux"] };
  const reasons: string[] = [];
  for (const path of USUAL_SOCKETS) {
    if (await connectProblem(path) === "permission denied") {
      reasons.push(`permission denied for unix://${path} (try sudo)`);
      continue;
    }
    const found = await connectRuntime(path, user.root).catch(() => null);
    if (found === null) continue;
    if (!await isInUse(found.runtime, user)) return { kind: "found", ...found };
    found.runtime.close();
    reasons.push(
      `${found.identity.name} runs pods of another kubelet (--cri unix://${path} uses it all the same)`,
    );
  }
  return {
    kind: "none",
    reasons: reasons.length > 0 ? reasons : ["no container runtime responds"],
  };
}

/** Errors: rejects with StartupError if the socket can't be used, or no runtime responds there. */
export async function connectRuntime(path: string, root: string): Promise<FoundRuntime> {
  const problem = await connectProblem(path);
  if (problem === "permission denied") {
    throw new StartupError(
      `permission denied for the container runtime's socket unix://${path}`,
      "start this as root, for example with sudo",
    );
  }
  const refuse = (reason: string) =>
    new StartupError(
      `no container runtime responds at unix://${path}${reason}`,
      "start CRI-O or containerd, or set the socket of a running one",
    );
  if (problem !== null) throw refuse(`: ${problem}`);
  const { connectCri } = await import("../kubelet/cri/cri_client.ts");
  const runtime = connectCri(path, root);
  try {
    return { runtime, identity: await runtime.version(), path };
  } catch (error) {
    runtime.close();
    const { message } = error as Error;
    throw refuse(message.includes(path) ? "" : `: ${message}`);
  }
}

/** @returns the reason why this process can't connect to a socket, or null */
async function connectProblem(path: string): Promise<string | null> {
  try {
    (await Deno.connect({ transport: "unix", path })).close();
    return null;
  } catch (error) {
    const { NotFound, PermissionDenied } = Deno.errors;
    if (error instanceof PermissionDenied) return "permission denied";
    return error instanceof NotFound ? "no such socket" : "no program listens there";
  }
}

/** True if there are sandboxes that neither this kubelet created nor this cluster has. */
async function isInUse(runtime: ContainerRuntime, { client, name }: RuntimeUser): Promise<boolean> {
  const foreign = (await runtime.listSandboxes()).filter(({ isForeign }) => isForeign);
  if (foreign.length === 0) return false;
  // Sandboxes of an older version have no label for their owner.
  const { items } = await client.list(pods, { fieldSelector: `spec.nodeName=${name}` });
  const known = new Set(items.map(({ metadata }) => metadata.uid));
  return foreign.some(({ podUid }) => !known.has(podUid));
}

async function exists(path: string): Promise<boolean> {
  try {
    await Deno.stat(path);
    return true;
  } catch {
    return false;
  }
}
