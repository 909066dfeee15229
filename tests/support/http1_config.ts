/** A configuration of the Kubernetes project's JavaScript client that uses HTTP/1.1. */
import { KubeConfig } from "@kubernetes/client-node";

type CreateOptions = KubeConfig["createDispatcherOptions"];

/** With HTTP/2, Deno can abort the client's process when a server stops (denoland/deno#36788). */
export class Http1Config extends KubeConfig {
  override createDispatcherOptions(...args: Parameters<CreateOptions>): ReturnType<CreateOptions> {
    const options = super.createDispatcherOptions(...args);
    if (options.type === "agent") Object.assign(options.connect, { allowH2: false });
    return options;
  }
}
