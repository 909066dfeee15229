/**
 * Runs the clients in their own thread. The two threads communicate only over HTTPS on loopback.
 */
import type { ApiServer } from "../../agents/apiserver/mod.ts";
import type { DataItem } from "../harness/result.ts";
import type { ClientsNews, ClientsTask } from "./clients_worker.ts";
import { NotServed } from "../../agents/lab/benchmark/workloads/object_writer.ts";
import { StallMeter } from "./meters.ts";
import type { Selected } from "../../agents/lab/benchmark/workloads/workload.ts";

/** Errors: rejects with NotServed, or with the error that ended the run. */
export async function runClientsThread(
  selected: Selected,
  { api, port }: { readonly api: ApiServer; readonly port: number },
): Promise<readonly DataItem[]> {
  const worker = new Worker(new URL("./clients_worker.ts", import.meta.url), { type: "module" });
  const task: ClientsTask = {
    selected,
    server: `https://127.0.0.1:${port}`,
    ca: api.pki.ca.certificate,
    certificate: api.pki.admin.certificate,
    privateKey: api.pki.admin.key,
  };
  try {
    return await new Promise((resolve, reject) => {
      const stall = new StallMeter();
      const stalls: number[] = [];
      worker.onmessage = ({ data }: MessageEvent<ClientsNews>) => {
        switch (data.kind) {
          case "measuring":
            return stall.start();
          case "measured":
            return void stalls.push(stall.stop());
          case "done":
            return resolve(withServerStalls(data.items, stalls));
          case "notServed":
            return reject(new NotServed(data.message));
          case "failed":
            return reject(new Error(data.message));
        }
      };
      worker.onerror = (event) => {
        event.preventDefault();
        reject(new Error(event.message));
      };
      worker.postMessage(task);
    });
  } finally {
    worker.terminate();
  }
}

/** @param stalls milliseconds, one for each time that the clients measured */
function withServerStalls(
  items: readonly DataItem[],
  stalls: readonly number[],
): readonly DataItem[] {
  let next = 0;
  return items.flatMap((item) => {
    if (item.labels.Metric !== "LongestStall") return [item];
    const labels = { ...item.labels, Metric: "LongestServerStall" };
    return [item, { ...item, data: { Average: stalls[next++] }, labels }];
  });
}
