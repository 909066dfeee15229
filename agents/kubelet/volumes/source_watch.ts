/** Watches the ConfigMaps and Secrets that the volumes of this node's pods use. */
import type { KubeObject } from "../../api/meta.ts";
import { configMaps, secrets } from "../../api/resources.ts";
import type { Client } from "../../client/client.ts";
import type { Clock } from "../../machine/clock.ts";
import { Informer } from "../../client/informer.ts";
import type { Source } from "./contract.ts";

interface Followed {
  readonly informer: Informer;
  /** UIDs of the pods that show it. */
  readonly pods: Set<string>;
}

export interface SourceWatchOptions {
  readonly client: Client;
  readonly clock: Clock;
  /** Called with the pod's UID when something that its volumes show has changed. */
  readonly onChange: (podUid: string) => void;
}

export class SourceWatch {
  readonly #options: SourceWatchOptions;
  readonly #followed = new Map<string, Followed>();

  constructor(options: SourceWatchOptions) {
    this.#options = options;
  }

  /** Volumes of a pod don't change, so once is enough. */
  follow(pod: KubeObject): void {
    const uid = String(pod.metadata.uid);
    for (const { kind, name } of referencesOf(pod)) {
      const key = `${kind} ${pod.metadata.namespace}/${name}`;
      let followed = this.#followed.get(key);
      if (followed === undefined) {
        followed = this.#open(kind, { namespace: pod.metadata.namespace, name });
        this.#followed.set(key, followed);
      }
      followed.pods.add(uid);
    }
  }

  /** The pod was deleted. */
  forget(podUid: string): void {
    for (const [key, { informer, pods }] of this.#followed) {
      if (!pods.delete(podUid) || pods.size > 0) continue;
      informer.stop();
      this.#followed.delete(key);
    }
  }

  stop(): void {
    for (const { informer } of this.#followed.values()) informer.stop();
    this.#followed.clear();
  }

  /** One watch per object, because a node is not permitted to see the others. */
  #open(
    kind: Reference["kind"],
    { namespace, name }: { readonly namespace?: string; readonly name: string },
  ): Followed {
    const { client, clock, onChange } = this.#options;
    const pods = new Set<string>();
    const informer = new Informer({
      client,
      clock,
      resource: kind === "secret" ? secrets : configMaps,
      namespace,
      fieldSelector: `metadata.name=${name}`,
    });
    informer.addHandler(() => {
      for (const uid of pods) onChange(uid);
    });
    informer.start();
    return { informer, pods };
  }
}

interface Reference {
  readonly kind: "configMap" | "secret";
  readonly name: string;
}

function referencesOf(pod: KubeObject): Reference[] {
  const sources = (pod.spec.volumes ?? []).flatMap((volume: Source) => [
    { ...volume, secret: volume.secret && { name: volume.secret.secretName } },
    ...volume.projected?.sources ?? [],
  ]);
  return sources.flatMap(({ configMap, secret }: Source) => [
    ...(configMap ? [{ kind: "configMap", name: configMap.name } as const] : []),
    ...(secret ? [{ kind: "secret", name: secret.name } as const] : []),
  ]);
}
