/** Data that other programs read: the claims of tokens, and objects for CSI sidecars. */
import { decodeJwt, decodeProtectedHeader } from "jose";
import type { Json } from "../peer.ts";
import type { Case } from "../play.ts";
import type { Session } from "../session.ts";
import { noteExactly } from "./received.ts";

const DRIVER = "files.csi.example";

export const LEFT_CASES: readonly Case[] = [
  { name: "tokens", run: readTokens },
  { name: "objects for CSI sidecars", run: provideVolume },
];

/** Creates an object, which is deleted after the case. */
async function create(session: Session, place: string, body: Json): Promise<Json> {
  const { json } = await session.send("POST", place, { body, isQuiet: true });
  const path = `${place}/${body.metadata.name}?gracePeriodSeconds=0`;
  session.cleanups.push(() => session.send("DELETE", path, { isQuiet: true }));
  return json;
}

async function readTokens(session: Session): Promise<void> {
  const note = async (label: string, token: string) => {
    const { json } = await session.send("POST", "authentication.k8s.io/v1/tokenreviews", {
      body: { spec: { token } },
      isQuiet: true,
    });
    const claims = decodeJwt(token);
    const seconds = claims.exp && claims.exp - claims.iat!;
    const header = decodeProtectedHeader(token);
    noteExactly(session, label, { header, claims, seconds, review: json.status });
  };
  const name = session.namespace;
  const annotations = { "kubernetes.io/service-account.name": "default" };
  const type = "kubernetes.io/service-account-token";
  await create(session, "secrets", { metadata: { name, annotations }, type });
  const stored = await session.until(async () =>
    (await session.read(`secrets/${name}`)).data?.token
  );
  await note("of a Secret", atob(stored));
  await create(session, "nodes", { metadata: { name } });
  const spec = { nodeName: name, containers: [{ name: "c", image: "x" }] };
  await create(session, "pods", { metadata: { name }, spec });
  const bound = (kind: string) => ({ boundObjectRef: { apiVersion: "v1", kind, name } });
  const requests = {
    "plain": {},
    "with audiences": { audiences: ["b", "a"], expirationSeconds: 600 },
    "bound to a pod": { ...bound("Pod"), expirationSeconds: 3607 },
    "bound to a Secret": bound("Secret"),
    "bound to a node": bound("Node"),
  };
  for (const [label, spec] of Object.entries(requests)) {
    const options = { body: { spec }, isQuiet: true };
    const { json } = await session.send("POST", "serviceaccounts/default/token", options);
    await note(label, json.status.token);
  }
}

/** Acts as the sidecars external-provisioner and external-resizer, and as the kubelet. */
async function provideVolume(session: Session): Promise<void> {
  const name = session.namespace;
  const note = async (label: string, path: string, isReady: (json: Json) => boolean) => {
    await session.until(async () => isReady(await session.read(path)));
    const json = await session.read(path);
    const { metadata: { managedFields: _, ...metadata }, ...rest } = json.items?.[0] ?? json;
    noteExactly(session, label, { metadata, spec: rest.spec, status: rest.status });
  };
  await create(session, "storage.k8s.io/v1/storageclasses", {
    metadata: { name },
    provisioner: DRIVER,
  });
  const accessModes = ["ReadWriteOnce"];
  const claim = await create(session, "persistentvolumeclaims", {
    metadata: { name },
    spec: { accessModes, storageClassName: name, resources: { requests: { storage: "1Gi" } } },
  });
  const ofClaim = `persistentvolumeclaims/${name}`;
  await note("claim to provision", ofClaim, ({ metadata }) => metadata.annotations);
  await create(session, "persistentvolumes", {
    metadata: { name, annotations: { "pv.kubernetes.io/provisioned-by": DRIVER } },
    spec: {
      accessModes,
      storageClassName: name,
      capacity: { storage: "1Gi" },
      claimRef: { namespace: name, name, uid: claim.metadata.uid },
      csi: { driver: DRIVER, volumeHandle: name },
    },
  });
  // The condition Unused follows the binding, except in 1.34.
  const isSettled = ({ status }: Json) =>
    status.phase === "Bound" && (session.peer.isEarlier || status.conditions !== undefined);
  await note("bound claim", ofClaim, isSettled);
  await note("bound volume", `persistentvolumes/${name}`, ({ status }) => status.phase === "Bound");
  const annotations = { "volumes.kubernetes.io/controller-managed-attach-detach": "true" };
  await create(session, "nodes", { metadata: { name, annotations } });
  await create(session, "pods", {
    metadata: { name },
    spec: {
      nodeName: name,
      volumes: [{ name: "v", persistentVolumeClaim: { claimName: name } }],
      containers: [{ name: "c", image: "x", volumeMounts: [{ name: "v", mountPath: "/v" }] }],
    },
  });
  await note("attachment", "storage.k8s.io/v1/volumeattachments", ({ items }) => items.length > 0);
}
