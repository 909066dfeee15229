/**
 * Tests of the side effects of a kubelet that plugins rely on. Each mock reacts to the same signal as
 * the programs that its test names.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { FAKE_DEVICE, startDevicePlugin } from "../../../tests/fakes/device_plugin.ts";
import { pod } from "../../../tests/fakes/pod_fixtures.ts";
import { until } from "../../../tests/until.ts";
import { serveOnSocket } from "../../runtime/grpc/service_server.ts";
import { DevicePlugins } from "../devices/device_plugins.ts";
import { type Plugin, PluginRegistry, REGISTRATION } from "./registry.ts";

const DEVICES = ["a", "b"].map((ID) => ({ ID, health: "Healthy" }));

const exists = (path: string) => Deno.lstat(path).then(() => true, () => false);

async function withRoot(run: (root: string) => Promise<void>): Promise<void> {
  const root = await Deno.makeTempDir();
  await run(root).finally(() => Deno.remove(root, { recursive: true }));
}

async function startKubelet(root: string): Promise<DevicePlugins> {
  const plugins = new DevicePlugins(root, { onChange: () => {} });
  await plugins.start();
  return plugins;
}

async function allocate(plugins: DevicePlugins, uid: string): Promise<string> {
  const spec = { name: "c", resources: { limits: { [FAKE_DEVICE]: "1" } } };
  const [access] = await plugins.allocate(pod({}, { metadata: { name: uid, uid } }), spec);
  return access.envs.DONGLES;
}

/** Watches the directory, so it misses everything if the kubelet replaces that. */
async function nextEvent(directory: string, kind: string, name: string): Promise<void> {
  for await (const event of Deno.watchFs(directory, { recursive: false })) {
    if (event.kind === kind && event.paths.some((path) => path.endsWith(`/${name}`))) return;
  }
}

interface Mock {
  readonly endpoint: string;
  /** Resolves when the plugin would register again. */
  readonly signal: (directory: string, endpoint: string) => Promise<void>;
}

const MOCKS: Readonly<Record<string, Mock>> = {
  "watches for the deletion of its socket, as Intel's do": {
    endpoint: "example.com-dongle.sock",
    signal: (directory, endpoint) => nextEvent(directory, "remove", endpoint),
  },
  "polls for its socket, as generic-device-plugin does": {
    endpoint: "gdp-ZX+h==-17.sock",
    signal: (directory, endpoint) => until(async () => !await exists(join(directory, endpoint))),
  },
  "watches for a new kubelet.sock, as NVIDIA's does": {
    endpoint: "nvidia-gpu.sock",
    signal: (directory) => nextEvent(directory, "create", "kubelet.sock"),
  },
};

for (const [name, { endpoint, signal }] of Object.entries(MOCKS)) {
  Deno.test(`devices return after a restart, and pods keep theirs, if the plugin ${name}`, () =>
    withRoot(async (root) => {
      const options = { endpoint, preStartRequired: false };
      let plugins = await startKubelet(root);
      const isOffered = () => plugins.amounts.allocatable[FAKE_DEVICE] === "2";
      let plugin = await startDevicePlugin(root, DEVICES, options);
      try {
        await until(isOffered);
        assert.equal(await allocate(plugins, "running"), "a");
        await plugins.stop();
        let hasNoticed = false;
        void signal(join(root, "device-plugins"), endpoint).then(() => hasNoticed = true);
        plugins = await startKubelet(root);
        await until(() => hasNoticed);
        assert.equal(await allocate(plugins, "running"), "a");
        // Deno deletes the path of a closed listener later; this file shows when it has.
        const path = join(root, "device-plugins", endpoint);
        await Deno.writeTextFile(path, "");
        await plugin.stop();
        await until(async () => !await exists(path));
        plugin = await startDevicePlugin(root, DEVICES, options);
        await until(isOffered);
        assert.equal(await allocate(plugins, "new"), "b");
        // Intel's plugins fail optional calls, and send each change to only one of their streams.
        assert.deepEqual([plugin.calls, plugin.watches()], [["allocate b"], 1]);
      } finally {
        await plugins.stop();
        await plugin.stop();
      }
    }));
}

Deno.test("a starting kubelet deletes only sockets, and only in device-plugins itself", () =>
  withRoot(async (root) => {
    const directory = join(root, "device-plugins");
    const sockets = ["device-plugins/old", "device-plugins/below/s", "plugins_registry/s", "s"];
    const stops = await Promise.all(
      sockets.map((path) => serveOnSocket(join(root, path), REGISTRATION, { answers: {} })),
    );
    await Deno.writeTextFile(join(directory, "file.sock"), "");
    await Deno.symlink(join(root, "s"), join(directory, "link.sock"));
    const plugins = await startKubelet(root);
    const names = await Array.fromAsync(Deno.readDir(directory), ({ name }) => name);
    const left = await Promise.all(sockets.map((path) => exists(join(root, path))));
    await Promise.all([plugins.stop(), ...stops.map((stop) => stop())]);
    assert.deepEqual(names.sort(), ["below", "file.sock", "kubelet.sock", "link.sock"]);
    assert.deepEqual(left, [false, true, true, true]);
  }));

Deno.test("the directories that drivers mount exist before the first driver", () =>
  withRoot(async (root) => {
    await new PluginRegistry(root, {}).sync();
    for (const name of ["plugins", "plugins_registry"]) {
      assert((await Deno.stat(join(root, name))).isDirectory);
    }
  }));

Deno.test("each new kubelet registers a driver that only waits, as node-driver-registrar and DRA drivers do", () =>
  withRoot(async (root) => {
    const statuses: unknown[] = [];
    const added: string[] = [];
    const stops = await Promise.all(
      ["CSIPlugin", "DRAPlugin"].map((type) =>
        serveOnSocket(join(root, "plugins_registry", `${type}-reg.sock`), REGISTRATION, {
          answers: {
            GetInfo: () => ({ type, name: "example.com", endpoint: `/${type}.sock` }),
            NotifyRegistrationStatus: (status) => (statuses.push(status), {}),
          },
        })
      ),
    );
    const handler = {
      add: ({ endpoint }: Plugin) => Promise.resolve(void added.push(endpoint)),
      remove: () => Promise.resolve(),
    };
    for (let start = 0; start < 2; start++) {
      const plugins = await startKubelet(root);
      const registry = new PluginRegistry(root, { CSIPlugin: handler, DRAPlugin: handler });
      await registry.sync();
      await registry.sync();
      await plugins.stop();
    }
    await Promise.all(stops.map((stop) => stop()));
    const twice = (endpoint: string) => [endpoint, endpoint];
    assert.deepEqual(added.sort(), ["/CSIPlugin.sock", "/DRAPlugin.sock"].flatMap(twice));
    assert.deepEqual(statuses, Array(4).fill({ pluginRegistered: true, error: "" }));
  }));
