# The manifest of operator.go.
apiVersion: v1
kind: Namespace
metadata: { name: tools }
---
apiVersion: v1
kind: ServiceAccount
metadata: { namespace: tools, name: operator }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { namespace: tools, name: operator }
rules: [{ apiGroups: [""], resources: [secrets], verbs: [get, update] }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { namespace: tools, name: operator }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: operator }
subjects: [{ kind: ServiceAccount, namespace: tools, name: operator }]
---
apiVersion: v1
kind: Secret
metadata: { namespace: tools, name: certs }
---
apiVersion: v1
kind: ConfigMap
metadata: { namespace: tools, name: settings }
data: { settings.yaml: "level: 3" }
---
apiVersion: v1
kind: Service
metadata: { namespace: tools, name: operator }
spec:
  selector: { app: operator }
  ports: [{ port: 443, targetPort: https }]
---
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: { name: v1.tools.example.com }
spec:
  group: tools.example.com
  version: v1
  groupPriorityMinimum: 100
  versionPriority: 100
  insecureSkipTLSVerify: true
  service: { namespace: tools, name: operator }
---
apiVersion: apps/v1
kind: Deployment
metadata: { namespace: tools, name: operator }
spec:
  selector: { matchLabels: { app: operator } }
  template:
    metadata: { labels: { app: operator } }
    spec:
      serviceAccountName: operator
      nodeSelector: { pool: system }
      securityContext: { runAsNonRoot: true, runAsUser: 1234, fsGroup: 2000 }
      containers:
        - name: manager
          image: example.com/operator:latest
          command: [/manager, serve]
          args: ["--greeting=$(GREETING)"]
          env:
            - { name: GREETING, value: "it's ${HOME} \\n" }
            - { name: DATA_DIR, value: DATA-DIR }
          ports: [{ name: https, containerPort: 9443 }]
          readinessProbe: { tcpSocket: { port: https }, periodSeconds: 1 }
          securityContext: { readOnlyRootFilesystem: true }
          volumeMounts:
            - { name: certs, mountPath: /tmp/certs }
            - { name: scratch, mountPath: /tmp }
            - { name: settings, mountPath: /settings.yaml, subPath: settings.yaml }
      volumes:
        - { name: certs, secret: { secretName: certs } }
        - { name: scratch, emptyDir: {} }
        - { name: settings, configMap: { name: settings } }
