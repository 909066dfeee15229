# Subresources of pods, and objects that upstream accepts with a warning.
pod subresources:
  - POST pods: {
      metadata: { name: "p", labels: { a: "b" } },
      spec: { containers: [{ name: "c", image: "x" }] },
    }
  - rest pods/p
  - GET pods/p
  - GET pods/p/status
  - GET pods/p/log
  - GET pods/p/exec
  - GET pods/p/attach
  - GET pods/p/portforward
  - GET pods/p/proxy
  - GET pods/p/binding
  - GET pods/p/eviction
  - GET pods/p/ephemeralcontainers
  - GET pods/p/resize
  - GET pods/p/nothing
  - POST pods/p/binding: { target: { name: "hollow-1" } }
  - POST pods/p/binding: { target: {} }
  - POST pods/none/binding: { target: { name: "hollow-1" } }
  - POST bindings: { metadata: { name: "p" }, target: { name: "hollow-1" } }
  - PATCH:strategic pods/p/ephemeralcontainers: {
      spec: { ephemeralContainers: [{ name: "dbg", image: "b", targetContainerName: "c" }] },
    }
  - PATCH:strategic pods/p/ephemeralcontainers: {
      spec: { ephemeralContainers: [{ name: "dbg", image: "c" }] },
    }
  - PATCH:strategic pods/p/ephemeralcontainers: {
      spec: { ephemeralContainers: [{ name: "c", image: "c" }] },
    }
  - PATCH:strategic pods/p/ephemeralcontainers: {
      spec: {
        ephemeralContainers: [
          {
            name: "x",
            image: "c",
            ports: [{ containerPort: 1 }],
            resources: { limits: { cpu: "1" } },
            livenessProbe: { exec: { command: ["a"] } },
            lifecycle: {},
          },
        ],
      },
    }
  - PATCH:strategic pods/p/ephemeralcontainers: {
      spec: { ephemeralContainers: [{ name: "x", image: "c", targetContainerName: "nobody" }] },
    }
  - PATCH:merge pods/p/ephemeralcontainers: { spec: { ephemeralContainers: [] } }
  - PATCH:strategic pods/p/resize: {
      spec: { containers: [{ name: "c", resources: { requests: { cpu: "1" } } }] },
    }
  - PATCH:strategic pods/p/resize: { spec: { containers: [{ name: "c", image: "other" }] } }
  - POST pods: {
      metadata: { name: "q", labels: { a: "b" } },
      spec: {
        containers: [
          {
            name: "c",
            image: "x",
            resources: { requests: { cpu: "1", memory: "1Gi" }, limits: { cpu: "2" } },
          },
        ],
      },
    }
  - rest pods/q
  - PATCH:strategic pods/q/resize: {
      spec: { containers: [{ name: "c", resources: { requests: { cpu: "1500m" } } }] },
    }
  - PATCH:strategic pods/q/resize: {
      spec: { containers: [{ name: "c", resources: { requests: { cpu: "3" } } }] },
    }
  - PATCH:strategic pods/q/resize: {
      spec: { containers: [{ name: "c", resources: { limits: { cpu: null } } }] },
    }
  - PATCH:strategic pods/q/resize: {
      spec: { containers: [{ name: "c", resources: { requests: { memory: "2Gi" } } }] },
    }
  - PATCH:strategic pods/q/resize: {
      spec: { containers: [{ name: "c", resources: { limits: { memory: "500Mi" } } }] },
    }
  - PATCH:strategic pods/q/resize: {
      spec: { containers: [{ name: "c", resources: { requests: { ephemeral-storage: "1Gi" } } }] },
    }
  - PATCH:strategic pods/q/resize: {
      spec: { containers: [{ name: "c", resources: { requests: { cpu: "0" } } }] },
    }
  - PATCH:strategic pods/q: {
      spec: { containers: [{ name: "c", resources: { requests: { cpu: "100m" } } }] },
    }
  - PATCH:strategic pods/q: { spec: { containers: [{ name: "c", image: "new" }] } }
  - PATCH:strategic pods/q: { spec: { activeDeadlineSeconds: 100 } }
  - PATCH:strategic pods/q: { spec: { activeDeadlineSeconds: 200 } }
  - PATCH:strategic pods/q: { spec: { tolerations: [{ key: "k", operator: "Exists" }] } }
  - PATCH:strategic pods/q: { spec: { terminationGracePeriodSeconds: 1 } }
  - PATCH:strategic pods/q: { spec: { nodeName: "other" } }
  - PATCH:strategic pods/q: { spec: { hostNetwork: true } }
  - PATCH:strategic pods/q: { spec: { restartPolicy: "Never" } }
  - PATCH:strategic pods/q: { spec: { priority: 5 } }
  - PATCH:strategic pods/q: { spec: { schedulingGates: [{ name: "a" }] } }
  - PATCH:strategic pods/q: { spec: { containers: [{ name: "new", image: "x" }] } }
  - PATCH:strategic pods/q: { spec: { initContainers: [{ name: "i", image: "x" }] } }
  - POST pods/q/eviction: { metadata: { name: "other" } }
  - POST pods/q/eviction?dryRun=All: { metadata: { name: "q" } }
  - POST pods/q/eviction: {
      metadata: { name: "q" },
      deleteOptions: { gracePeriodSeconds: 0, preconditions: { uid: "no" } },
    }
  - POST pods/q/eviction: {
      apiVersion: "policy/v1",
      kind: "Eviction",
      metadata: { name: "q" },
      deleteOptions: { gracePeriodSeconds: 0 },
    }
  - GET pods/q
  - DELETE pods/p
  - rest pods/p
  - GET pods/p
gated pods:
  - POST pods: {
      metadata: { name: "g", labels: { a: "b" } },
      spec: {
        containers: [{ name: "c", image: "x" }],
        schedulingGates: [{ name: "a.b/c" }, { name: "d" }],
      },
    }
  - PATCH:merge pods/g: { spec: { nodeSelector: { a: "b" } } }
  - PATCH:merge pods/g: { spec: { nodeSelector: { a: "c" } } }
  - PATCH:merge pods/g: {
      spec: {
        affinity: {
          nodeAffinity: {
            requiredDuringSchedulingIgnoredDuringExecution: {
              nodeSelectorTerms: [{ matchExpressions: [{ key: "a", operator: "Exists" }] }],
            },
          },
        },
      },
    }
  - PATCH:merge pods/g: {
      spec: {
        affinity: {
          nodeAffinity: {
            requiredDuringSchedulingIgnoredDuringExecution: {
              nodeSelectorTerms: [{ matchExpressions: [{ key: "b", operator: "Exists" }] }],
            },
          },
        },
      },
    }
  - PATCH:merge pods/g: {
      spec: {
        affinity: {
          nodeAffinity: {
            requiredDuringSchedulingIgnoredDuringExecution: {
              nodeSelectorTerms: [
                {
                  matchExpressions: [
                    { key: "a", operator: "Exists" },
                    { key: "b", operator: "Exists" },
                  ],
                },
              ],
            },
          },
        },
      },
    }
  - PATCH:merge pods/g: { spec: { schedulingGates: [{ name: "new" }] } }
  - PATCH:merge pods/g: { spec: { schedulingGates: [{ name: "d" }] } }
  - PATCH:merge pods/g: { spec: { schedulingGates: [] } }
  - PATCH:merge pods/g: { spec: { nodeSelector: { z: "z" } } }
  - POST pods/g/binding: { target: { name: "hollow-0" } }
  - GET pods/g
warnings:
  - POST pods?dryRun=All: {
      metadata: { name: "w0" },
      spec: {
        containers: [
          { name: "c", image: "x", env: [{ name: "A", value: "1" }, { name: "A", value: "2" }] },
        ],
      },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w0" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: {
            containers: [
              {
                name: "c",
                image: "x",
                env: [{ name: "A", value: "1" }, { name: "A", value: "2" }],
              },
            ],
          },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w1" },
      spec: {
        containers: [
          { name: "c", image: "x", ports: [{ containerPort: 80 }, { containerPort: 80 }] },
        ],
      },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w1" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: {
            containers: [
              { name: "c", image: "x", ports: [{ containerPort: 80 }, { containerPort: 80 }] },
            ],
          },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w2" },
      spec: {
        containers: [
          {
            name: "c",
            image: "x",
            ports: [{ containerPort: 80, name: "a" }, { containerPort: 80, name: "b" }],
          },
        ],
      },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w2" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: {
            containers: [
              {
                name: "c",
                image: "x",
                ports: [{ containerPort: 80, name: "a" }, { containerPort: 80, name: "b" }],
              },
            ],
          },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w3" },
      spec: {
        containers: [
          {
            name: "c",
            image: "x",
            ports: [{ containerPort: 80, hostPort: 81 }, { containerPort: 80, hostPort: 82 }],
          },
        ],
      },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w3" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: {
            containers: [
              {
                name: "c",
                image: "x",
                ports: [{ containerPort: 80, hostPort: 81 }, { containerPort: 80, hostPort: 82 }],
              },
            ],
          },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w4" },
      spec: {
        containers: [{ name: "c", image: "x" }],
        nodeSelector: { beta.kubernetes.io/os: "linux" },
      },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w4" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: {
            containers: [{ name: "c", image: "x" }],
            nodeSelector: { beta.kubernetes.io/os: "linux" },
          },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w5" },
      spec: { containers: [{ name: "c", image: "x" }], serviceAccount: "default" },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w5" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: { containers: [{ name: "c", image: "x" }], serviceAccount: "default" },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w6" },
      spec: {
        containers: [{ name: "c", image: "x" }],
        volumes: [{ name: "g", gitRepo: { repository: "r" } }],
      },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w6" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: {
            containers: [{ name: "c", image: "x" }],
            volumes: [{ name: "g", gitRepo: { repository: "r" } }],
          },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w7" },
      spec: { containers: [{ name: "c", image: "x", resources: { limits: { memory: "100m" } } }] },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w7" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: {
            containers: [{ name: "c", image: "x", resources: { limits: { memory: "100m" } } }],
          },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w8" },
      spec: { containers: [{ name: "c", image: "x" }], imagePullSecrets: [{ name: "" }] },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w8" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: { containers: [{ name: "c", image: "x" }], imagePullSecrets: [{ name: "" }] },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w9" },
      spec: {
        containers: [{ name: "c", image: "x" }],
        imagePullSecrets: [{ name: "a" }, { name: "a" }],
      },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w9" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: {
            containers: [{ name: "c", image: "x" }],
            imagePullSecrets: [{ name: "a" }, { name: "a" }],
          },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w10" },
      spec: {
        containers: [{ name: "c", image: "x" }],
        hostAliases: [{ ip: "1.1.1.1", hostnames: ["a"] }, { ip: "1.1.1.1", hostnames: ["b"] }],
      },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w10" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: {
            containers: [{ name: "c", image: "x" }],
            hostAliases: [{ ip: "1.1.1.1", hostnames: ["a"] }, { ip: "1.1.1.1", hostnames: ["b"] }],
          },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w11" },
      spec: {
        containers: [{ name: "c", image: "x" }],
        tolerations: [
          { key: "a", operator: "Exists", effect: "NoSchedule" },
          { key: "a", operator: "Exists", effect: "NoSchedule" },
        ],
      },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w11" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: {
            containers: [{ name: "c", image: "x" }],
            tolerations: [
              { key: "a", operator: "Exists", effect: "NoSchedule" },
              { key: "a", operator: "Exists", effect: "NoSchedule" },
            ],
          },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w12" },
      spec: { containers: [{ name: "c", image: "x" }], terminationGracePeriodSeconds: -1 },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w12" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: { containers: [{ name: "c", image: "x" }], terminationGracePeriodSeconds: -1 },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w13" },
      spec: {
        containers: [{ name: "c", image: "x", volumeMounts: [{ name: "v", mountPath: "/a" }] }],
        volumes: [{ name: "v", rbd: { monitors: ["a"], image: "i" } }],
      },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w13" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: {
            containers: [{ name: "c", image: "x", volumeMounts: [{ name: "v", mountPath: "/a" }] }],
            volumes: [{ name: "v", rbd: { monitors: ["a"], image: "i" } }],
          },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w14" },
      spec: {
        containers: [{ name: "c", image: "x" }],
        volumes: [
          {
            name: "v",
            ephemeral: {
              volumeClaimTemplate: {
                spec: {
                  accessModes: ["ReadWriteOnce"],
                  resources: { requests: { storage: "1500m" } },
                },
              },
            },
          },
        ],
      },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w14" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: {
            containers: [{ name: "c", image: "x" }],
            volumes: [
              {
                name: "v",
                ephemeral: {
                  volumeClaimTemplate: {
                    spec: {
                      accessModes: ["ReadWriteOnce"],
                      resources: { requests: { storage: "1500m" } },
                    },
                  },
                },
              },
            ],
          },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w15" },
      spec: {
        containers: [{ name: "c", image: "x" }],
        topologySpreadConstraints: [
          { maxSkew: 1, topologyKey: "k", whenUnsatisfiable: "DoNotSchedule" },
        ],
      },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w15" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: {
            containers: [{ name: "c", image: "x" }],
            topologySpreadConstraints: [
              { maxSkew: 1, topologyKey: "k", whenUnsatisfiable: "DoNotSchedule" },
            ],
          },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w16" },
      spec: {
        containers: [{ name: "c", image: "x" }],
        affinity: {
          podAntiAffinity: {
            requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: "k" }],
          },
        },
      },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w16" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: {
            containers: [{ name: "c", image: "x" }],
            affinity: {
              podAntiAffinity: {
                requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: "k" }],
              },
            },
          },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w17" },
      spec: {
        containers: [{ name: "c", image: "x" }],
        affinity: {
          nodeAffinity: {
            preferredDuringSchedulingIgnoredDuringExecution: [
              {
                weight: 1,
                preference: {
                  matchExpressions: [
                    { key: "failure-domain.beta.kubernetes.io/zone", operator: "Exists" },
                  ],
                },
              },
            ],
          },
        },
      },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w17" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: {
            containers: [{ name: "c", image: "x" }],
            affinity: {
              nodeAffinity: {
                preferredDuringSchedulingIgnoredDuringExecution: [
                  {
                    weight: 1,
                    preference: {
                      matchExpressions: [
                        { key: "failure-domain.beta.kubernetes.io/zone", operator: "Exists" },
                      ],
                    },
                  },
                ],
              },
            },
          },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w18" },
      spec: { containers: [{ name: "c", image: "x" }], overhead: { cpu: "1m" } },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w18" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: { containers: [{ name: "c", image: "x" }], overhead: { cpu: "1m" } },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w19" },
      spec: {
        containers: [{ name: "c", image: "x" }],
        volumes: [
          {
            name: "a",
            secret: { secretName: "s", items: [{ key: "k", path: "p" }, { key: "l", path: "p" }] },
          },
        ],
      },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w19" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: {
            containers: [{ name: "c", image: "x" }],
            volumes: [
              {
                name: "a",
                secret: {
                  secretName: "s",
                  items: [{ key: "k", path: "p" }, { key: "l", path: "p" }],
                },
              },
            ],
          },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w20" },
      spec: {
        containers: [{ name: "c", image: "x" }],
        volumes: [
          {
            name: "a",
            projected: {
              sources: [
                { secret: { name: "s", items: [{ key: "k", path: "p" }] } },
                { configMap: { name: "s", items: [{ key: "k", path: "p" }] } },
              ],
            },
          },
        ],
      },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w20" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: {
            containers: [{ name: "c", image: "x" }],
            volumes: [
              {
                name: "a",
                projected: {
                  sources: [
                    { secret: { name: "s", items: [{ key: "k", path: "p" }] } },
                    { configMap: { name: "s", items: [{ key: "k", path: "p" }] } },
                  ],
                },
              },
            ],
          },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w21" },
      spec: {
        containers: [
          {
            name: "c",
            image: "x",
            securityContext: { seccompProfile: { type: "RuntimeDefault" } },
          },
        ],
        securityContext: { runAsUser: 0 },
      },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w21" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: {
            containers: [
              {
                name: "c",
                image: "x",
                securityContext: { seccompProfile: { type: "RuntimeDefault" } },
              },
            ],
            securityContext: { runAsUser: 0 },
          },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w22" },
      spec: { containers: [{ name: "c", image: "x", env: [{ name: "A b", value: "1" }] }] },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w22" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: { containers: [{ name: "c", image: "x", env: [{ name: "A b", value: "1" }] }] },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w23" },
      spec: { containers: [{ name: "c", image: "x", env: [{ name: "A=b", value: "1" }] }] },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w23" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: { containers: [{ name: "c", image: "x", env: [{ name: "A=b", value: "1" }] }] },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w24" },
      spec: { containers: [{ name: "c", image: "x" }], hostNetwork: true, dnsPolicy: "Default" },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w24" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: {
            containers: [{ name: "c", image: "x" }],
            hostNetwork: true,
            dnsPolicy: "Default",
          },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w25" },
      spec: { containers: [{ name: "c", image: " x" }] },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w25" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: { containers: [{ name: "c", image: " x" }] },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w26" },
      spec: { containers: [{ name: "c", image: "x" }], hostname: "a.b" },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w26" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: { containers: [{ name: "c", image: "x" }], hostname: "a.b" },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: { name: "w27" },
      spec: {
        containers: [{ name: "c", image: "x" }],
        volumes: [
          { name: "v", glusterfs: { path: "a", endpoints: "b" } },
          { name: "w", cephfs: { monitors: ["a"] } },
          { name: "x", storageos: { volumeName: "q" } },
          { name: "y", photonPersistentDisk: { pdID: "1" } },
          { name: "z", quobyte: { registry: "a:1", volume: "q" } },
          {
            name: "zz",
            scaleIO: { gateway: "g", system: "s", secretRef: { name: "s" }, volumeName: "v" },
          },
          { name: "zzz", flocker: { datasetName: "a" } },
        ],
      },
    }
  - POST apps/v1/deployments?dryRun=All: {
      metadata: { name: "w27" },
      spec: {
        selector: { matchLabels: { a: "b" } },
        template: {
          metadata: { labels: { a: "b" } },
          spec: {
            containers: [{ name: "c", image: "x" }],
            volumes: [
              { name: "v", glusterfs: { path: "a", endpoints: "b" } },
              { name: "w", cephfs: { monitors: ["a"] } },
              { name: "x", storageos: { volumeName: "q" } },
              { name: "y", photonPersistentDisk: { pdID: "1" } },
              { name: "z", quobyte: { registry: "a:1", volume: "q" } },
              {
                name: "zz",
                scaleIO: { gateway: "g", system: "s", secretRef: { name: "s" }, volumeName: "v" },
              },
              { name: "zzz", flocker: { datasetName: "a" } },
            ],
          },
        },
      },
    }
  - POST pods?dryRun=All: {
      metadata: {
        name: "w",
        annotations: {
          seccomp.security.alpha.kubernetes.io/pod: "runtime/default",
          container.apparmor.security.beta.kubernetes.io/c: "runtime/default",
          pod.beta.kubernetes.io/init-containers: "[]",
          scheduler.alpha.kubernetes.io/critical-pod: "",
          pod.alpha.kubernetes.io/initialized: "true",
        },
      },
      spec: { containers: [{ name: "c", image: "x" }] },
    }
  - GET /api/v1/componentstatuses
  - GET endpoints
  - POST services?dryRun=All: {
      metadata: { name: "s" },
      spec: { ports: [{ port: 1 }], externalIPs: ["1.1.1.1"] },
    }
  - POST services?dryRun=All: {
      metadata: { name: "s" },
      spec: { ports: [{ port: 1 }], loadBalancerIP: "1.1.1.1", type: "LoadBalancer" },
    }
  - POST services?dryRun=All: {
      metadata: { name: "s" },
      spec: { ports: [{ port: 1 }, { port: 1, name: "b" }] },
    }
  - POST services?dryRun=All: {
      metadata: { name: "s" },
      spec: { ports: [{ port: 1, name: "a" }, { port: 1, name: "b" }] },
    }
  - POST services?dryRun=All: {
      metadata: { name: "s" },
      spec: { ports: [{ port: 1 }], type: "LoadBalancer", loadBalancerSourceRanges: ["1.1.1.1/8"] },
    }
  - POST services?dryRun=All: {
      metadata: { name: "s" },
      spec: { ports: [{ port: 1 }], clusterIP: "None", sessionAffinity: "ClientIP" },
    }
  - POST services?dryRun=All: {
      metadata: { name: "s" },
      spec: { type: "ExternalName", externalName: "a.b" },
    }
  - POST services?dryRun=All: { metadata: { name: "s" }, spec: { type: "ExternalName" } }
  - POST services?dryRun=All: {
      metadata: { name: "s" },
      spec: { ports: [{ port: 1 }], type: "ExternalName", externalName: "1.2.3.4" },
    }
  - POST services?dryRun=All: {
      metadata: { name: "s" },
      spec: { ports: [{ port: 1 }], clusterIP: "010.96.0.1" },
    }
  - POST services?dryRun=All: {
      metadata: { name: "s" },
      spec: { ports: [{ port: 1 }], clusterIP: "1.2.3.4" },
    }
  - POST services?dryRun=All: {
      metadata: { name: "s" },
      spec: { ports: [{ port: 1 }], type: "NodePort", clusterIP: "None" },
    }
  - POST services?dryRun=All: {
      metadata: { name: "s" },
      spec: { ports: [{ port: 1, nodePort: 5 }], type: "NodePort" },
    }
  - POST services?dryRun=All: {
      metadata: { name: "s" },
      spec: { ports: [{ port: 1, nodePort: 30005 }] },
    }
  - POST services?dryRun=All: {
      metadata: { name: "s" },
      spec: { ipFamilies: ["IPv6"], ports: [{ port: 1 }] },
    }
  - POST services?dryRun=All: {
      metadata: { name: "s" },
      spec: { ipFamilyPolicy: "PreferDualStack", ports: [{ port: 1 }] },
    }
  - POST services?dryRun=All: {
      metadata: { name: "s" },
      spec: { ipFamilyPolicy: "RequireDualStack", ports: [{ port: 1 }] },
    }
  - POST services?dryRun=All: {
      metadata: { name: "s" },
      spec: { ports: [{ port: 1 }], trafficDistribution: "PreferClose" },
    }
  - POST services?dryRun=All: {
      metadata: { name: "s" },
      spec: { ports: [{ port: 1 }], type: "LoadBalancer", allocateLoadBalancerNodePorts: false },
    }
  - POST services?dryRun=All: {
      metadata: { name: "s" },
      spec: { ports: [{ port: 1 }], type: "LoadBalancer", externalTrafficPolicy: "Local" },
    }
  - POST services?dryRun=All: {
      metadata: { name: "s" },
      spec: { ports: [{ port: 1 }], healthCheckNodePort: 30009 },
    }
  - POST services?dryRun=All: {
      metadata: { name: "s" },
      spec: { ports: [{ port: 1 }], selector: { "a b": "c" } },
    }
