/** A cloud in memory, with all features that a provider can have. */
import type {
  BalancerRequest,
  CloudProvider,
  Instance,
} from "../../agents/addons/cloud/provider.ts";

export class FakeCloud implements CloudProvider {
  readonly name = "fake";
  /** The calls, in order. */
  readonly log: string[] = [];
  /** Machines by their node's name; missing ones are deleted. */
  readonly machines = new Map<string, Instance>();
  /** Nodes behind each service's load balancer. */
  readonly targets = new Map<string, readonly string[]>();
  /** Rejects while it is set. */
  fault: string | null = null;

  readonly instances = {
    find: ({ metadata }: { metadata: { name?: string } }) =>
      this.#do("", () => this.machines.get(metadata.name!) ?? null),
  };

  readonly balancers = {
    ensure: ({ service, nodes }: BalancerRequest) =>
      this.#do(`ensure ${service.metadata.name}`, () => {
        this.targets.set(service.metadata.name!, nodes.map(({ metadata }) => metadata.name!));
        return [{ hostname: `${service.metadata.name}.example.com` }];
      }),
    release: ({ metadata }: { metadata: { name?: string } }) =>
      this.#do(`release ${metadata.name}`, () => void this.targets.delete(metadata.name!)),
  };

  /** @param what for the log; empty = not logged */
  async #do<T>(what: string, work: () => T): Promise<T> {
    await Promise.resolve();
    if (what !== "") this.log.push(what);
    if (this.fault !== null) throw new Error(this.fault);
    return work();
  }
}
