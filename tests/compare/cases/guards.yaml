# Guards behind the first authorization. `configured_guards.yaml` has those that need flags.
node restriction:
  - quietly POST /api/v1/nodes: { metadata: { name: "guard-2" } }
  - quietly POST secrets: { metadata: { name: "mine" } }
  - quietly POST secrets: { metadata: { name: "other" } }
  - quietly POST pods: {
      metadata: { name: "own" },
      spec: {
        containers: &containers [{ name: "c", image: "i:1" }],
        nodeName: "guard-1",
        volumes: [{ name: "s", secret: { secretName: "mine" } }],
      },
    }
  - quietly POST pods: {
      metadata: { name: "far" },
      spec: { containers: *containers, nodeName: "guard-2" },
    }
  - headers: &node { Impersonate-User: "system:node:guard-1", Impersonate-Group: "system:nodes" }
  - briefly POST /api/v1/nodes: {
      metadata: { name: "guard-1", labels: { node-role.kubernetes.io/control-plane: "" } },
    }
  - briefly POST /api/v1/nodes: { metadata: { generateName: "guard-1" } }
  - briefly POST /api/v1/nodes: { metadata: { name: "guard-1" } }
  - headers: {}
  - save node: [nodes/guard-1, metadata.uid]
  - save own: [pods/own, metadata.uid]
  - save far: [pods/far, metadata.uid]
  - pause 0.5
  - headers: *node
  - briefly PATCH:merge nodes/guard-1: &restricted {
      metadata: { labels: { x.node-restriction.kubernetes.io/a: "b" } },
    }
  - briefly PATCH:merge nodes/guard-1/status: *restricted
  - briefly PATCH:merge nodes/guard-1: &owned {
      metadata: { ownerReferences: [{ apiVersion: "v1", kind: "Node", name: "x", uid: "1" }] },
    }
  - briefly PATCH:merge nodes/guard-1/status: *owned
  - briefly PATCH:merge nodes/guard-1/status: &labeled { metadata: { labels: { a: "b" } } }
  - briefly PATCH:merge nodes/guard-2: *labeled
  - briefly PATCH:merge nodes/guard-2/status: *labeled
  - briefly PATCH:merge nodes/guard-1: { spec: { taints: [{ key: "a", effect: "NoSchedule" }] } }
  - briefly PATCH:apply nodes/guard-3?fieldManager=m: {
      apiVersion: "v1",
      kind: "Node",
      metadata: { name: "guard-3" },
    }
  - briefly DELETE nodes/guard-1
  - briefly GET secrets/mine
  - briefly GET secrets/other
  - briefly GET secrets
  - briefly PATCH:merge pods/own/status: { status: { message: "m" } }
  - briefly PATCH:merge pods/far/status: { status: { message: "m" } }
  - briefly PATCH:merge pods/own/status: *labeled
  - briefly PATCH:merge pods/own/status: {
      metadata: { annotations: { kubernetes.io/config.mirror: "b" } },
    }
  - briefly DELETE pods/far
  - briefly POST pods/far/eviction: {
      apiVersion: "policy/v1",
      kind: "Eviction",
      metadata: { name: "far" },
    }
  - briefly POST pods?dryRun=All: {
      metadata: &mirror {
        name: "mirror",
        annotations: { kubernetes.io/config.mirror: "x" },
        ownerReferences: [
          { apiVersion: "v1", kind: "Node", name: "guard-1", uid: "{node}", controller: true },
        ],
      },
      spec: { containers: *containers, nodeName: "guard-1" },
    }
  - briefly POST pods?dryRun=All: {
      metadata: *mirror,
      spec: { containers: *containers, nodeName: "guard-1", imagePullSecrets: [{ name: "other" }] },
    }
  - briefly POST pods?dryRun=All: {
      metadata: *mirror,
      spec: { containers: *containers, nodeName: "guard-1", serviceAccount: "default" },
    }
  - briefly POST pods?dryRun=All: {
      metadata: *mirror,
      spec: {
        containers: *containers,
        nodeName: "guard-1",
        resourceClaims: [{ name: "a", resourceClaimName: "b" }],
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: *mirror,
      spec: {
        containers: *containers,
        nodeName: "guard-1",
        volumes: [
          { name: "v", rbd: { monitors: ["a"], image: "b", secretRef: { name: "other" } } },
        ],
      },
    }
  - briefly POST serviceaccounts/default/token: {
      spec: { boundObjectRef: &own { apiVersion: "v1", kind: "Pod", name: "own", uid: "{own}" } },
    }
  - briefly POST serviceaccounts/default/token: {
      spec: { boundObjectRef: { apiVersion: "v1", kind: "Pod", name: "far", uid: "{far}" } },
    }
  - briefly POST serviceaccounts/default/token: { spec: {} }
  - briefly POST serviceaccounts/default/token: {
      spec: { boundObjectRef: *own, audiences: ["vault"] },
    }
  - briefly POST /apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases?dryRun=All: {
      metadata: { name: "guard-1" },
    }
  - briefly POST storage.k8s.io/v1/csinodes?dryRun=All: {
      metadata: { name: "guard-1" },
      spec: { drivers: [] },
    }
  - briefly POST resource.k8s.io/v1/resourceslices: {
      metadata: { name: "guard-1" },
      spec: {
        nodeName: "guard-1",
        driver: "d.example.com",
        pool: { name: "p", resourceSliceCount: 1 },
      },
    }
  - briefly DELETE resource.k8s.io/v1/resourceslices?dryRun=All&fieldSelector=spec.nodeName%3Dguard-1
  - briefly POST /apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases?dryRun=All: {
      metadata: { name: "guard-2" },
    }
  - briefly POST storage.k8s.io/v1/csinodes?dryRun=All: {
      metadata: { name: "guard-2" },
      spec: { drivers: [] },
    }
  - briefly POST resource.k8s.io/v1/resourceslices: {
      metadata: { name: "guard-2" },
      spec: {
        nodeName: "guard-2",
        driver: "d.example.com",
        pool: { name: "p", resourceSliceCount: 1 },
      },
    }
  - briefly DELETE resource.k8s.io/v1/resourceslices?dryRun=All&fieldSelector=spec.nodeName%3Dguard-2
  - briefly PATCH:merge resource.k8s.io/v1/resourceslices/guard-1: { spec: { nodeName: "guard-2" } }
  # The common name is system:node:guard-2.
  - briefly POST certificates.k8s.io/v1/certificatesigningrequests?dryRun=All: {
      metadata: { name: "guard" },
      spec: {
        request: "LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlHME1HZ0NBUUF3TlRFVk1CTUdBMVVFQ2d3TWMzbHpkR1Z0T201dlpHVnpNUnd3R2dZRFZRUUREQk56ZVhOMApaVzA2Ym05a1pUcG5kV0Z5WkMweU1Db3dCUVlESzJWd0F5RUFkMGpjbkNxSi9OeXNIQ3RXdFlPQS9iSE9KMDF2CjN6UzVXNzd1SzUxT2pGNmdBREFGQmdNclpYQURRUUJKOS9TaWVxODhOWG94cmF3K0tEOVB2OURjVDB5NUNRYnAKTDBKaGp5MHk2YjEzL1g5UU1Bd3p6Z1hPZWk4Z0k2dlRtRkJjQWRkNkFwNDYwd0tBd0lvTQotLS0tLUVORCBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0K",
        signerName: "kubernetes.io/kube-apiserver-client-kubelet",
        usages: &usages ["client auth", "digital signature"],
      },
    }
  # The common name is system:node:guard-1.
  - POST certificates.k8s.io/v1/certificatesigningrequests: {
      metadata: { name: "guard" },
      spec: {
        request: "LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlHME1HZ0NBUUF3TlRFVk1CTUdBMVVFQ2d3TWMzbHpkR1Z0T201dlpHVnpNUnd3R2dZRFZRUUREQk56ZVhOMApaVzA2Ym05a1pUcG5kV0Z5WkMweE1Db3dCUVlESzJWd0F5RUFkMGpjbkNxSi9OeXNIQ3RXdFlPQS9iSE9KMDF2CjN6UzVXNzd1SzUxT2pGNmdBREFGQmdNclpYQURRUUFrWkYxSDhaZEJYWGFhbWhWd29BNHVuV0lNUHc4cTlGTVgKUkNsbndydVBUdk1qMWlZYmpzaXpjYmZXTVo2WWNwQTREb0lUcFVmd244WDJ0TEx6Sy9zTgotLS0tLUVORCBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0K",
        signerName: "kubernetes.io/kubelet-serving",
        usages: *usages,
        username: "root",
        groups: ["system:masters"],
      },
    }
  - headers: {}
  - PATCH:merge certificates.k8s.io/v1/certificatesigningrequests/guard: {
      spec: { username: "root" },
    }
  - PATCH:merge certificates.k8s.io/v1/certificatesigningrequests/guard/status: &approved {
      status: { conditions: [{ type: "Approved", status: "True" }] },
    }
  - PATCH:merge certificates.k8s.io/v1/certificatesigningrequests/guard/approval: *approved
  - briefly PATCH:merge certificates.k8s.io/v1/certificatesigningrequests/guard/status: *labeled
  # The organization system:masters shares a name component with the common name.
  - briefly POST certificates.k8s.io/v1/certificatesigningrequests?dryRun=All: {
      metadata: { name: "masters" },
      spec: {
        request: "LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlHaU1GWUNBUUF3SXpFaE1BZ0dBMVVFQXd3QllUQVZCZ05WQkFvTURuTjVjM1JsYlRwdFlYTjBaWEp6TUNvdwpCUVlESzJWd0F5RUFkMGpjbkNxSi9OeXNIQ3RXdFlPQS9iSE9KMDF2M3pTNVc3N3VLNTFPakY2Z0FEQUZCZ01yClpYQURRUUNpUzdha2FRMnphMkQwdEhkaVdiZnUwME1URDJaMFBubEFuOEhqRHBQc3RjSE9HcEU5SW4waW0ySnkKdktRdU14dm1MdTgyRWJhYzI2cmNDcGlLTXNFUAotLS0tLUVORCBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0K",
        signerName: "kubernetes.io/kube-apiserver-client",
        usages: *usages,
      },
    }
  - quietly DELETE certificates.k8s.io/v1/certificatesigningrequests/guard
  - quietly DELETE resource.k8s.io/v1/resourceslices/guard-1
  - quietly DELETE pods?gracePeriodSeconds=0
  - quietly DELETE nodes/guard-1
  - quietly DELETE nodes/guard-2

guards of writes:
  - quietly POST rbac.authorization.k8s.io/v1/roles: {
      metadata: { name: "r" },
      rules: [
        {
          apiGroups: [""],
          resources: ["services", "services/status", "configmaps"],
          verbs: ["update", "patch"],
        },
      ],
    }
  - quietly POST rbac.authorization.k8s.io/v1/rolebindings: {
      metadata: { name: "r" },
      subjects: [{ kind: "User", name: "editor" }],
      roleRef: { kind: "Role", name: "r" },
    }
  - quietly POST secrets: { metadata: { name: "s" } }
  - quietly POST pods: {
      metadata: { name: "p" },
      spec: { containers: *containers, schedulerName: "none" },
    }
  - pause 0.5
  - headers: { Impersonate-User: "editor" }
  - briefly PUT services/new: { metadata: { name: "new" }, spec: { ports: [{ port: 1 }] } }
  - briefly PATCH:apply configmaps/new?fieldManager=m: {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: "new" },
    }
  - briefly PATCH:apply services/new/status?fieldManager=m: {
      apiVersion: "v1",
      kind: "Service",
      metadata: { name: "new" },
    }
  - briefly POST secrets: { metadata: { name: "new" } }
  - headers: { Impersonate-User: "editor", X-Remote-User: "root", X-Remote-Group: "system:masters" }
  - briefly GET nodes
  - headers: {}
  - briefly POST pods/p/binding?dryRun=All: {
      metadata: { name: "other" },
      target: &target { name: "hollow-1" },
    }
  - briefly POST pods/p/binding?dryRun=All: {
      metadata: { name: "p", namespace: "kube-system" },
      target: *target,
    }
  - briefly POST pods/p/binding?dryRun=All: {
      metadata: { name: "p", resourceVersion: "1" },
      target: *target,
    }
  - briefly POST pods/p/binding?dryRun=All: { metadata: { name: "p" }, target: *target }
  - briefly POST bindings?dryRun=All: { metadata: { name: "p" }, target: *target }
  - briefly POST pods/p/eviction?dryRun=All: {
      apiVersion: "policy/v1",
      kind: "Eviction",
      metadata: { name: "p" },
    }
  - GET pods?fieldSelector=spec.nodeName=
  - quietly POST pods: {
      metadata: { name: "running" },
      spec: { containers: *containers, schedulerName: "none" },
      status: { phase: "Running" },
    }
  - GET pods?fieldSelector=status.phase=Running
  - briefly PATCH:merge pods/p: { spec: { serviceAccountName: "x" } }
  - briefly PATCH:merge pods/p: { spec: { nodeName: "hollow-1" } }
  - briefly PATCH:merge pods/p: { metadata: { annotations: { kubernetes.io/config.mirror: "x" } } }
  - briefly PATCH:merge secrets/s: { type: "example.com/x" }
  - briefly PATCH:merge secrets/s: { immutable: "x" }
  - briefly POST secrets: { metadata: { name: "S" } }
  - briefly PATCH:merge rbac.authorization.k8s.io/v1/rolebindings/r: { roleRef: { name: "admin" } }
  - "PATCH:merge namespaces/{ns}": {
      metadata: { labels: { kubernetes.io/metadata.name: "kube-system" } },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "q" },
      spec: { containers: *containers, priority: 1000 },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "q" },
      spec: { containers: *containers, overhead: { cpu: "1" } },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "q" },
      spec: { containers: *containers, serviceAccountName: "none" },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "q" },
      spec: { containers: *containers, ephemeralContainers: [{ name: "d", image: "i" }] },
    }
  - briefly POST authorization.k8s.io/v1/localsubjectaccessreviews: {
      spec: { user: "a", resourceAttributes: { namespace: "b", verb: "get", resource: "pods" } },
    }
  - briefly PATCH:apply /api/v1/namespaces/none/configmaps/a?fieldManager=m: {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: "a" },
    }
  - briefly POST resource.k8s.io/v1/resourceclaims: {
      metadata: { name: "a" },
      spec: {
        devices: {
          requests: [{ name: "r", exactly: { deviceClassName: "c", adminAccess: true } }],
        },
      },
    }
  - briefly POST endpoints?dryRun=All: {
      metadata: { name: "e" },
      subsets: [{ addresses: [{ ip: "127.0.0.1" }], ports: [{ port: 1 }] }],
    }
  - briefly POST discovery.k8s.io/v1/endpointslices?dryRun=All: {
      metadata: { name: "e" },
      addressType: "IPv4",
      endpoints: [{ addresses: ["127.0.0.1"] }],
    }
  - briefly POST endpoints?dryRun=All: {
      metadata: { name: "e" },
      subsets: [{ addresses: [{ ip: "169.254.1.1" }], ports: [{ port: 1 }] }],
    }
  - briefly POST discovery.k8s.io/v1/endpointslices?dryRun=All: {
      metadata: { name: "e" },
      addressType: "IPv4",
      endpoints: [{ addresses: ["169.254.1.1"] }],
    }
  - POST persistentvolumeclaims?dryRun=All: {
      metadata: { name: "c" },
      spec: {
        accessModes: ["ReadWriteOnce"],
        resources: { requests: { storage: "1Gi" } },
        dataSourceRef: { kind: "PersistentVolumeClaim", name: "x", namespace: "kube-system" },
      },
    }

protected objects:
  - briefly DELETE namespaces/kube-system?dryRun=All
  - briefly DELETE scheduling.k8s.io/v1/priorityclasses/system-node-critical?dryRun=All
  - briefly POST scheduling.k8s.io/v1/priorityclasses?dryRun=All: {
      metadata: { name: "system-x" },
      value: 1,
    }
  - briefly PATCH:merge flowcontrol.apiserver.k8s.io/v1/flowschemas/exempt?dryRun=All: {
      spec: { matchingPrecedence: 5 },
    }
  - briefly PATCH:merge flowcontrol.apiserver.k8s.io/v1/flowschemas/catch-all?dryRun=All: {
      spec: { matchingPrecedence: 5 },
    }
  - briefly PATCH:merge flowcontrol.apiserver.k8s.io/v1/prioritylevelconfigurations/catch-all?dryRun=All: {
      spec: { limited: { lendablePercent: 5 } },
    }
  - briefly PATCH:merge flowcontrol.apiserver.k8s.io/v1/prioritylevelconfigurations/exempt?dryRun=All: {
      spec: { exempt: { lendablePercent: 5 } },
    }
  - briefly POST apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "xs.a.k8s.io" },
      spec: {
        group: "a.k8s.io",
        scope: "Cluster",
        names: { plural: "xs", kind: "X" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: { openAPIV3Schema: { type: "object" } },
          },
        ],
      },
    }

later limits:
  - quietly POST services: { metadata: { name: "s" }, spec: { ports: [{ port: 80 }] } }
  - quietly POST persistentvolumeclaims: {
      metadata: { name: "c", finalizers: ["example.com/hold"] },
      spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "10Gi" } } },
    }
  - quietly POST limitranges: {
      metadata: { name: "l" },
      spec: { limits: [{ type: "PersistentVolumeClaim", max: { storage: "5Gi" } }] },
    }
  - quietly POST resourcequotas: {
      metadata: { name: "q" },
      spec: { hard: { services.nodeports: "0", count/leases.coordination.k8s.io: "1" } },
    }
  - rest resourcequotas/q
  - briefly PATCH:merge services/s: { spec: { type: "NodePort" } }
  - briefly POST coordination.k8s.io/v1/leases?dryRun=All: { metadata: { name: "a" } }
  - briefly POST coordination.k8s.io/v1/leases: { metadata: { name: "a" } }
  - pause 0.5
  - briefly POST coordination.k8s.io/v1/leases?dryRun=All: { metadata: { name: "b" } }
  - briefly PATCH:apply coordination.k8s.io/v1/leases/c?fieldManager=m: {
      apiVersion: "coordination.k8s.io/v1",
      kind: "Lease",
      metadata: { name: "c" },
    }
  - briefly PATCH:merge persistentvolumeclaims/c: *labeled
  - briefly PATCH:merge persistentvolumeclaims/c/status: {
      status: { conditions: [{ type: "Resizing", status: "True" }] },
    }
  - briefly DELETE persistentvolumeclaims/c
  - briefly PATCH:merge persistentvolumeclaims/c: { metadata: { finalizers: null } }

policy for bindings:
  - quietly POST pods: {
      metadata: { name: "p" },
      spec: { containers: *containers, schedulerName: "none" },
    }
  - quietly POST admissionregistration.k8s.io/v1/validatingadmissionpolicies: {
      metadata: { name: "{ns}" },
      spec: {
        matchConstraints: {
          namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: "{ns}" } },
          resourceRules: [
            {
              apiGroups: [""],
              apiVersions: ["v1"],
              operations: ["CREATE"],
              resources: ["secrets", "bindings"],
            },
          ],
        },
        validations: [{ expression: "false", reason: "Forbidden" }],
      },
    }
  - quietly POST admissionregistration.k8s.io/v1/validatingadmissionpolicybindings: {
      metadata: { name: "{ns}" },
      spec: { policyName: "{ns}", validationActions: ["Deny"] },
    }
  - pause 2
  - briefly POST secrets?dryRun=All: { metadata: { name: "s" } }
  - briefly POST bindings?dryRun=All: { metadata: { name: "p" }, target: *target }
  - briefly POST pods/p/binding?dryRun=All: { metadata: { name: "p" }, target: *target }
  - "quietly DELETE admissionregistration.k8s.io/v1/validatingadmissionpolicybindings/{ns}"
  - "quietly DELETE admissionregistration.k8s.io/v1/validatingadmissionpolicies/{ns}"

bootstrap tokens:
  - quietly POST /api/v1/namespaces/kube-system/secrets: {
      metadata: { name: "bootstrap-token-guard1", labels: { case: "guards" } },
      type: "bootstrap.kubernetes.io/token",
      stringData: {
        token-id: "guard1",
        token-secret: "0123456789abcdef",
        usage-bootstrap-authentication: "true",
      },
    }
  - quietly POST /api/v1/namespaces/kube-system/secrets: {
      metadata: { name: "bootstrap-token-guard2", labels: { case: "guards" } },
      type: "bootstrap.kubernetes.io/token",
      stringData: {
        token-id: "guard2",
        token-secret: "0123456789abcdef",
        usage-bootstrap-authentication: "true",
        expiration: "2020-01-01T00:00:00Z",
      },
    }
  - quietly POST /api/v1/namespaces/kube-system/secrets: {
      metadata: { name: "bootstrap-token-guard3", labels: { case: "guards" } },
      type: "bootstrap.kubernetes.io/token",
      stringData: {
        token-id: "guard3",
        token-secret: "0123456789abcdef",
        usage-bootstrap-authentication: "true",
        auth-extra-groups: "system:masters",
      },
    }
  - quietly POST /api/v1/namespaces/kube-system/secrets: {
      metadata: { name: "bootstrap-token-guard4", labels: { case: "guards" } },
      type: "bootstrap.kubernetes.io/token",
      stringData: {
        token-id: "guard4",
        token-secret: "0123456789abcdef",
        usage-bootstrap-authentication: "false",
      },
    }
  - pause 0.5
  - headers: { Authorization: "Bearer guard1.0123456789abcdef" }
  - POST authentication.k8s.io/v1/selfsubjectreviews: {}
  - headers: { Authorization: "Bearer guard2.0123456789abcdef" }
  - POST authentication.k8s.io/v1/selfsubjectreviews: {}
  - headers: { Authorization: "Bearer guard3.0123456789abcdef" }
  - POST authentication.k8s.io/v1/selfsubjectreviews: {}
  - headers: { Authorization: "Bearer guard4.0123456789abcdef" }
  - POST authentication.k8s.io/v1/selfsubjectreviews: {}
  - headers: {}
  - quietly DELETE /api/v1/namespaces/kube-system/secrets?labelSelector=case=guards

limited impersonation:
  - quietly POST serviceaccounts: { metadata: { name: "a" } }
  - quietly POST rbac.authorization.k8s.io/v1/clusterroles: {
      metadata: { name: "{ns}" },
      rules: [
        {
          apiGroups: [""],
          resources: ["users"],
          resourceNames: ["member"],
          verbs: ["impersonate"],
        },
      ],
    }
  - quietly POST rbac.authorization.k8s.io/v1/clusterrolebindings: {
      metadata: { name: "{ns}" },
      subjects: [{ kind: "ServiceAccount", name: "a", namespace: "{ns}" }],
      roleRef: { kind: "ClusterRole", name: "{ns}" },
    }
  - save token: [POST serviceaccounts/a/token, status.token]
  - pause 0.5
  - headers: { Authorization: "Bearer {token}", Impersonate-User: "member" }
  - POST authentication.k8s.io/v1/selfsubjectreviews: {}
  - headers: { Authorization: "Bearer {token}", Impersonate-User: "other" }
  - POST authentication.k8s.io/v1/selfsubjectreviews: {}
  - headers: { Authorization: "Bearer {token}", Impersonate-User: "member", Impersonate-Uid: "1" }
  - POST authentication.k8s.io/v1/selfsubjectreviews: {}
  - headers: {
      Authorization: "Bearer {token}",
      Impersonate-User: "member",
      Impersonate-Group: "system:masters",
    }
  - POST authentication.k8s.io/v1/selfsubjectreviews: {}
  - headers: {
      Authorization: "Bearer {token}",
      Impersonate-User: "member",
      Impersonate-Extra-Scopes: "a",
    }
  - POST authentication.k8s.io/v1/selfsubjectreviews: {}
  - headers: {}
  - "quietly DELETE rbac.authorization.k8s.io/v1/clusterrolebindings/{ns}"
  - "quietly DELETE rbac.authorization.k8s.io/v1/clusterroles/{ns}"
