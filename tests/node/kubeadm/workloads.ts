/** The objects that a cluster has when it moves. */
import { TEST_IMAGE } from "../../system/runtime/start.ts";

export const DEFINITION = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: widgets, kind: Widget}
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties: {spec: {type: object, properties: {size: {type: string, default: small}}}}
`;

/** Controllers compare templates, some as text: it has defaults, and characters that Go escapes. */
const specOf = (app: string) => `
  selector: {matchLabels: {app: ${app}}}
  template:
    metadata: {labels: {app: ${app}}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - name: main
        image: ${TEST_IMAGE}
        command: [sh, -c, "echo started && echo served > /tmp/index.html && httpd -f -h /tmp"]
        ports: [{containerPort: 80}]
        env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
        resources: {requests: {cpu: "0.001", memory: 1024Ki}}
        volumeMounts: [{name: secret, mountPath: /secret}]
      volumes: [{name: secret, secret: {secretName: password}}]`;

/** The Secret `password` contains the name of the namespace. */
export function workloadsOf(namespace: string): string {
  const object = (apiVersion: string, kind: string, name: string, rest = "") =>
    `apiVersion: ${apiVersion}\nkind: ${kind}\n` +
    `metadata: {name: ${name}, namespace: ${namespace}}\n${rest}`;
  return [
    object("v1", "Namespace", namespace),
    object("v1", "ServiceAccount", "robot"),
    object("v1", "Secret", "password", `stringData: {text: ${namespace}}`),
    object("v1", "Secret", "token", "type: kubernetes.io/service-account-token")
      .replace("}", ", annotations: {kubernetes.io/service-account.name: robot}}"),
    object("example.com/v1", "Widget", "one", "spec: {}"),
    object(
      "v1",
      "Service",
      "web",
      "spec: {type: NodePort, selector: {app: web}, ports: [port: 80]}",
    ),
    object("apps/v1", "Deployment", "web", `spec:${specOf("web")}`),
    object("apps/v1", "StatefulSet", "db", `spec:${specOf("db")}`),
    object("apps/v1", "DaemonSet", "logs", `spec:${specOf("logs")}`),
  ].join("\n---\n");
}
