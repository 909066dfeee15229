/**
 * PURE. Keeps a route from reaching a listener's hosts through a more general listener, which would
 * evade `allowedRoutes`: all listeners of a port share one routing table.
 * Source: Gateway API 1.7, Listener, on the isolation of listeners.
 */
import { hostsOf, socketKey } from "../../streams/stream_routes.ts";
import { allowsRoutesOf, type ListenerContext, type PlannedListener } from "./plan_listeners.ts";

export class ListenerHosts {
  readonly #context: ListenerContext;
  /** The served listeners, by `#keyOf`. */
  readonly #byHost: ReadonlyMap<string, readonly PlannedListener[]>;

  constructor(listeners: readonly PlannedListener[], context: ListenerContext) {
    this.#context = context;
    this.#byHost = Map.groupBy(
      listeners.filter(({ isServed }) => isServed),
      (one) => this.#keyOf(one, hostnameOf(one)),
    );
  }

  /**
   * False if a more specific listener has the host, and does not allow routes of the namespace. A
   * listener of another Gateway counts only if it names exactly this host.
   */
  isOpenTo(namespace: string | undefined, host: string, through: PlannedListener): boolean {
    for (const name of hostsOf(host)) {
      if (name === hostnameOf(through)) break;
      const closer = (this.#byHost.get(this.#keyOf(through, name)) ?? [])
        .filter(({ gateway }) => gateway === through.gateway || !name.startsWith("*"));
      if (closer.length === 0) continue;
      return closer.some((one) => allowsRoutesOf(namespace, one, this.#context));
    }
    return true;
  }

  /** Listeners can name the proxy's own ports by two numbers. */
  #keyOf({ listener }: PlannedListener, host: string): string {
    const { HTTP, HTTPS } = this.#context.ports;
    const own = listener.protocol === "HTTP" ? HTTP : HTTPS;
    const port = own.includes(listener.port) ? own[0] : listener.port;
    return `${socketKey({ ...listener, port })} ${host}`;
  }
}

function hostnameOf({ listener }: PlannedListener): string {
  return listener.hostname?.toLowerCase() ?? "";
}
