# Finalizers, owners and the end of a namespace.
finalizers and owners:
  - briefly POST configmaps: { metadata: { name: "f", finalizers: ["a.b/c"] }, data: {} }
  - DELETE configmaps/f
  - GET configmaps/f
  - DELETE configmaps/f
  - PATCH:merge configmaps/f: { metadata: { finalizers: ["a.b/c", "a.b/d"] } }
  - PATCH:merge configmaps/f: { data: { still: "written" } }
  - PATCH:merge configmaps/f: { metadata: { finalizers: null } }
  - GET configmaps/f
  - briefly POST configmaps: { metadata: { name: "owner" }, data: {} }
  - save uid1: ["configmaps", "metadata.uid"]
  - quietly POST configmaps: {
      metadata: {
        name: "c0",
        ownerReferences: [{ apiVersion: "v1", kind: "ConfigMap", name: "owner", uid: "{uid1}" }],
      },
      data: {},
    }
  - quietly POST configmaps: {
      metadata: {
        name: "c1",
        ownerReferences: [{ apiVersion: "v1", kind: "ConfigMap", name: "owner", uid: "{uid1}" }],
      },
      data: {},
    }
  - quietly POST configmaps: {
      metadata: {
        name: "blocked0",
        ownerReferences: [
          {
            apiVersion: "v1",
            kind: "ConfigMap",
            name: "owner",
            uid: "{uid1}",
            blockOwnerDeletion: true,
          },
        ],
      },
      data: {},
    }
  - quietly POST configmaps: {
      metadata: {
        name: "blocked1",
        ownerReferences: [
          {
            apiVersion: "v1",
            kind: "ConfigMap",
            name: "owner",
            uid: "{uid1}",
            blockOwnerDeletion: true,
          },
        ],
      },
      data: {},
    }
  - briefly POST configmaps: {
      metadata: {
        name: "stranger",
        ownerReferences: [{ apiVersion: "v1", kind: "ConfigMap", name: "owner", uid: "not-there" }],
      },
      data: {},
    }
  - rest configmaps/stranger
  - briefly GET configmaps/stranger
  - DELETE configmaps/owner?propagationPolicy=Orphan
  - rest configmaps/owner
  - pause 1
  - GET configmaps
  - briefly POST configmaps: { metadata: { name: "owner2" }, data: {} }
  - save uid7: ["configmaps/owner2", "metadata.uid"]
  - quietly POST configmaps: {
      metadata: {
        name: "fg0",
        ownerReferences: [
          {
            apiVersion: "v1",
            kind: "ConfigMap",
            name: "owner2",
            uid: "{uid7}",
            blockOwnerDeletion: true,
          },
        ],
      },
      data: {},
    }
  - quietly POST configmaps: {
      metadata: {
        name: "fg1",
        ownerReferences: [
          {
            apiVersion: "v1",
            kind: "ConfigMap",
            name: "owner2",
            uid: "{uid7}",
            blockOwnerDeletion: true,
          },
        ],
      },
      data: {},
    }
  - quietly POST configmaps: {
      metadata: {
        name: "fgf",
        ownerReferences: [
          {
            apiVersion: "v1",
            kind: "ConfigMap",
            name: "owner2",
            uid: "{uid7}",
            blockOwnerDeletion: true,
          },
        ],
        finalizers: ["a/b"],
      },
      data: {},
    }
  - pause 1
  - DELETE configmaps/owner2: { propagationPolicy: "Foreground" }
  - pause 4
  - GET configmaps
  - briefly PATCH:merge configmaps/fgf: { metadata: { finalizers: null } }
  - rest configmaps/owner2
  - briefly GET configmaps/owner2
  - POST configmaps?dryRun=All: { metadata: { name: "x", ownerReferences: [{}] }, data: {} }
  - POST configmaps?dryRun=All: {
      metadata: {
        name: "x",
        ownerReferences: [
          { apiVersion: "v1", kind: "ConfigMap", name: "owner2", uid: "{uid7}", controller: true },
          { apiVersion: "v1", kind: "ConfigMap", name: "x", uid: "y", controller: true },
        ],
      },
      data: {},
    }
  - POST configmaps?dryRun=All: {
      metadata: {
        name: "x",
        ownerReferences: [{ apiVersion: "v1", kind: "Event", name: "owner2", uid: "{uid7}" }],
      },
      data: {},
    }
  - POST configmaps?dryRun=All: {
      metadata: {
        name: "x",
        ownerReferences: [
          { apiVersion: "a/b/c", kind: "ConfigMap", name: "owner2", uid: "{uid7}" },
        ],
      },
      data: {},
    }
  - "DELETE configmaps/c0?propagationPolicy=Foreground&orphanDependents=true"
  - "DELETE configmaps/c0?orphanDependents=true&gracePeriodSeconds=5"
  - DELETE configmaps/c0?gracePeriodSeconds=-5
  - DELETE configmaps/c1?gracePeriodSeconds=x
namespace life:
  - POST /api/v1/namespaces: {
      metadata: { name: "{ns}-x", labels: { kubernetes.io/metadata.name: "other" } },
    }
  - POST /api/v1/namespaces: { metadata: { name: "Bad_" } }
  - POST /api/v1/namespaces: {
      metadata: { name: "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa" },
    }
  - "rest /api/v1/namespaces/{ns}-x/serviceaccounts/default"
  - "briefly POST /api/v1/namespaces/{ns}-x/configmaps": {
      metadata: { name: "held", finalizers: ["a/b"] },
      data: {},
    }
  - "briefly POST /api/v1/namespaces/{ns}-x/pods": {
      metadata: { name: "p", labels: { a: "b" } },
      # Upstream continues with the other objects after half of this time.
      spec: { terminationGracePeriodSeconds: 1, containers: [{ name: "c", image: "x" }] },
    }
  - "DELETE /api/v1/namespaces/{ns}-x"
  - "POST /api/v1/namespaces/{ns}-x/configmaps": { metadata: { name: "late" }, data: {} }
  - pause 10
  - "GET /api/v1/namespaces/{ns}-x"
  - "GET /api/v1/namespaces/{ns}-x/configmaps"
  - "briefly PATCH:merge /api/v1/namespaces/{ns}-x/configmaps/held": {
      metadata: { finalizers: [] },
    }
  - pause 12
  - "briefly GET /api/v1/namespaces/{ns}-x"
  - briefly DELETE /api/v1/namespaces/default?dryRun=All
  - briefly DELETE /api/v1/namespaces/kube-system?dryRun=All
  - briefly DELETE /api/v1/namespaces/kube-public?dryRun=All
  - PUT finalize: { metadata: { name: "{ns}" }, spec: { finalizers: ["kubernetes", "x/y"] } }
  - briefly PUT finalize: { metadata: { name: "{ns}" }, spec: { finalizers: ["kubernetes"] } }
  - "PATCH:merge /api/v1/namespaces/{ns}": { spec: { finalizers: [] } }
  - "PATCH:merge /api/v1/namespaces/{ns}": {
      metadata: { labels: { kubernetes.io/metadata.name: "z" } },
    }
  - POST /api/v1/namespaces/nowhere/configmaps: { metadata: { name: "a" }, data: {} }
  - GET /api/v1/namespaces/nowhere/configmaps
