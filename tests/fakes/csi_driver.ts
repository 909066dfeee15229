/**
 * A CSI driver on unix sockets, as its pod would run it on a node. A volume has a file that contains
 * the volume's ID. A block volume is a copy of the device node in the volume's attribute `device`.
 */
import { join } from "node:path";
import { mustRun, runProgram } from "../../agents/machine/program.ts";
import { CSI_NODE } from "../../agents/kubelet/csi/protocol.ts";
import { REGISTRATION } from "../../agents/kubelet/plugins/registry.ts";
import type { Service } from "../../agents/runtime/grpc/service.ts";
import { serveOnSocket } from "../../agents/runtime/grpc/service_server.ts";

export const CSI_DRIVER = "files.csi.example";
const STAGE_AND_EXPAND = [1, 3];

type Request = Readonly<Record<string, string>> & {
  readonly volumeContext: Readonly<Record<string, string>>;
  readonly volumeCapability: { readonly block?: object | null };
};
type Handlers = Readonly<Record<string, (request: Request) => object | Promise<object>>>;

export class FakeCsiDriver {
  /** The called methods with their requests, in order. */
  readonly calls: { readonly method: string; readonly request: Request }[] = [];
  /** The kubelet's result of the registration. */
  registration: { readonly pluginRegistered?: boolean; readonly error?: string } = {};
  /** The errors of failing calls, by method. */
  readonly faults = new Map<string, Error>();
  maxVolumes = 7;
  nodeId = "machine-1";
  topology: Readonly<Record<string, string>> = { "files.csi.example/rack": "r1" };
  readonly #stops: (() => Promise<void>)[] = [];
  readonly #mounts: boolean;

  /** @param options.mounts true if each volume is a tmpfs; needs the kubelet's mount namespace */
  constructor({ mounts = false }: { readonly mounts?: boolean } = {}) {
    this.#mounts = mounts;
  }

  /** @param root the kubelet's directory */
  async start(root: string): Promise<void> {
    const endpoint = join(root, "plugins", CSI_DRIVER, "csi.sock");
    await this.#serve(endpoint, CSI_NODE, this.#node());
    const registration = join(root, "plugins_registry", `${CSI_DRIVER}-reg.sock`);
    const plugin = { type: "CSIPlugin", name: CSI_DRIVER, endpoint, supportedVersions: ["1.0.0"] };
    await this.#serve(registration, REGISTRATION, {
      GetInfo: () => plugin,
      NotifyRegistrationStatus: (status) => {
        this.registration = status as object;
        return {};
      },
    });
  }

  async stop(): Promise<void> {
    await Promise.all(this.#stops.splice(0).map((stop) => stop()));
  }

  #node(): Handlers {
    return {
      NodeGetInfo: () => ({
        nodeId: this.nodeId,
        maxVolumesPerNode: this.maxVolumes,
        accessibleTopology: { segments: this.topology },
      }),
      NodeGetCapabilities: () => ({
        capabilities: STAGE_AND_EXPAND.map((type) => ({ rpc: { type } })),
      }),
      NodeStageVolume: ({ stagingTargetPath }) => this.#mounts ? mount("", stagingTargetPath) : {},
      NodeUnstageVolume: ({ stagingTargetPath }) => this.#mounts ? unmount(stagingTargetPath) : {},
      NodePublishVolume: async (request) => {
        const { stagingTargetPath, targetPath, volumeCapability, volumeContext, volumeId } =
          request;
        if (volumeCapability.block) {
          await makeNode(targetPath, volumeContext.device);
          return {};
        }
        await Deno.mkdir(targetPath, { recursive: true });
        if (this.#mounts) await mount(stagingTargetPath, targetPath);
        const text = `${JSON.stringify({ volumeId, ...volumeContext })}\n`;
        await Deno.writeTextFile(join(targetPath, "volume"), text);
        return {};
      },
      NodeUnpublishVolume: async ({ targetPath }) => {
        if (this.#mounts) await unmount(targetPath);
        await Deno.remove(targetPath, { recursive: true }).catch(() => {});
        return {};
      },
      NodeExpandVolume: () => ({}),
    };
  }

  async #serve(socketPath: string, service: Service, responses: Handlers): Promise<void> {
    const noted = Object.entries(responses).map(([method, answer]) => [
      method,
      (request: Request) => {
        this.calls.push({ method, request });
        if (this.faults.has(method)) throw this.faults.get(method);
        return answer(request);
      },
    ]);
    const served = { answers: Object.fromEntries(noted) };
    this.#stops.push(await serveOnSocket<Request>(socketPath, service, served));
  }
}

async function isMounted(path: string): Promise<boolean> {
  return (await runProgram(["mountpoint", "-q", path])).success;
}

/** @param source a directory; empty = a new tmpfs */
async function mount(source: string, target: string): Promise<object> {
  const what = source ? ["--bind", source] : ["-t", "tmpfs", "disk"];
  if (!await isMounted(target)) await mustRun(["mount", ...what, target]);
  return {};
}

async function unmount(target: string): Promise<object> {
  if (await isMounted(target)) await mustRun(["umount", target]);
  return {};
}

/** Source: makedev(3) for the numbers. */
async function makeNode(path: string, device: string): Promise<void> {
  const { rdev } = await Deno.stat(device);
  const numbers = [rdev! >> 8 & 0xfff, rdev! & 0xff].map(String);
  const { success } = await new Deno.Command("mknod", { args: [path, "b", ...numbers] }).output();
  if (!success) throw new Error(`mknod could not make ${path}`);
}
