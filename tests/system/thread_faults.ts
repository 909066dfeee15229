/**
 * Faults of a server's threads, for Deno's `--preload`. The variable `THREAD_FAULT` selects one, and
 * SIGUSR2 starts it:
 * - `block`: the main thread is blocked for 5 s;
 * - `fail`: the store's thread throws;
 * - `slow`: from then on, each sync of a file takes 100 ms more.
 */
const fault = Deno.env.get("THREAD_FAULT");
const BLOCK_MILLIS = 5_000;
const SYNC_MILLIS = 100;

function block(millis: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, millis);
}

function delaySyncs(): void {
  const { prototype } = Deno.FsFile;
  const { syncData, syncDataSync } = prototype;
  prototype.syncData = async function (): Promise<void> {
    await syncData.call(this);
    await new Promise((resolve) => setTimeout(resolve, SYNC_MILLIS));
  };
  prototype.syncDataSync = function (): void {
    console.log("fault: a sync blocks its thread");
    syncDataSync.call(this);
    block(SYNC_MILLIS);
  };
}

const FAULTS = "thread-faults";

/** The store's thread loads this module before its own. */
function onMainThread(): void {
  globalThis.Worker = class extends Worker {
    constructor(url: string | URL, options?: WorkerOptions) {
      const source = `import "${import.meta.url}"; import "${url}";`;
      const isStore = String(url).includes("store_worker");
      super(isStore ? `data:text/javascript,${encodeURIComponent(source)}` : url, options);
    }
  };
  Deno.addSignalListener("SIGUSR2", () => {
    console.log("fault: started");
    new BroadcastChannel(FAULTS).postMessage(null);
    if (fault === "slow") delaySyncs();
    if (fault !== "block") return;
    block(BLOCK_MILLIS);
    console.log("fault: ended");
  });
}

function onStoreThread(): void {
  new BroadcastChannel(FAULTS).onmessage = () => {
    if (fault === "fail") throw new Error("planted failure");
    if (fault === "slow") delaySyncs();
  };
}

if ("WorkerGlobalScope" in globalThis) onStoreThread();
else onMainThread();
