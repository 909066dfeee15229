/** The thread of a run's clients: the load and the scheduler, over HTTPS. */
import { createHttpsClient, type HttpsClientOptions } from "../../agents/client/https.ts";
import type { DataItem } from "../harness/result.ts";
import { runClients } from "./clients.ts";
import { NotServed } from "../../agents/lab/benchmark/workloads/object_writer.ts";
import { Meters } from "./meters.ts";
import type { Selected } from "../../agents/lab/benchmark/workloads/workload.ts";

export type ClientsTask =
  & Required<Pick<HttpsClientOptions, "server" | "ca" | "certificate" | "privateKey">>
  & {
    readonly selected: Selected;
  };

export type ClientsNews =
  | { readonly kind: "measuring" | "measured" }
  | { readonly kind: "done"; readonly items: readonly DataItem[] }
  | { readonly kind: "notServed" | "failed"; readonly message: string };

const scope = self as unknown as {
  onmessage: (event: MessageEvent<ClientsTask>) => void;
  postMessage(news: ClientsNews): void;
};

scope.onmessage = async ({ data: { selected, ...options } }) => {
  const opened: { close(): void }[] = [];
  const clientOf = () => {
    const client = createHttpsClient(options);
    opened.push(client);
    return client;
  };
  const meters = new Meters((kind) => scope.postMessage({ kind }));
  try {
    const items = await runClients(selected, clientOf, meters);
    for (const client of opened) client.close();
    scope.postMessage({ kind: "done", items });
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    scope.postMessage({ kind: error instanceof NotServed ? "notServed" : "failed", message });
  }
};
