/** Removes nodes from a real cluster, and reports whether kube-scheduler places all their pods. */
import { findCondition } from "../agents/api/conditions.ts";
import type { KubeObject } from "../agents/api/meta.ts";
import { nodes, pods } from "../agents/api/resources.ts";
import type { Client } from "../agents/client/client.ts";
import { Informer } from "../agents/client/informer.ts";
import { sleep, systemClock } from "../agents/machine/clock.ts";

const LABEL = "replacement";
/** A rejected pod can still get a node after the bindings of others. */
const SETTLE_MILLIS = 300;

/** @returns for each node whether all replacements of its pods were bound; the cluster is restored */
export async function realVerdicts(client: Client, names: readonly string[]): Promise<boolean[]> {
  const informer = new Informer({
    client,
    clock: systemClock,
    resource: pods,
    labelSelector: LABEL,
  });
  informer.start();
  const verdicts: boolean[] = [];
  try {
    for (let round = 0; verdicts.length < names.length; round++) {
      const verdict = await tryRemoval(client, informer, names[verdicts.length], round);
      if (verdict !== null) verdicts.push(verdict);
    }
  } finally {
    informer.stop();
  }
  return verdicts;
}

/** @returns null if the scheduler saw a pod before the deletion of the node */
async function tryRemoval(client: Client, informer: Informer, name: string, round: number) {
  const node = await client.get(nodes, { name });
  const { items } = await client.list(pods, { fieldSelector: `spec.nodeName=${name}` });
  // kube-scheduler ignores the pods of a node that does not exist.
  await client.delete(nodes, { name });
  await sleep(systemClock, 50);
  for (const { metadata: { name, namespace, labels, ownerReferences }, spec } of items) {
    await client.create(pods, {
      metadata: {
        name: `${name}-${round}`,
        namespace,
        ownerReferences,
        labels: { ...labels, [LABEL]: `${round}` },
      },
      spec: { ...spec, nodeName: undefined },
    });
  }
  const current = () =>
    informer.lister.list().filter((it) => it.metadata.labels![LABEL] === `${round}`);
  const isTried = ({ status }: KubeObject) => findCondition(status.conditions, "PodScheduled");
  const boundCount = () => current().filter(({ spec }) => spec.nodeName).length;
  while (current().filter(isTried).length < items.length) await sleep(systemClock, 20);
  for (let before = -1; boundCount() < items.length && boundCount() > before;) {
    before = boundCount();
    await sleep(systemClock, SETTLE_MILLIS);
  }
  const result = current();
  // Pending pods first: they would take the places of the others.
  for (const isBound of [false, true]) {
    const some = result.filter(({ spec }) => Boolean(spec.nodeName) === isBound);
    await Promise.all(
      some.map(({ metadata: { namespace, name } }) =>
        client.delete(pods, { namespace, name: name! }, { gracePeriodSeconds: 0 })
      ),
    );
  }
  await client.create(nodes, { ...node, metadata: { name, labels: node.metadata.labels } });
  if (result.some(({ spec }) => spec.nodeName === name)) return null;
  return result.every(({ spec }) => spec.nodeName);
}
