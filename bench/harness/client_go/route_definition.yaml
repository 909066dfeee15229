# A CustomResourceDefinition in the shape of Gateway API's routes: two versions, defaults, and rules
# that are mostly evaluated once for each item of a list.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: routes.bench.balsa.example }
spec:
  group: bench.balsa.example
  scope: Namespaced
  names: { plural: routes, kind: Route }
  versions:
    - name: v1
      served: true
      storage: true
      subresources: { status: {} }
      schema: &schema
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              x-kubernetes-validations:
                - rule: has(self.hosts) == has(oldSelf.hosts)
                - rule: size(self.parents) > 0
              properties:
                className:
                  type: string
                  maxLength: 253
                  x-kubernetes-validations: [{ rule: self == oldSelf }]
                hosts:
                  type: array
                  maxItems: 16
                  x-kubernetes-validations: [{ rule: "self.all(h, h.contains('.'))" }]
                  items: &name
                    type: string
                    maxLength: 253
                    pattern: "^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"
                parents:
                  type: array
                  maxItems: 8
                  x-kubernetes-validations:
                    - rule: self.all(a, self.exists_one(b, a.name == b.name && a.kind == b.kind))
                    - rule: self.all(a, has(a.section) || has(a.port))
                  items:
                    type: object
                    required: [name]
                    properties:
                      kind: { type: string, maxLength: 63, default: Gateway }
                      name: *name
                      section: *name
                      port: &port { type: integer, format: int32, minimum: 1, maximum: 65535 }
                entries:
                  type: array
                  maxItems: 16
                  x-kubernetes-validations:
                    - rule: self.map(e, size(e.matches)).sum() <= 128
                  items:
                    type: object
                    x-kubernetes-validations:
                      - rule: has(self.backends) || has(self.steps)
                      - rule: "!has(self.backends) || self.backends.exists(b, b.weight > 0)"
                      - rule: >-
                          !has(self.steps) || !self.steps.exists(s, has(s.rewrite)) ||
                          self.matches.all(m, m.path.type == 'Prefix')
                    properties:
                      matches:
                        type: array
                        maxItems: 16
                        items:
                          type: object
                          properties:
                            method: { type: string, enum: [GET, POST, PUT, DELETE] }
                            headers: &headers
                              type: array
                              maxItems: 16
                              x-kubernetes-list-type: map
                              x-kubernetes-list-map-keys: [name]
                              items:
                                type: object
                                required: [name, value]
                                properties:
                                  name: {
                                    type: string,
                                    maxLength: 256,
                                    pattern: "^[-A-Za-z0-9_]+$",
                                  }
                                  value: { type: string, maxLength: 4096 }
                            path:
                              type: object
                              x-kubernetes-validations:
                                - rule: self.type == 'Pattern' || self.value.startsWith('/')
                                - rule: self.type == 'Pattern' || !self.value.contains('//')
                                - rule: self.type == 'Pattern' || !self.value.contains('/./')
                                - rule: self.type == 'Pattern' || !self.value.contains('/../')
                                - rule: self.type == 'Pattern' || !self.value.contains('%2f')
                                - rule: self.type == 'Pattern' || !self.value.contains('%2F')
                                - rule: self.type == 'Pattern' || !self.value.contains('#')
                                - rule: self.type == 'Pattern' || !self.value.endsWith('/.')
                                - rule: self.type == 'Pattern' || !self.value.endsWith('/..')
                                - rule: self.type == 'Pattern' || self.value.matches('^[-a-z0-9/]+$')
                              properties:
                                type: {
                                  type: string,
                                  enum: [Exact, Prefix, Pattern],
                                  default: Prefix,
                                }
                                value: { type: string, maxLength: 1024, default: / }
                      steps:
                        type: array
                        maxItems: 8
                        x-kubernetes-validations:
                          - rule: self.filter(s, s.type == 'request').size() <= 1
                          - rule: self.filter(s, s.type == 'response').size() <= 1
                          - rule: self.filter(s, s.type == 'rewrite').size() <= 1
                        items:
                          type: object
                          required: [type]
                          x-kubernetes-validations:
                            - rule: has(self.request) == (self.type == 'request')
                            - rule: has(self.response) == (self.type == 'response')
                            - rule: has(self.rewrite) == (self.type == 'rewrite')
                          properties:
                            type: { type: string, enum: [request, response, rewrite] }
                            request: *headers
                            response: *headers
                            rewrite:
                              type: string
                              maxLength: 1024
                              x-kubernetes-validations: [{ rule: "self.startsWith('/')" }]
                      backends:
                        type: array
                        maxItems: 16
                        items:
                          type: object
                          required: [name]
                          x-kubernetes-validations:
                            - rule: self.kind != 'Service' || has(self.port)
                          properties:
                            kind: { type: string, maxLength: 63, default: Service }
                            name: *name
                            port: *port
                            weight: { type: integer, format: int32, minimum: 0, default: 1 }
                      timeouts:
                        type: object
                        required: [total, attempt]
                        x-kubernetes-validations:
                          - rule: duration(self.attempt) <= duration(self.total)
                        additionalProperties: { type: string, maxLength: 32 }
            status:
              type: object
              properties:
                conditions:
                  type: array
                  maxItems: 8
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status, reason, message, lastTransitionTime]
                    properties:
                      type: &word { type: string, maxLength: 316, pattern: "^[A-Za-z]+$" }
                      status: { type: string, enum: ["True", "False", Unknown] }
                      reason: *word
                      message: { type: string, maxLength: 32768 }
                      lastTransitionTime: { type: string, format: date-time }
    - { name: v1beta1, served: true, storage: false, subresources: { status: {} }, schema: *schema }
