# Custom resources and their definitions.
custom resources:
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions: {
      metadata: { name: "widgets.{ns}.io" },
      spec: {
        group: "{ns}.io",
        scope: "Namespaced",
        names: { plural: "widgets", kind: "Widget", shortNames: ["wd"], categories: ["all"] },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: {
              openAPIV3Schema: {
                type: "object",
                properties: {
                  spec: {
                    type: "object",
                    required: ["size"],
                    properties: {
                      size: { type: "integer", minimum: 1, maximum: 10 },
                      mode: { type: "string", enum: ["a", "b"], default: "a" },
                      name: { type: "string", pattern: "^x", maxLength: 5, minLength: 2 },
                      ports: {
                        type: "array",
                        maxItems: 3,
                        x-kubernetes-list-type: "map",
                        x-kubernetes-list-map-keys: ["port"],
                        items: {
                          type: "object",
                          required: ["port"],
                          properties: {
                            port: { type: "integer" },
                            proto: { type: "string", default: "TCP" },
                          },
                        },
                      },
                      tags: {
                        type: "array",
                        x-kubernetes-list-type: "set",
                        items: { type: "string" },
                      },
                      free: { type: "object", x-kubernetes-preserve-unknown-fields: true },
                      any: { x-kubernetes-int-or-string: true },
                      maybe: { type: "string", nullable: true },
                      when: { type: "string", format: "date-time" },
                      ip: { type: "string", format: "ipv4" },
                      ratio: {
                        type: "number",
                        multipleOf: 0.5,
                        exclusiveMinimum: true,
                        minimum: 0,
                      },
                      map: {
                        type: "object",
                        additionalProperties: { type: "string" },
                        maxProperties: 2,
                      },
                      choice: {
                        type: "object",
                        properties: { a: { type: "string" }, b: { type: "string" } },
                        oneOf: [{ required: ["a"] }, { required: ["b"] }],
                      },
                      fixed: {
                        type: "string",
                        x-kubernetes-validations: [
                          { rule: "self == oldSelf", message: "is fixed" },
                        ],
                      },
                      replicas: { type: "integer" },
                      embedded: {
                        type: "object",
                        x-kubernetes-embedded-resource: true,
                        x-kubernetes-preserve-unknown-fields: true,
                      },
                    },
                    x-kubernetes-validations: [
                      {
                        rule: "self.size < 9 || has(self.name)",
                        message: "big ones need a name",
                        reason: "FieldValueRequired",
                        fieldPath: ".name",
                      },
                      {
                        rule: "!has(self.replicas) || self.replicas <= self.size",
                        messageExpression: "self.replicas > 15 ? 'far over size' : 'over size'",
                      },
                    ],
                  },
                  status: {
                    type: "object",
                    properties: {
                      replicas: { type: "integer" },
                      selector: { type: "string" },
                      phase: { type: "string" },
                    },
                  },
                },
              },
            },
            subresources: {
              status: {},
              scale: {
                specReplicasPath: ".spec.replicas",
                statusReplicasPath: ".status.replicas",
                labelSelectorPath: ".status.selector",
              },
            },
            selectableFields: [{ jsonPath: ".spec.mode" }],
            additionalPrinterColumns: [
              { name: "Size", type: "integer", jsonPath: ".spec.size" },
              { name: "When", type: "date", jsonPath: ".spec.when", priority: 1 },
              { name: "Tags", type: "string", jsonPath: ".spec.tags" },
            ],
          },
        ],
      },
    }
  - "rest {ns}.io/v1/widgets"
  - pause 1
  - "GET /apis/apiextensions.k8s.io/v1/customresourcedefinitions/widgets.{ns}.io"
  - "POST {ns}.io/v1/widgets": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "a" },
      spec: { size: 3, unknown: 1, ports: [{ port: 1 }], free: { x: { "y": 1 } }, replicas: 1 },
      status: { phase: "dropped" },
      other: 1,
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: {},
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 0 },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 11 },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: "x" },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1.5 },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 9 },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 9, name: "xx" },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, name: "abcdefg" },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, mode: "c" },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, mode: null },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, ports: [{ port: 1 }, { port: 1 }] },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, ports: [{}] },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, ports: [{ port: 0 }, { port: 1 }, { port: 2 }, { port: 3 }] },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, tags: ["a", "a"] },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, any: true },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, any: "5%" },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, maybe: null },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, name: null },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, when: "x" },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, ip: "1" },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, ratio: 0 },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, ratio: 0.7 },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, map: { a: 1 } },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, map: { a: "1", b: "1", c: "1" } },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, choice: {} },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, choice: { a: "1", b: "1" } },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, replicas: 2 },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, embedded: { a: 1 } },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: {
        size: 1,
        embedded: { kind: "Pod", apiVersion: "v1", metadata: { name: "A_", unknown: 1 } },
      },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: null,
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: [],
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: "x",
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, free: 5 },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 100000000000000000000 },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All&fieldValidation=Strict": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, unknown: 1, ports: [{ port: 1, x: 1 }] },
      other: 1,
    }
  - "POST {ns}.io/v1/widgets?dryRun=All&fieldValidation=Warn": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1, unknown: 1 },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Other",
      metadata: { name: "b" },
      spec: { size: 1 },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "x/v1",
      kind: "Widget",
      metadata: { name: "b" },
      spec: { size: 1 },
    }
  - "POST {ns}.io/v1/widgets?dryRun=All": { metadata: { name: "b" }, spec: { size: 1 } }
  - "POST {ns}.io/v1/widgets?dryRun=All": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "B_" },
      spec: { size: 1 },
    }
  - "PATCH:merge {ns}.io/v1/widgets/a": { spec: { fixed: "1" } }
  - "PATCH:merge {ns}.io/v1/widgets/a": { spec: { fixed: "2" } }
  - "PATCH:strategic {ns}.io/v1/widgets/a": { spec: { size: 4 } }
  - "PATCH:merge {ns}.io/v1/widgets/a": { spec: { size: 4 } }
  - "PATCH:merge {ns}.io/v1/widgets/a": { spec: { size: 4 } }
  - "PATCH:merge {ns}.io/v1/widgets/a/status": {
      spec: { size: 5 },
      status: { replicas: 1, selector: "a=b", phase: "P" },
    }
  - "GET {ns}.io/v1/widgets/a/scale"
  - "PATCH:merge {ns}.io/v1/widgets/a/scale": { spec: { replicas: 2 } }
  - "PATCH:merge {ns}.io/v1/widgets/a/scale": { spec: { replicas: 20 } }
  - "PUT {ns}.io/v1/widgets/a/scale": {
      apiVersion: "autoscaling/v1",
      kind: "Scale",
      metadata: { name: "a" },
      spec: { replicas: 3 },
    }
  - "PATCH:merge {ns}.io/v1/widgets/a/scale": { spec: { replicas: -1 } }
  - "GET {ns}.io/v1/widgets?fieldSelector=spec.mode=a"
  - "GET {ns}.io/v1/widgets?fieldSelector=spec.mode=b"
  - "briefly GET {ns}.io/v1/widgets?fieldSelector=spec.size=4"
  - "GET {ns}.io/v1/widgets?fieldSelector=metadata.name=a"
  - headers: { Accept: "application/json;as=Table;v=v1;g=meta.k8s.io" }
  - "GET {ns}.io/v1/widgets"
  - headers: {}
  - "PATCH:apply {ns}.io/v1/widgets/a?fieldManager=one": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "a" },
      spec: { size: 4, ports: [{ port: 2 }] },
    }
  - "PATCH:apply {ns}.io/v1/widgets/a?fieldManager=two": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "a" },
      spec: { size: 5, ports: [{ port: 3 }] },
    }
  - "PATCH:apply {ns}.io/v1/widgets/a?fieldManager=two&force=true": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "a" },
      spec: { size: 5, ports: [{ port: 3 }] },
    }
  - "PATCH:apply {ns}.io/v1/widgets/a?fieldManager=one": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "a" },
      spec: { tags: ["q"] },
    }
  - "PATCH:apply {ns}.io/v1/widgets/a?fieldManager=three": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "a" },
      spec: { ports: [{ port: 3, proto: "X" }, { port: 3 }] },
    }
  - "PATCH:apply {ns}.io/v1/widgets/a?fieldManager=three": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "a" },
      spec: { unknown: 1 },
    }
  - "PUT {ns}.io/v1/widgets/a": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "a" },
      spec: {
        fixed: "1",
        free: { x: { "y": 1 } },
        mode: "a",
        ports: [{ port: 1, proto: "TCP" }, { port: 3, proto: "TCP" }],
        replicas: 3,
        size: 5,
        tags: ["q"],
      },
      status: { phase: "P", replicas: 1, selector: "a=b" },
    }
  - "PUT {ns}.io/v1/widgets/new": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "new" },
      spec: { size: 1 },
    }
  - "GET {ns}.io/v1/widgets/a/nothing"
  - "briefly DELETE {ns}.io/v1/widgets/a"
  - "briefly DELETE {ns}.io/v1/widgets"
  - "briefly DELETE /apis/apiextensions.k8s.io/v1/customresourcedefinitions/widgets.{ns}.io"
  - "rest {ns}.io/v1/widgets"
  - "GET {ns}.io/v1/widgets"
ratcheting and definitions:
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions: {
      metadata: { name: "widgets.{ns}.io" },
      spec: {
        group: "{ns}.io",
        scope: "Namespaced",
        names: { plural: "widgets", kind: "Widget", shortNames: ["wd"], categories: ["all"] },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: {
              openAPIV3Schema: {
                type: "object",
                properties: {
                  spec: {
                    type: "object",
                    required: ["size"],
                    properties: {
                      size: { type: "integer", minimum: 1, maximum: 10 },
                      mode: { type: "string", enum: ["a", "b"], default: "a" },
                      name: { type: "string", pattern: "^x", maxLength: 5, minLength: 2 },
                      ports: {
                        type: "array",
                        maxItems: 3,
                        x-kubernetes-list-type: "map",
                        x-kubernetes-list-map-keys: ["port"],
                        items: {
                          type: "object",
                          required: ["port"],
                          properties: {
                            port: { type: "integer" },
                            proto: { type: "string", default: "TCP" },
                          },
                        },
                      },
                      tags: {
                        type: "array",
                        x-kubernetes-list-type: "set",
                        items: { type: "string" },
                      },
                      free: { type: "object", x-kubernetes-preserve-unknown-fields: true },
                      any: { x-kubernetes-int-or-string: true },
                      maybe: { type: "string", nullable: true },
                      when: { type: "string", format: "date-time" },
                      ip: { type: "string", format: "ipv4" },
                      ratio: {
                        type: "number",
                        multipleOf: 0.5,
                        exclusiveMinimum: true,
                        minimum: 0,
                      },
                      map: {
                        type: "object",
                        additionalProperties: { type: "string" },
                        maxProperties: 2,
                      },
                      choice: {
                        type: "object",
                        properties: { a: { type: "string" }, b: { type: "string" } },
                        oneOf: [{ required: ["a"] }, { required: ["b"] }],
                      },
                      fixed: {
                        type: "string",
                        x-kubernetes-validations: [
                          { rule: "self == oldSelf", message: "is fixed" },
                        ],
                      },
                      replicas: { type: "integer" },
                      embedded: {
                        type: "object",
                        x-kubernetes-embedded-resource: true,
                        x-kubernetes-preserve-unknown-fields: true,
                      },
                    },
                    x-kubernetes-validations: [
                      {
                        rule: "self.size < 9 || has(self.name)",
                        message: "big ones need a name",
                        reason: "FieldValueRequired",
                        fieldPath: ".name",
                      },
                      {
                        rule: "!has(self.replicas) || self.replicas <= self.size",
                        messageExpression: "self.replicas > 15 ? 'far over size' : 'over size'",
                      },
                    ],
                  },
                  status: {
                    type: "object",
                    properties: {
                      replicas: { type: "integer" },
                      selector: { type: "string" },
                      phase: { type: "string" },
                    },
                  },
                },
              },
            },
            subresources: {
              status: {},
              scale: {
                specReplicasPath: ".spec.replicas",
                statusReplicasPath: ".status.replicas",
                labelSelectorPath: ".status.selector",
              },
            },
            selectableFields: [{ jsonPath: ".spec.mode" }],
            additionalPrinterColumns: [
              { name: "Size", type: "integer", jsonPath: ".spec.size" },
              { name: "When", type: "date", jsonPath: ".spec.when", priority: 1 },
              { name: "Tags", type: "string", jsonPath: ".spec.tags" },
            ],
          },
        ],
      },
    }
  - "rest {ns}.io/v1/widgets"
  - pause 1
  - "briefly POST {ns}.io/v1/widgets": {
      apiVersion: "{ns}.io/v1",
      kind: "Widget",
      metadata: { name: "r" },
      spec: { size: 5, mode: "b", tags: ["t"], name: "xyz" },
    }
  - "briefly REPLACE /apis/apiextensions.k8s.io/v1/customresourcedefinitions/widgets.{ns}.io": {}
  - pause 4
  - "PATCH:merge {ns}.io/v1/widgets/r": { metadata: { labels: { a: "b" } } }
  - "PATCH:merge {ns}.io/v1/widgets/r": { spec: { size: 6 } }
  - "PATCH:merge {ns}.io/v1/widgets/r": { spec: { replicas: 1 } }
  - "PATCH:merge {ns}.io/v1/widgets/r": { spec: { tags: ["u"] } }
  - "PATCH:merge {ns}.io/v1/widgets/r": { spec: { mode: "a" } }
  - "PATCH:merge {ns}.io/v1/widgets/r": { spec: { mode: "b" } }
  - "REPLACE /apis/apiextensions.k8s.io/v1/customresourcedefinitions/widgets.{ns}.io": {}
  - "rest {ns}.io/v2/widgets"
  - pause 1
  - "GET {ns}.io/v2/widgets/r"
  - "GET /apis/{ns}.io"
  - "GET /apis/{ns}.io/v2"
  - "REPLACE /apis/apiextensions.k8s.io/v1/customresourcedefinitions/widgets.{ns}.io": {}
  - pause 2
  - "GET {ns}.io/v1/widgets/r"
  - "briefly GET {ns}.io/v1/widgets"
  - "REPLACE /apis/apiextensions.k8s.io/v1/customresourcedefinitions/widgets.{ns}.io": {}
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        names: { plural: "a", kind: "A" },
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
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Namespaced",
        names: { plural: "a", kind: "A" },
        versions: [{ name: "v1", served: true, storage: true }],
      },
    }
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Namespaced",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: false,
            schema: { openAPIV3Schema: { type: "object" } },
          },
        ],
      },
    }
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Namespaced",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: { openAPIV3Schema: { type: "object" } },
          },
          {
            name: "v1",
            served: true,
            storage: true,
            schema: { openAPIV3Schema: { type: "object" } },
          },
        ],
      },
    }
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "io",
        scope: "Namespaced",
        names: { plural: "a", kind: "A" },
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
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Namespaced",
        names: { plural: "a", kind: "b c", singular: "A_", shortNames: ["X"], listKind: "A" },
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
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Namespaced",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: { openAPIV3Schema: { type: "object", properties: { a: {} } } },
          },
        ],
      },
    }
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Namespaced",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: { openAPIV3Schema: { type: "object", properties: { a: { type: "array" } } } },
          },
        ],
      },
    }
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Namespaced",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: {
              openAPIV3Schema: {
                type: "object",
                properties: { a: { type: "string", default: 5 } },
              },
            },
          },
        ],
      },
    }
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Namespaced",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: {
              openAPIV3Schema: {
                type: "object",
                properties: {
                  a: { type: "string", x-kubernetes-validations: [{ rule: "self.x" }] },
                },
              },
            },
          },
        ],
      },
    }
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Namespaced",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: {
              openAPIV3Schema: {
                type: "object",
                properties: {
                  a: {
                    type: "array",
                    items: { type: "string" },
                    x-kubernetes-validations: [{ rule: "self.all(x, self.all(y, x == y))" }],
                  },
                },
              },
            },
          },
        ],
      },
    }
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Namespaced",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: {
              openAPIV3Schema: {
                type: "object",
                properties: {
                  metadata: { type: "object", properties: { labels: { type: "object" } } },
                },
              },
            },
          },
        ],
      },
    }
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Namespaced",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: { openAPIV3Schema: { type: "string" } },
          },
        ],
      },
    }
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Namespaced",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: {
              openAPIV3Schema: {
                type: "object",
                properties: { a: { type: "object", anyOf: [{ type: "string" }] } },
              },
            },
          },
        ],
      },
    }
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Namespaced",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: {
              openAPIV3Schema: {
                type: "object",
                properties: {
                  a: {
                    type: "object",
                    properties: { b: { type: "string" } },
                    additionalProperties: { type: "string" },
                  },
                },
              },
            },
          },
        ],
      },
    }
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Namespaced",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1_",
            served: true,
            storage: true,
            schema: { openAPIV3Schema: { type: "object" } },
            additionalPrinterColumns: [{ name: "a", type: "x", jsonPath: "a" }],
          },
        ],
      },
    }
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Namespaced",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: { openAPIV3Schema: { type: "object" } },
            selectableFields: [{ jsonPath: ".spec.x" }],
          },
        ],
      },
    }
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Namespaced",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: { openAPIV3Schema: { type: "object" } },
          },
        ],
        conversion: { strategy: "Webhook" },
      },
    }
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Namespaced",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: { openAPIV3Schema: { type: "object" } },
          },
        ],
        preserveUnknownFields: true,
      },
    }
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Namespaced",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: {
              openAPIV3Schema: {
                type: "object",
                properties: { a: { type: "string", pattern: "(" } },
              },
            },
          },
        ],
      },
    }
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Namespaced",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: {
              openAPIV3Schema: {
                type: "object",
                properties: {
                  a: {
                    type: "array",
                    x-kubernetes-list-type: "map",
                    items: { type: "object", properties: { k: { type: "string" } } },
                    x-kubernetes-list-map-keys: ["k"],
                  },
                },
              },
            },
          },
        ],
      },
    }
  - POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "apps.k8s.io",
        scope: "Namespaced",
        names: { plural: "a", kind: "A" },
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
  - "quietly DELETE /apis/apiextensions.k8s.io/v1/customresourcedefinitions/widgets.{ns}.io"
rules for defaults:
  - briefly POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Cluster",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: {
              openAPIV3Schema: {
                type: "object",
                properties: {
                  spec: {
                    type: "integer",
                    default: 0,
                    x-kubernetes-validations: [{ rule: "self > 0" }],
                  },
                },
              },
            },
          },
        ],
      },
    }
  - briefly POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Cluster",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: {
              openAPIV3Schema: {
                type: "object",
                properties: {
                  spec: {
                    type: "integer",
                    default: 1,
                    x-kubernetes-validations: [{ rule: "self > 0" }],
                  },
                },
              },
            },
          },
        ],
      },
    }
  - briefly POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Cluster",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: {
              openAPIV3Schema: {
                type: "object",
                properties: {
                  spec: {
                    type: "integer",
                    default: 1,
                    x-kubernetes-validations: [{ rule: "self > oldSelf" }],
                  },
                },
              },
            },
          },
        ],
      },
    }
  - briefly POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Cluster",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: {
              openAPIV3Schema: {
                type: "object",
                properties: {
                  spec: {
                    type: "integer",
                    default: 1,
                    x-kubernetes-validations: [
                      { rule: "oldSelf.hasValue()", optionalOldSelf: true },
                    ],
                  },
                },
              },
            },
          },
        ],
      },
    }
  - briefly POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Cluster",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: {
              openAPIV3Schema: {
                type: "object",
                properties: {
                  spec: {
                    type: "integer",
                    default: 1,
                    x-kubernetes-validations: [{ rule: "self.x > 0" }],
                  },
                },
              },
            },
          },
        ],
      },
    }
  - briefly POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Cluster",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: {
              openAPIV3Schema: {
                type: "object",
                properties: {
                  spec: {
                    type: "object",
                    default: { a: 0 },
                    properties: {
                      a: { type: "integer", x-kubernetes-validations: [{ rule: "self > 0" }] },
                    },
                  },
                },
              },
            },
          },
        ],
      },
    }
  - briefly POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Cluster",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: {
              openAPIV3Schema: {
                type: "object",
                properties: {
                  spec: {
                    type: "object",
                    default: {},
                    properties: { a: { type: "integer", default: 1 } },
                    x-kubernetes-validations: [{ rule: "self.a > 0" }],
                  },
                },
              },
            },
          },
        ],
      },
    }
  - briefly POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Cluster",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: {
              openAPIV3Schema: {
                type: "object",
                properties: {
                  spec: {
                    type: "array",
                    maxItems: 2,
                    default: [1, 0],
                    items: { type: "integer", x-kubernetes-validations: [{ rule: "self > 0" }] },
                  },
                },
              },
            },
          },
        ],
      },
    }
  - briefly POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Cluster",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: {
              openAPIV3Schema: {
                type: "object",
                properties: { metadata: { type: "object", required: [] } },
              },
            },
          },
        ],
      },
    }
  - briefly POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Cluster",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: {
              openAPIV3Schema: {
                type: "object",
                properties: { metadata: { type: "object", enum: [] } },
              },
            },
          },
        ],
      },
    }
  - briefly POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All: {
      metadata: { name: "a.x.io" },
      spec: {
        group: "x.io",
        scope: "Cluster",
        names: { plural: "a", kind: "A" },
        versions: [
          {
            name: "v1",
            served: true,
            storage: true,
            schema: {
              openAPIV3Schema: {
                type: "object",
                properties: { metadata: { type: "object", x-kubernetes-validations: [] } },
              },
            },
          },
        ],
      },
    }
