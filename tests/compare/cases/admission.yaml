# Quotas, limits, pod security, priorities and service accounts.
quota:
  - POST resourcequotas: {
      metadata: { name: "q" },
      spec: {
        hard: {
          pods: "2",
          requests.cpu: "1",
          limits.memory: "1Gi",
          services: "1",
          services.nodeports: "0",
          count/configmaps: "3",
          secrets: "1",
          requests.storage: "5Gi",
          local-path.storageclass.storage.k8s.io/requests.storage: "1Gi",
          persistentvolumeclaims: "2",
          count/deployments.apps: "1",
        },
      },
    }
  - rest resourcequotas/q
  - GET resourcequotas/q
  - briefly POST pods: {
      metadata: { name: "none" },
      spec: { containers: [{ name: "c", image: "x" }] },
    }
  - briefly POST pods: {
      metadata: { name: "cpu-only" },
      spec: { containers: [{ name: "c", image: "x", resources: { requests: { cpu: "1" } } }] },
    }
  - briefly POST pods: {
      metadata: { name: "too-much" },
      spec: {
        containers: [
          {
            name: "c",
            image: "x",
            resources: { requests: { cpu: "1100m" }, limits: { memory: "2Gi" } },
          },
        ],
      },
    }
  - briefly POST pods: {
      metadata: { name: "a" },
      spec: {
        containers: [
          {
            name: "c",
            image: "x",
            resources: { requests: { cpu: "600m" }, limits: { memory: "512Mi" } },
          },
        ],
      },
    }
  - briefly POST pods: {
      metadata: { name: "b" },
      spec: {
        containers: [
          {
            name: "c",
            image: "x",
            resources: { requests: { cpu: "600m" }, limits: { memory: "512Mi" } },
          },
        ],
      },
    }
  - briefly POST pods: {
      metadata: { name: "b" },
      spec: {
        containers: [
          {
            name: "c",
            image: "x",
            resources: { requests: { cpu: "300m" }, limits: { memory: "512Mi" } },
          },
        ],
      },
    }
  - briefly POST pods: {
      metadata: { name: "c" },
      spec: {
        containers: [
          {
            name: "c",
            image: "x",
            resources: { requests: { cpu: "10m" }, limits: { memory: "1Mi" } },
          },
        ],
      },
    }
  - briefly POST configmaps: { metadata: { name: "a" }, data: {} }
  - briefly POST configmaps: { metadata: { name: "b" }, data: {} }
  - briefly POST configmaps: { metadata: { name: "c" }, data: {} }
  - briefly POST configmaps: { metadata: { name: "d" }, data: {} }
  - briefly POST services: {
      metadata: { name: "np" },
      spec: { type: "NodePort", ports: [{ port: 1 }] },
    }
  - briefly POST services: { metadata: { name: "ci" }, spec: { ports: [{ port: 1 }] } }
  - briefly PATCH:merge services/ci: { spec: { type: "NodePort" } }
  - briefly POST services: { metadata: { name: "c2" }, spec: { ports: [{ port: 1 }] } }
  - briefly POST persistentvolumeclaims: {
      metadata: { name: "a" },
      spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "2Gi" } } },
    }
  - briefly POST persistentvolumeclaims: {
      metadata: { name: "a" },
      spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
    }
  - briefly POST persistentvolumeclaims: {
      metadata: { name: "b" },
      spec: {
        accessModes: ["ReadWriteOnce"],
        resources: { requests: { storage: "2Gi" } },
        storageClassName: "other",
      },
    }
  - briefly POST persistentvolumeclaims: {
      metadata: { name: "c" },
      spec: {
        accessModes: ["ReadWriteOnce"],
        resources: { requests: { storage: "2Gi" } },
        storageClassName: "other",
      },
    }
  - briefly POST apps/v1/deployments: {
      metadata: { name: "a" },
      spec: {
        replicas: 0,
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: { containers: [{ name: "c", image: "x" }] },
        },
      },
    }
  - briefly POST apps/v1/deployments: {
      metadata: { name: "b" },
      spec: {
        replicas: 0,
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: { containers: [{ name: "c", image: "x" }] },
        },
      },
    }
  - rest resourcequotas/q
  - GET resourcequotas/q
  - POST resourcequotas: {
      metadata: { name: "bad" },
      spec: { hard: { nothing: "1", pods: "-1", requests.cpu: "x" } },
    }
  - POST resourcequotas: {
      metadata: { name: "bad" },
      spec: { hard: { nothing: "1", pods: "1500m", "pods.x/y z": "1" } },
    }
  - POST resourcequotas?dryRun=All: {
      metadata: { name: "sc" },
      spec: { hard: { pods: "1", services: "1" }, scopes: ["BestEffort"] },
    }
  - POST resourcequotas?dryRun=All: {
      metadata: { name: "sc" },
      spec: { hard: { pods: "1", services: "1" }, scopes: ["NotBestEffort", "BestEffort"] },
    }
  - POST resourcequotas?dryRun=All: {
      metadata: { name: "sc" },
      spec: { hard: { pods: "1", services: "1" }, scopes: ["Terminating", "NotTerminating"] },
    }
  - POST resourcequotas?dryRun=All: {
      metadata: { name: "sc" },
      spec: { hard: { pods: "1", services: "1" }, scopes: ["Nothing"] },
    }
  - POST resourcequotas?dryRun=All: {
      metadata: { name: "sc" },
      spec: { hard: { pods: "1", services: "1" }, scopes: ["PriorityClass"] },
    }
  - POST resourcequotas?dryRun=All: {
      metadata: { name: "sc" },
      spec: { hard: { pods: "1", services: "1" }, scopes: ["CrossNamespacePodAffinity"] },
    }
  - POST resourcequotas?dryRun=All: {
      metadata: { name: "sc" },
      spec: {
        hard: { pods: "1" },
        scopeSelector: {
          matchExpressions: [
            { scopeName: "PriorityClass", operator: "In", values: [] },
            { scopeName: "BestEffort", operator: "In", values: ["a"] },
            { scopeName: "PriorityClass", operator: "Exists", values: ["a"] },
          ],
        },
      },
    }
quota scopes:
  - quietly POST resourcequotas: {
      metadata: { name: "be" },
      spec: { hard: { pods: "1" }, scopes: ["BestEffort"] },
    }
  - rest resourcequotas/be
  - quietly POST resourcequotas: {
      metadata: { name: "term" },
      spec: { hard: { pods: "1" }, scopes: ["Terminating"] },
    }
  - rest resourcequotas/term
  - quietly POST resourcequotas: {
      metadata: { name: "prio" },
      spec: {
        hard: { pods: "0" },
        scopeSelector: {
          matchExpressions: [
            { scopeName: "PriorityClass", operator: "In", values: ["system-node-critical"] },
          ],
        },
      },
    }
  - rest resourcequotas/prio
  - briefly POST pods: {
      metadata: { name: "a", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }] },
    }
  - briefly POST pods: {
      metadata: { name: "b", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }] },
    }
  - briefly POST pods: {
      metadata: { name: "c", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x", resources: { requests: { cpu: "1m" } } }],
        activeDeadlineSeconds: 1000,
      },
    }
  - briefly POST pods: {
      metadata: { name: "d", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x", resources: { requests: { cpu: "1m" } } }],
        activeDeadlineSeconds: 1000,
      },
    }
  - briefly POST pods: {
      metadata: { name: "e", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x", resources: { requests: { cpu: "1m" } } }],
        priorityClassName: "system-node-critical",
      },
    }
  - briefly POST pods: {
      metadata: { name: "f", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }], priorityClassName: "nothing" },
    }
  - briefly POST pods: {
      metadata: { name: "g", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }], priority: 7 },
    }
  - rest resourcequotas
  - GET resourcequotas
limit ranges:
  - POST limitranges: {
      metadata: { name: "l" },
      spec: {
        limits: [
          {
            type: "Container",
            default: { cpu: "500m", memory: "256Mi" },
            defaultRequest: { cpu: "100m" },
            min: { cpu: "50m" },
            max: { cpu: "1", memory: "1Gi" },
            maxLimitRequestRatio: { cpu: "5" },
          },
          { type: "Pod", max: { cpu: "1500m" }, min: { memory: "10Mi" } },
          { type: "PersistentVolumeClaim", min: { storage: "1Gi" }, max: { storage: "2Gi" } },
        ],
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "p0" },
      spec: { containers: [{ name: "c0", image: "x", resources: {} }] },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "p1" },
      spec: { containers: [{ name: "c0", image: "x", resources: { requests: { cpu: "10m" } } }] },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "p2" },
      spec: { containers: [{ name: "c0", image: "x", resources: { limits: { cpu: "2" } } }] },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "p3" },
      spec: {
        containers: [
          { name: "c0", image: "x", resources: { requests: { cpu: "50m" }, limits: { cpu: "1" } } },
        ],
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "p4" },
      spec: {
        containers: [
          { name: "c0", image: "x", resources: { limits: { cpu: "1" } } },
          { name: "c1", image: "x", resources: { limits: { cpu: "1" } } },
        ],
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "p5" },
      spec: {
        containers: [{ name: "c0", image: "x", resources: { requests: { memory: "2Gi" } } }],
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "p6" },
      spec: { containers: [{ name: "c0", image: "x", resources: { limits: { memory: "1Mi" } } }] },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "p7" },
      spec: { containers: [{ name: "c0", image: "x", resources: { requests: { cpu: "900m" } } }] },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "p8" },
      spec: {
        containers: [{ name: "c0", image: "x", resources: {} }],
        initContainers: [{ name: "i", image: "x", resources: { limits: { cpu: "3" } } }],
      },
    }
  - briefly POST persistentvolumeclaims?dryRun=All: {
      metadata: { name: "v" },
      spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "500Mi" } } },
    }
  - briefly POST persistentvolumeclaims?dryRun=All: {
      metadata: { name: "v" },
      spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "3Gi" } } },
    }
  - briefly POST persistentvolumeclaims?dryRun=All: {
      metadata: { name: "v" },
      spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
    }
  - POST limitranges?dryRun=All: {
      metadata: { name: "x" },
      spec: { limits: [{ type: "Container", min: { cpu: "2" }, max: { cpu: "1" } }] },
    }
  - POST limitranges?dryRun=All: {
      metadata: { name: "x" },
      spec: { limits: [{ type: "Pod", default: { cpu: "1" } }] },
    }
  - POST limitranges?dryRun=All: {
      metadata: { name: "x" },
      spec: { limits: [{ type: "Container" }, { type: "Container" }] },
    }
  - POST limitranges?dryRun=All: {
      metadata: { name: "x" },
      spec: { limits: [{ type: "Nothing", max: { cpu: "1" } }] },
    }
  - POST limitranges?dryRun=All: {
      metadata: { name: "x" },
      spec: {
        limits: [
          {
            type: "Container",
            default: { cpu: "3" },
            defaultRequest: { cpu: "4" },
            max: { cpu: "2" },
          },
        ],
      },
    }
  - POST limitranges?dryRun=All: {
      metadata: { name: "x" },
      spec: { limits: [{ type: "Container", maxLimitRequestRatio: { cpu: "500m" } }] },
    }
  - POST limitranges?dryRun=All: {
      metadata: { name: "x" },
      spec: { limits: [{ type: "PersistentVolumeClaim" }] },
    }
  - POST limitranges?dryRun=All: {
      metadata: { name: "x" },
      spec: { limits: [{ type: "Container", max: { cpu: "1" } }] },
    }
  - POST limitranges?dryRun=All: {
      metadata: { name: "x" },
      spec: { limits: [{ type: "Container", min: { cpu: "1" } }] },
    }
pod security:
  - "briefly PATCH:merge /api/v1/namespaces/{ns}": {
      metadata: {
        labels: {
          pod-security.kubernetes.io/enforce: "baseline",
          pod-security.kubernetes.io/warn: "restricted",
          pod-security.kubernetes.io/enforce-version: "latest",
        },
      },
    }
  # Upstream's admission reads the labels from an informer.
  - pause 0.5
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p0", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }], hostNetwork: true },
    }
  - briefly POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "d" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: { containers: [{ name: "c", image: "x" }], hostNetwork: true },
        },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p1", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }], hostPID: true, hostIPC: true },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p2", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x" }],
        volumes: [{ name: "h", hostPath: { path: "/" } }],
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p3", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x", securityContext: { privileged: true } }] },
    }
  - briefly POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "d" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: { containers: [{ name: "c", image: "x", securityContext: { privileged: true } }] },
        },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p4", labels: { a: "b" } },
      spec: {
        containers: [
          { name: "c", image: "x", securityContext: { capabilities: { add: ["NET_ADMIN"] } } },
        ],
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p5", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x", ports: [{ containerPort: 1, hostPort: 1 }] }] },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p6", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x" }],
        securityContext: { sysctls: [{ name: "kernel.x", value: "1" }] },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p7", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x" }],
        securityContext: { seccompProfile: { type: "Unconfined" } },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p8", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x" }],
        securityContext: { seLinuxOptions: { type: "x" } },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p9", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }], securityContext: { runAsUser: 0 } },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p10", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }] },
    }
  - briefly POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "d" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: { containers: [{ name: "c", image: "x" }] },
        },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p11", labels: { a: "b" } },
      spec: {
        containers: [
          {
            name: "c",
            image: "x",
            securityContext: {
              allowPrivilegeEscalation: false,
              runAsNonRoot: true,
              capabilities: { drop: ["ALL"] },
              seccompProfile: { type: "RuntimeDefault" },
            },
          },
        ],
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p12", labels: { a: "b" } },
      spec: {
        containers: [
          {
            name: "c",
            image: "x",
            securityContext: {
              allowPrivilegeEscalation: false,
              runAsNonRoot: true,
              capabilities: { drop: ["ALL"], add: ["NET_BIND_SERVICE"] },
              seccompProfile: { type: "RuntimeDefault" },
            },
          },
        ],
        volumes: [{ name: "n", nfs: { server: "a", path: "/" } }],
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p13", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x", securityContext: { procMount: "Unmasked" } }],
        hostUsers: false,
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p14", labels: { a: "b" } },
      spec: {
        containers: [
          { name: "c", image: "x", livenessProbe: { httpGet: { port: 1, host: "1.2.3.4" } } },
        ],
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p15", labels: { a: "b" } },
      spec: {
        containers: [
          { name: "c", image: "x", securityContext: { windowsOptions: { hostProcess: true } } },
        ],
        hostNetwork: true,
        os: { name: "windows" },
      },
    }
  - "briefly PATCH:merge /api/v1/namespaces/{ns}": {
      metadata: {
        labels: {
          pod-security.kubernetes.io/enforce: "restricted",
          pod-security.kubernetes.io/warn: null,
          pod-security.kubernetes.io/enforce-version: "latest",
        },
      },
    }
  # Upstream's admission reads the labels from an informer.
  - pause 0.5
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p0", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }], hostNetwork: true },
    }
  - briefly POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "d" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: { containers: [{ name: "c", image: "x" }], hostNetwork: true },
        },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p1", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }], hostPID: true, hostIPC: true },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p2", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x" }],
        volumes: [{ name: "h", hostPath: { path: "/" } }],
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p3", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x", securityContext: { privileged: true } }] },
    }
  - briefly POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "d" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: { containers: [{ name: "c", image: "x", securityContext: { privileged: true } }] },
        },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p4", labels: { a: "b" } },
      spec: {
        containers: [
          { name: "c", image: "x", securityContext: { capabilities: { add: ["NET_ADMIN"] } } },
        ],
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p5", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x", ports: [{ containerPort: 1, hostPort: 1 }] }] },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p6", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x" }],
        securityContext: { sysctls: [{ name: "kernel.x", value: "1" }] },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p7", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x" }],
        securityContext: { seccompProfile: { type: "Unconfined" } },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p8", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x" }],
        securityContext: { seLinuxOptions: { type: "x" } },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p9", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }], securityContext: { runAsUser: 0 } },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p10", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }] },
    }
  - briefly POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "d" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: { containers: [{ name: "c", image: "x" }] },
        },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p11", labels: { a: "b" } },
      spec: {
        containers: [
          {
            name: "c",
            image: "x",
            securityContext: {
              allowPrivilegeEscalation: false,
              runAsNonRoot: true,
              capabilities: { drop: ["ALL"] },
              seccompProfile: { type: "RuntimeDefault" },
            },
          },
        ],
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p12", labels: { a: "b" } },
      spec: {
        containers: [
          {
            name: "c",
            image: "x",
            securityContext: {
              allowPrivilegeEscalation: false,
              runAsNonRoot: true,
              capabilities: { drop: ["ALL"], add: ["NET_BIND_SERVICE"] },
              seccompProfile: { type: "RuntimeDefault" },
            },
          },
        ],
        volumes: [{ name: "n", nfs: { server: "a", path: "/" } }],
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p13", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x", securityContext: { procMount: "Unmasked" } }],
        hostUsers: false,
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p14", labels: { a: "b" } },
      spec: {
        containers: [
          { name: "c", image: "x", livenessProbe: { httpGet: { port: 1, host: "1.2.3.4" } } },
        ],
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p15", labels: { a: "b" } },
      spec: {
        containers: [
          { name: "c", image: "x", securityContext: { windowsOptions: { hostProcess: true } } },
        ],
        hostNetwork: true,
        os: { name: "windows" },
      },
    }
  - "briefly PATCH:merge /api/v1/namespaces/{ns}": {
      metadata: {
        labels: {
          pod-security.kubernetes.io/enforce: "privileged",
          pod-security.kubernetes.io/warn: "baseline",
          pod-security.kubernetes.io/enforce-version: "v1.25",
        },
      },
    }
  # Upstream's admission reads the labels from an informer.
  - pause 0.5
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p0", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }], hostNetwork: true },
    }
  - briefly POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "d" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: { containers: [{ name: "c", image: "x" }], hostNetwork: true },
        },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p1", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }], hostPID: true, hostIPC: true },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p2", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x" }],
        volumes: [{ name: "h", hostPath: { path: "/" } }],
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p3", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x", securityContext: { privileged: true } }] },
    }
  - briefly POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "d" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: { containers: [{ name: "c", image: "x", securityContext: { privileged: true } }] },
        },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p4", labels: { a: "b" } },
      spec: {
        containers: [
          { name: "c", image: "x", securityContext: { capabilities: { add: ["NET_ADMIN"] } } },
        ],
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p5", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x", ports: [{ containerPort: 1, hostPort: 1 }] }] },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p6", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x" }],
        securityContext: { sysctls: [{ name: "kernel.x", value: "1" }] },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p7", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x" }],
        securityContext: { seccompProfile: { type: "Unconfined" } },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p8", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x" }],
        securityContext: { seLinuxOptions: { type: "x" } },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p9", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }], securityContext: { runAsUser: 0 } },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p10", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }] },
    }
  - briefly POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "d" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: { containers: [{ name: "c", image: "x" }] },
        },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p11", labels: { a: "b" } },
      spec: {
        containers: [
          {
            name: "c",
            image: "x",
            securityContext: {
              allowPrivilegeEscalation: false,
              runAsNonRoot: true,
              capabilities: { drop: ["ALL"] },
              seccompProfile: { type: "RuntimeDefault" },
            },
          },
        ],
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p12", labels: { a: "b" } },
      spec: {
        containers: [
          {
            name: "c",
            image: "x",
            securityContext: {
              allowPrivilegeEscalation: false,
              runAsNonRoot: true,
              capabilities: { drop: ["ALL"], add: ["NET_BIND_SERVICE"] },
              seccompProfile: { type: "RuntimeDefault" },
            },
          },
        ],
        volumes: [{ name: "n", nfs: { server: "a", path: "/" } }],
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p13", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x", securityContext: { procMount: "Unmasked" } }],
        hostUsers: false,
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p14", labels: { a: "b" } },
      spec: {
        containers: [
          { name: "c", image: "x", livenessProbe: { httpGet: { port: 1, host: "1.2.3.4" } } },
        ],
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p15", labels: { a: "b" } },
      spec: {
        containers: [
          { name: "c", image: "x", securityContext: { windowsOptions: { hostProcess: true } } },
        ],
        hostNetwork: true,
        os: { name: "windows" },
      },
    }
  - "briefly PATCH:merge /api/v1/namespaces/{ns}": {
      metadata: {
        labels: {
          pod-security.kubernetes.io/enforce: "restricted",
          pod-security.kubernetes.io/warn: null,
          pod-security.kubernetes.io/enforce-version: "v1.18",
        },
      },
    }
  # Upstream's admission reads the labels from an informer.
  - pause 0.5
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p0", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }], hostNetwork: true },
    }
  - briefly POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "d" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: { containers: [{ name: "c", image: "x" }], hostNetwork: true },
        },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p1", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }], hostPID: true, hostIPC: true },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p2", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x" }],
        volumes: [{ name: "h", hostPath: { path: "/" } }],
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p3", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x", securityContext: { privileged: true } }] },
    }
  - briefly POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "d" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: { containers: [{ name: "c", image: "x", securityContext: { privileged: true } }] },
        },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p4", labels: { a: "b" } },
      spec: {
        containers: [
          { name: "c", image: "x", securityContext: { capabilities: { add: ["NET_ADMIN"] } } },
        ],
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p5", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x", ports: [{ containerPort: 1, hostPort: 1 }] }] },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p6", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x" }],
        securityContext: { sysctls: [{ name: "kernel.x", value: "1" }] },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p7", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x" }],
        securityContext: { seccompProfile: { type: "Unconfined" } },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p8", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x" }],
        securityContext: { seLinuxOptions: { type: "x" } },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p9", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }], securityContext: { runAsUser: 0 } },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p10", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }] },
    }
  - briefly POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "d" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: { containers: [{ name: "c", image: "x" }] },
        },
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p11", labels: { a: "b" } },
      spec: {
        containers: [
          {
            name: "c",
            image: "x",
            securityContext: {
              allowPrivilegeEscalation: false,
              runAsNonRoot: true,
              capabilities: { drop: ["ALL"] },
              seccompProfile: { type: "RuntimeDefault" },
            },
          },
        ],
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p12", labels: { a: "b" } },
      spec: {
        containers: [
          {
            name: "c",
            image: "x",
            securityContext: {
              allowPrivilegeEscalation: false,
              runAsNonRoot: true,
              capabilities: { drop: ["ALL"], add: ["NET_BIND_SERVICE"] },
              seccompProfile: { type: "RuntimeDefault" },
            },
          },
        ],
        volumes: [{ name: "n", nfs: { server: "a", path: "/" } }],
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p13", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x", securityContext: { procMount: "Unmasked" } }],
        hostUsers: false,
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p14", labels: { a: "b" } },
      spec: {
        containers: [
          { name: "c", image: "x", livenessProbe: { httpGet: { port: 1, host: "1.2.3.4" } } },
        ],
      },
    }
  - briefly POST pods?dryRun=All: {
      metadata: { name: "p15", labels: { a: "b" } },
      spec: {
        containers: [
          { name: "c", image: "x", securityContext: { windowsOptions: { hostProcess: true } } },
        ],
        hostNetwork: true,
        os: { name: "windows" },
      },
    }
  - "briefly PATCH:merge /api/v1/namespaces/{ns}": {
      metadata: {
        labels: {
          pod-security.kubernetes.io/enforce: "nonsense",
          pod-security.kubernetes.io/warn: null,
          pod-security.kubernetes.io/enforce-version: "latest",
        },
      },
    }
  # Upstream's admission reads the labels from an informer.
  - pause 0.5
  - "briefly PATCH:merge /api/v1/namespaces/{ns}": {
      metadata: {
        labels: {
          pod-security.kubernetes.io/enforce: "baseline",
          pod-security.kubernetes.io/warn: "nonsense",
          pod-security.kubernetes.io/enforce-version: "latest",
        },
      },
    }
  # Upstream's admission reads the labels from an informer.
  - pause 0.5
  - "briefly PATCH:merge /api/v1/namespaces/{ns}": {
      metadata: {
        labels: {
          pod-security.kubernetes.io/enforce: "baseline",
          pod-security.kubernetes.io/warn: null,
          pod-security.kubernetes.io/enforce-version: "v1",
        },
      },
    }
  # Upstream's admission reads the labels from an informer.
  - pause 0.5
  - "briefly PATCH:merge /api/v1/namespaces/{ns}": {
      metadata: {
        labels: {
          pod-security.kubernetes.io/enforce: "privileged",
          pod-security.kubernetes.io/warn: null,
          pod-security.kubernetes.io/enforce-version: "latest",
        },
      },
    }
  # Upstream's admission reads the labels from an informer.
  - pause 0.5
  - quietly POST pods: {
      metadata: { name: "there", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }], hostNetwork: true },
    }
  - quietly POST pods: {
      metadata: { name: "root", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }] },
    }
  - "briefly PATCH:merge /api/v1/namespaces/{ns}": {
      metadata: {
        labels: {
          pod-security.kubernetes.io/enforce: "baseline",
          pod-security.kubernetes.io/warn: null,
          pod-security.kubernetes.io/enforce-version: "latest",
        },
      },
    }
  # Upstream's admission reads the labels from an informer.
  - pause 0.5
  - "briefly PATCH:merge /api/v1/namespaces/{ns}": {
      metadata: {
        labels: {
          pod-security.kubernetes.io/enforce: "restricted",
          pod-security.kubernetes.io/warn: null,
          pod-security.kubernetes.io/enforce-version: "latest",
        },
      },
    }
  # Upstream's admission reads the labels from an informer.
  - pause 0.5
priority and storage defaults:
  - POST /apis/scheduling.k8s.io/v1/priorityclasses: {
      metadata: { name: "{ns}" },
      value: 100,
      preemptionPolicy: "Never",
      description: "d",
    }
  - POST /apis/scheduling.k8s.io/v1/priorityclasses: {
      metadata: { name: "system-mine" },
      value: 100,
    }
  - POST /apis/scheduling.k8s.io/v1/priorityclasses: {
      metadata: { name: "{ns}b" },
      value: 2000000000,
    }
  - "PATCH:merge /apis/scheduling.k8s.io/v1/priorityclasses/{ns}": { value: 5 }
  - "PATCH:merge /apis/scheduling.k8s.io/v1/priorityclasses/{ns}": {
      preemptionPolicy: "PreemptLowerPriority",
    }
  - "PATCH:merge /apis/scheduling.k8s.io/v1/priorityclasses/{ns}": { globalDefault: true }
  - pause 1
  - POST /apis/scheduling.k8s.io/v1/priorityclasses: {
      metadata: { name: "{ns}c" },
      value: 3,
      globalDefault: true,
    }
  - POST pods: {
      metadata: { name: "p", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }] },
    }
  - "briefly DELETE /apis/scheduling.k8s.io/v1/priorityclasses/{ns}"
  - pause 1
  - POST pods: {
      metadata: { name: "q", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }] },
    }
  - POST pods: {
      metadata: { name: "r", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x" }],
        priorityClassName: "system-cluster-critical",
      },
    }
  - briefly POST pods: {
      metadata: { name: "s", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x" }],
        priorityClassName: "system-cluster-critical",
        priority: 5,
      },
    }
  - POST persistentvolumeclaims: {
      metadata: { name: "v" },
      spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
    }
  - POST persistentvolumeclaims: {
      metadata: { name: "w" },
      spec: {
        accessModes: ["ReadWriteOnce"],
        storageClassName: "",
        resources: { requests: { storage: "1Gi" } },
      },
    }
  - PATCH:merge persistentvolumeclaims/v: { spec: { resources: { requests: { storage: "2Gi" } } } }
  - PATCH:merge persistentvolumeclaims/w: { spec: { resources: { requests: { storage: "2Gi" } } } }
  - PATCH:merge persistentvolumeclaims/v: { spec: { accessModes: ["ReadOnlyMany"] } }
  - PATCH:merge persistentvolumeclaims/w: { spec: { accessModes: ["ReadOnlyMany"] } }
  - PATCH:merge persistentvolumeclaims/v: { spec: { storageClassName: "x" } }
  - PATCH:merge persistentvolumeclaims/w: { spec: { storageClassName: "x" } }
  - PATCH:merge persistentvolumeclaims/v: { spec: { volumeName: "x" } }
  - PATCH:merge persistentvolumeclaims/w: { spec: { volumeName: "x" } }
  - PATCH:merge persistentvolumeclaims/v: { spec: { volumeMode: "Block" } }
  - PATCH:merge persistentvolumeclaims/w: { spec: { volumeMode: "Block" } }
  - PATCH:merge persistentvolumeclaims/v: { spec: { selector: {} } }
  - PATCH:merge persistentvolumeclaims/w: { spec: { selector: {} } }
  - DELETE persistentvolumeclaims/v
  - DELETE persistentvolumeclaims/w
service accounts and tokens:
  - POST serviceaccounts: { metadata: { name: "a" }, imagePullSecrets: [{ name: "pull" }] }
  - POST pods: {
      metadata: { name: "p", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }], serviceAccountName: "a" },
    }
  - briefly POST pods: {
      metadata: { name: "q", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }], serviceAccountName: "nobody" },
    }
  - POST pods: {
      metadata: { name: "r", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x" }],
        serviceAccountName: "a",
        automountServiceAccountToken: false,
      },
    }
  - POST serviceaccounts/a/token: { spec: { expirationSeconds: 700 } }
  - briefly POST serviceaccounts/a/token: { spec: { expirationSeconds: 5 } }
  - briefly POST serviceaccounts/a/token: { spec: { expirationSeconds: 8589934592 } }
  - briefly POST serviceaccounts/a/token: {
      spec: { audiences: ["x"], boundObjectRef: { kind: "Pod", apiVersion: "v1", name: "nobody" } },
    }
  - briefly POST serviceaccounts/a/token: {
      spec: { boundObjectRef: { kind: "ConfigMap", apiVersion: "v1", name: "nobody" } },
    }
  - briefly POST serviceaccounts/a/token: {
      spec: { boundObjectRef: { kind: "Pod", apiVersion: "v1", name: "p", uid: "wrong" } },
    }
  - briefly POST serviceaccounts/none/token: { spec: {} }
  - briefly POST serviceaccounts/a/token: { metadata: { name: "other" }, spec: {} }
  - save account: ["POST serviceaccounts/a/token", "status.token"]
  - headers: { Authorization: "Bearer {account}" }
  - briefly GET pods
  - POST /apis/authentication.k8s.io/v1/selfsubjectreviews: {}
  - headers: {}
  - POST /apis/authentication.k8s.io/v1/selfsubjectreviews: {}
  - POST /apis/authentication.k8s.io/v1/tokenreviews: { spec: { token: "{account}" } }
  - POST /apis/authentication.k8s.io/v1/tokenreviews: {
      spec: { token: "{account}", audiences: ["x"] },
    }
  - POST /apis/authentication.k8s.io/v1/tokenreviews: { spec: { token: "rubbish" } }
  - briefly POST /apis/authentication.k8s.io/v1/tokenreviews: { spec: {} }
  - headers: { Authorization: "Bearer rubbish" }
  - GET pods
  - headers: { Authorization: "none" }
  - GET pods
  - GET /version
  - briefly GET /api
  - GET /healthz
  - headers: {}
  - POST secrets: {
      metadata: { name: "tok", annotations: { kubernetes.io/service-account.name: "a" } },
      type: "kubernetes.io/service-account-token",
    }
  - rest secrets/tok
  - GET secrets/tok
  - briefly POST secrets: {
      metadata: { name: "tok2", annotations: { kubernetes.io/service-account.name: "nobody" } },
      type: "kubernetes.io/service-account-token",
    }
  - briefly POST secrets: {
      metadata: { name: "tok3" },
      type: "kubernetes.io/service-account-token",
    }
  - briefly DELETE serviceaccounts/a
  - pause 2
  - headers: { Authorization: "Bearer {account}" }
  - briefly GET pods
  - rest secrets/tok
  - headers: {}
  - briefly GET secrets/tok
  - briefly DELETE serviceaccounts/default
  - rest serviceaccounts/default
  - GET serviceaccounts/default
