# Integers beyond 2^53, and characters that Go escapes in the keys of managed fields.
large integers in a built-in kind:
  - POST podtemplates:
      metadata: { name: "t" }
      template:
        spec:
          containers: [{ name: "c", image: "i" }]
          terminationGracePeriodSeconds: 9223372036854775807
          tolerations:
            - { operator: "Exists", effect: "NoExecute", tolerationSeconds: -9223372036854775808 }
  - REPLACE podtemplates/t: {
      template: { spec: { terminationGracePeriodSeconds: 9007199254740993 } },
    }
  - PATCH:merge podtemplates/t:
      template: { spec: { terminationGracePeriodSeconds: 9007199254740995 } }
  - PATCH:strategic podtemplates/t:
      template: {
        spec: { containers: [{ name: "c", resources: { limits: { memory: 9007199254740997 } } }] },
      }
  - PATCH:json podtemplates/t:
      - {
          op: "test",
          path: "/template/spec/terminationGracePeriodSeconds",
          value: 9007199254740996,
        }
  - PATCH:json podtemplates/t:
      - {
          op: "test",
          path: "/template/spec/terminationGracePeriodSeconds",
          value: 9007199254740995,
        }
      - {
          op: "replace",
          path: "/template/spec/terminationGracePeriodSeconds",
          value: 9007199254740999,
        }
  - PATCH:apply podtemplates/t?fieldManager=m&force=true:
      apiVersion: "v1"
      kind: "PodTemplate"
      template: { spec: { terminationGracePeriodSeconds: 9223372036854775806 } }
  - GET podtemplates
  - watch podtemplates?resourceVersion=0
  - POST podtemplates: '{"template": {"spec": {"activeDeadlineSeconds": 9223372036854775808}}}'
  - POST podtemplates: { template: { spec: { priority: 9007199254740993 } } }
  - POST apps/v1/controllerrevisions:
      { metadata: { name: "r" }, revision: 9223372036854775807, data: { n: [9007199254740993] } }
  - quietly POST serviceaccounts: { metadata: { name: "s" } }
  - POST serviceaccounts/s/token: { spec: { expirationSeconds: 9007199254740993 } }

large integers in a custom resource:
  - quietly POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions:
      metadata: { name: "counters.{ns}.io" }
      spec:
        group: "{ns}.io"
        scope: "Namespaced"
        names: { plural: "counters", kind: "Counter" }
        versions:
          - name: "v1"
            served: true
            storage: true
            schema:
              openAPIV3Schema:
                type: "object"
                properties:
                  count:
                    type: "integer"
                    default: 9007199254740993
                    x-kubernetes-validations: [{ rule: "self != 9007199254740995" }]
                  bounded: { type: "integer", maximum: 9007199254740992 }
                  choice: { type: "integer", enum: [9007199254740993] }
                  ratio: { type: "number" }
                  ids: { type: "array", items: { type: "integer" }, x-kubernetes-list-type: "set" }
                  free: { x-kubernetes-preserve-unknown-fields: true }
  - rest /apis/apiextensions.k8s.io/v1/customresourcedefinitions/counters.{ns}.io
  - POST {ns}.io/v1/counters:
      apiVersion: "{ns}.io/v1"
      kind: "Counter"
      metadata: { name: "c" }
      ratio: 9007199254740993
      ids: [9223372036854775807, 9223372036854775806]
      free: { least: -9223372036854775808 }
  - REPLACE {ns}.io/v1/counters/c: { count: 9007199254740997 }
  - PATCH:merge {ns}.io/v1/counters/c: { count: 9007199254740995 }
  - PATCH:merge {ns}.io/v1/counters/c: { count: 9007199254740996 }
  - PATCH:merge {ns}.io/v1/counters/c: { bounded: 9007199254740993 }
  - PATCH:merge {ns}.io/v1/counters/c: { choice: 9007199254740992 }
  - PATCH:merge {ns}.io/v1/counters/c: { choice: 9007199254740993 }
  - PATCH:merge {ns}.io/v1/counters/c: '{"count": 9223372036854775808}'
  - PATCH:merge {ns}.io/v1/counters/c: '{"free": [9223372036854775809, 1e18, 9007199254740993.0]}'
  - PATCH:json {ns}.io/v1/counters/c: [{ op: "copy", from: "/ids/0", path: "/count" }]
  - PATCH:apply {ns}.io/v1/counters/c?fieldManager=m&force=true:
      { apiVersion: "{ns}.io/v1", kind: "Counter", count: 9223372036854775805 }
  - GET {ns}.io/v1/counters
  - watch {ns}.io/v1/counters?resourceVersion=0
  - quietly DELETE /apis/apiextensions.k8s.io/v1/customresourcedefinitions/counters.{ns}.io

escapes in managed fields:
  - owners POST podtemplates?fieldManager=first:
      metadata: { name: "t" }
      template:
        spec:
          containers:
            - name: "c"
              image: "i"
              env: [{ name: "a<b>&c" }]
              volumeMounts: [{ name: "v", mountPath: "/é\u2028\b\f\t\x7f\\b\"😀" }]
          volumes: [{ name: "v", emptyDir: {} }]
  - owners PATCH:apply podtemplates/t?fieldManager=second:
      apiVersion: "v1"
      kind: "PodTemplate"
      template: { spec: { containers: [{ name: "c", env: [{ name: "a<b>&c", value: "1" }] }] } }
  - PATCH:apply podtemplates/t?fieldManager=third:
      apiVersion: "v1"
      kind: "PodTemplate"
      template: { spec: { containers: [{ name: "c", env: [{ name: "a<b>&c", value: "2" }] }] } }
