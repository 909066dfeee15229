# Guards that need the flags of `configured_guards.ts`.
anonymous paths:
  - headers: { Authorization: "none" }
  - briefly GET /livez
  - briefly GET /livez/ping
  - briefly GET /healthz
  - briefly GET /version

defaults of Pod Security:
  - quietly POST rbac.authorization.k8s.io/v1/rolebindings: {
      metadata: { name: "r" },
      subjects: [{ kind: "User", name: "exempt" }],
      roleRef: { kind: "ClusterRole", name: "cluster-admin" },
    }
  - quietly POST node.k8s.io/v1/runtimeclasses: { metadata: { name: "exempt" }, handler: "exempt" }
  - quietly POST pods: {
      metadata: { name: "p" },
      spec: { containers: &containers [{ name: "c", image: "i:1" }], schedulerName: "none" },
    }
  - pause 0.5
  - briefly POST pods?dryRun=All: {
      metadata: { name: "q" },
      spec: { containers: *containers, hostPID: true },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "q" },
      spec: { containers: *containers, hostPID: true, runtimeClassName: "exempt" },
    }
  - briefly PATCH:strategic pods/p/ephemeralcontainers: {
      spec: {
        ephemeralContainers: [{ name: "d", image: "i", securityContext: { privileged: true } }],
      },
    }
  - headers: { Impersonate-User: "exempt" }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "q" },
      spec: { containers: *containers, hostPID: true },
    }

optional plugins:
  - quietly POST pods: {
      metadata: { name: "p" },
      spec: { containers: *containers, schedulerName: "none" },
    }
  - quietly POST services: { metadata: { name: "s" }, spec: { ports: [{ port: 80 }] } }
  - briefly PATCH:merge services/s: { spec: { externalIPs: ["192.0.2.1"] } }
  - "quietly PATCH:merge namespaces/{ns}": {
      metadata: {
        annotations: {
          scheduler.alpha.kubernetes.io/node-selector: "pool=a",
          scheduler.alpha.kubernetes.io/tolerationsWhitelist: '[{"key":"node.kubernetes.io/not-ready","operator":"Exists"},{"key":"node.kubernetes.io/unreachable","operator":"Exists"}]',
        },
      },
    }
  - pause 0.5
  # Gets the pull policy and the node selector.
  - POST pods?dryRun=All: { metadata: { name: "q" }, spec: { containers: *containers } }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "q" },
      spec: { containers: *containers, nodeSelector: { pool: "b" } },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "q" },
      spec: { containers: *containers, tolerations: [{ operator: "Exists" }] },
    }
  - briefly PATCH:json pods/p: [
      { op: "add", path: "/spec/tolerations/-", value: { operator: "Exists" } },
    ]

owner references:
  - quietly POST rbac.authorization.k8s.io/v1/roles: {
      metadata: { name: "r" },
      rules: [{ apiGroups: [""], resources: ["configmaps"], verbs: ["create", "patch"] }],
    }
  - quietly POST rbac.authorization.k8s.io/v1/rolebindings: {
      metadata: { name: "r" },
      subjects: [{ kind: "User", name: "editor" }],
      roleRef: { kind: "Role", name: "r" },
    }
  - quietly POST configmaps: { metadata: { name: "a" } }
  - pause 0.5
  - briefly POST configmaps?dryRun=All: &unknown {
      metadata: {
        name: "b",
        ownerReferences: [
          {
            apiVersion: "example.com/v1",
            kind: "App",
            name: "a",
            uid: "1",
            blockOwnerDeletion: true,
          },
        ],
      },
    }
  - headers: { Impersonate-User: "editor" }
  - briefly POST configmaps?dryRun=All: *unknown
  - briefly POST configmaps?dryRun=All: {
      metadata: {
        name: "b",
        ownerReferences: &owners [{ apiVersion: "v1", kind: "Secret", name: "a", uid: "1" }],
      },
    }
  - briefly PATCH:merge configmaps/a?dryRun=All: { metadata: { ownerReferences: *owners } }
  - briefly POST configmaps?dryRun=All: {
      metadata: {
        name: "b",
        ownerReferences: [
          { apiVersion: "v1", kind: "Secret", name: "a", uid: "1", blockOwnerDeletion: true },
        ],
      },
    }
