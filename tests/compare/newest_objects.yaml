# The smallest valid objects of the kinds that 1.34 lacks, or has with other fields.
- apiVersion: scheduling.k8s.io/v1beta1
  kind: PodGroup
  spec: { schedulingPolicy: { gang: { minCount: 2 } } }
- apiVersion: scheduling.k8s.io/v1beta1
  kind: Workload
  spec: { podGroupTemplates: [{ name: "t", schedulingPolicy: { gang: { minCount: 2 } } }] }
- apiVersion: storagemigration.k8s.io/v1
  kind: StorageVersionMigration
  spec: { resource: { group: "none.example", resource: "things" } }
