/** The objects that the test of a Debian machine creates. */
import { PULLED_IMAGE } from "./images.ts";

export const SECRET_TEXT = "text-that-must-stay-in-memory";
export const HOST_NAME = "shop.example";
export const NODE_PORT = 30080;

const labels = { app: "web" };

/** Each is mounted at `/www/NAME`, without `readOnly`. */
const VOLUMES = {
  claim: { persistentVolumeClaim: { claimName: "web" } },
  secret: { secret: { secretName: "web" } },
  config: { configMap: { name: "web" } },
  downward: {
    downwardAPI: { items: [{ path: "name", fieldRef: { fieldPath: "metadata.name" } }] },
  },
  projected: { projected: { sources: [{ secret: { name: "web" } }] } },
};

const WEB_POD = {
  containers: [{
    name: "web",
    image: PULLED_IMAGE,
    command: ["sh", "-c", "trap exit TERM; httpd -f -p 80 -h /www & wait"],
    ports: [{ containerPort: 80, hostPort: 8080 }],
    volumeMounts: [
      ...Object.keys(VOLUMES).map((name) => ({ name, mountPath: `/www/${name}` })),
      { name: "secret", mountPath: "/www/word", subPath: "word" },
    ],
  }],
  volumes: Object.entries(VOLUMES).map(([name, source]) => ({ name, ...source })),
};

function object(apiVersion: string, kind: string, fields: object, name = "web"): object {
  return { apiVersion, kind, metadata: { name }, ...fields };
}

/** A web server that serves the files of its volumes. */
export const WEB: readonly object[] = [
  object("v1", "Secret", { data: { word: btoa(SECRET_TEXT) } }),
  object("v1", "ConfigMap", { data: { colour: "green" } }),
  object("v1", "PersistentVolumeClaim", {
    spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "10Mi" } } },
  }),
  object("apps/v1", "Deployment", {
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: WEB_POD } },
  }),
  object("v1", "Service", {
    spec: { type: "NodePort", selector: labels, ports: [{ port: 80, nodePort: NODE_PORT }] },
  }),
  object("networking.k8s.io/v1", "Ingress", {
    spec: {
      rules: [{
        host: HOST_NAME,
        http: {
          paths: [{
            path: "/",
            pathType: "Prefix",
            backend: { service: { name: "web", port: { number: 80 } } },
          }],
        },
      }],
    },
  }),
];

/** Each start of a container of the pod `once` appends a line to a file here. */
export const ONCE_DIRECTORY = "/srv/once";

function container(name: string, script: string): object {
  const command = ["sh", "-c", `trap "exit 1" TERM; ${script}`];
  return {
    name,
    image: PULLED_IMAGE,
    command,
    volumeMounts: [{ name: "data", mountPath: "/data" }],
  };
}

const WAIT = "sleep 99999 & wait";
/** It fails at its first start, so that it has a restart count to lose. */
const DATABASE = "cat /proc/sys/kernel/random/uuid >> /data/starts; " +
  `[ $(wc -l < /data/starts) -gt 1 ] || exit 1; ${WAIT}`;

/** A StatefulSet, and a pod that must not run twice. */
export const STATEFUL: readonly object[] = [
  object("apps/v1", "StatefulSet", {
    spec: {
      selector: { matchLabels: { app: "db" } },
      template: {
        metadata: { labels: { app: "db" } },
        spec: { containers: [container("db", DATABASE)] },
      },
      volumeClaimTemplates: [{
        metadata: { name: "data" },
        spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "10Mi" } } },
      }],
    },
  }, "db"),
  object("v1", "Pod", {
    spec: {
      restartPolicy: "Never",
      volumes: [{ name: "data", hostPath: { path: ONCE_DIRECTORY, type: "DirectoryOrCreate" } }],
      containers: [
        container("done", "echo done >> /data/done"),
        container("running", `echo running >> /data/running; ${WAIT}`),
      ],
    },
  }, "once"),
];

/** A pod of the class Guaranteed that runs a script once. */
export function guaranteedPod(name: string, memory: string, script: string): object {
  const resources = { limits: { cpu: "490m", memory } };
  const containers = [{ name, image: PULLED_IMAGE, command: ["sh", "-c", script], resources }];
  const spec = { restartPolicy: "Never", terminationGracePeriodSeconds: 1, containers };
  return object("v1", "Pod", { spec }, name);
}
