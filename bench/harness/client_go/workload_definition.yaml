# A CustomResourceDefinition in the shape of Kueue's Workload. The pod template has no schema here.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: workloads.bench.balsa.example }
spec:
  group: bench.balsa.example
  scope: Namespaced
  names: { plural: workloads, kind: Workload }
  versions:
    - name: v1
      served: true
      storage: true
      subresources: { status: {} }
      schema:
        openAPIV3Schema:
          type: object
          x-kubernetes-validations:
            - rule: >-
                !has(self.status) || !has(self.status.admission) ||
                size(self.status.admission.podSetAssignments) == size(self.spec.podSets)
          properties:
            spec:
              type: object
              required: [podSets]
              properties:
                active: { type: boolean, default: true }
                priority: { type: integer, format: int32 }
                queueName: &name { type: string, maxLength: 63, pattern: "^[a-z0-9][-a-z0-9]*$" }
                podSets:
                  type: array
                  maxItems: 8
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items:
                    type: object
                    required: [name, count, template]
                    properties:
                      name: *name
                      count: &count { type: integer, format: int32, minimum: 0 }
                      template: { type: object, x-kubernetes-preserve-unknown-fields: true }
            status:
              type: object
              properties:
                admission:
                  type: object
                  required: [clusterQueue, podSetAssignments]
                  properties:
                    clusterQueue: *name
                    podSetAssignments:
                      type: array
                      maxItems: 8
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys: [name]
                      items:
                        type: object
                        required: [name]
                        properties:
                          name: *name
                          count: *count
                          flavors: { type: object, additionalProperties: *name }
                          resourceUsage:
                            type: object
                            additionalProperties: { x-kubernetes-int-or-string: true }
                conditions:
                  type: array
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
                      observedGeneration: { type: integer, format: int64, minimum: 0 }
                      lastTransitionTime: { type: string, format: date-time }
