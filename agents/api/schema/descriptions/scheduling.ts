/** Descriptions of PodGroups and Workloads; `descriptions.ts` explains the format. */
export const schedulingDescriptions = `
scheduling.v1beta1.PodGroup Pods that are scheduled together.
scheduling.v1beta1.PodGroupSpec How the pods of a group are scheduled.
 workloadRef Workload and template that the group was created from.
 schedulingPolicy Whether pods are scheduled one by one (basic) or all together (gang).
 schedulingConstraints Topology domain that the pods must share.
 resourceClaims Resource claims that the pods share. Not supported: rejected.
 disruptionMode Whether pods are preempted one by one or all together. Default: one by one.
 priorityClassName PriorityClass of the group.
 priority Priority of the group, set from priorityClassName.
scheduling.v1beta1.PodGroupStatus Current state of a group.
 resourceClaimStatuses ResourceClaims that were created for the group.
scheduling.v1beta1.Workload The pod groups of an application.
scheduling.v1beta1.WorkloadSpec Pod groups of a workload.
 controllerRef The object that the workload belongs to, such as a Job.
 podGroupTemplates Templates of the pod groups.
scheduling.v1beta1.PodGroupTemplate Template of a pod group.
 name Name of the template.
 schedulingPolicy Whether pods are scheduled one by one (basic) or all together (gang).
 schedulingConstraints Topology domain that the pods must share.
 resourceClaims Resource claims that the pods share. Not supported: rejected.
 disruptionMode Whether pods are disrupted one by one or all together.
 priorityClassName Name of the PriorityClass.
 priority Priority, set from priorityClassName.
scheduling.v1beta1.PodGroupSchedulingPolicy How pods of a group are scheduled; exactly one field is set.
 basic One by one.
 gang All together or not at all.
scheduling.v1beta1.BasicSchedulingPolicy Pods are scheduled one by one.
scheduling.v1beta1.GangSchedulingPolicy Pods are scheduled all together or not at all.
 minCount Pods that must be schedulable at the same time for the group to start.
scheduling.v1beta1.PodGroupSchedulingConstraints Where pods of a group may run.
 topology Topology domains that the pods must share.
scheduling.v1beta1.TopologyConstraint A topology domain that pods must share.
 key Node label that defines the domain, such as topology.kubernetes.io/zone.
scheduling.v1beta1.PodGroupResourceClaim A resource claim that pods of a group share.
 name Name of the claim within the group.
 resourceClaimName Name of an existing ResourceClaim.
 resourceClaimTemplateName Name of a ResourceClaimTemplate from which the group's claim is created.
scheduling.v1beta1.PodGroupResourceClaimStatus ResourceClaim that was created for a group.
 name Name of the claim within the group.
 resourceClaimName Name of the created ResourceClaim; absent if none is needed.
scheduling.v1beta1.TypedLocalObjectReference <core.v1.TypedLocalObjectReference An object of any kind in the same namespace.
scheduling.v1beta1.WorkloadReference Names a Workload and one of its templates.
 workloadName Name of the Workload.
 templateName Name of the template.
scheduling.v1beta1.DisruptionMode How pods of a group are preempted; exactly one field is set.
 single One by one.
 all All together.
scheduling.v1beta1.SingleDisruptionMode Each pod can be preempted alone.
scheduling.v1beta1.AllDisruptionMode The pods can only be preempted together.
scheduling.v1alpha2.PodGroup <scheduling.v1beta1.PodGroup Pods that are scheduled together.
scheduling.v1alpha2.PodGroupSpec <scheduling.v1beta1.PodGroupSpec How the pods of a group are scheduled.
 podGroupTemplateRef Template that the group was created from.
scheduling.v1alpha2.PodGroupStatus <scheduling.v1beta1.PodGroupStatus Current state of a group.
scheduling.v1alpha2.Workload <scheduling.v1beta1.Workload The pod groups of an application.
scheduling.v1alpha2.WorkloadSpec <scheduling.v1beta1.WorkloadSpec Pod groups of a workload.
scheduling.v1alpha2.PodGroupTemplate <scheduling.v1beta1.PodGroupTemplate Template of a pod group.
scheduling.v1alpha2.PodGroupSchedulingPolicy <scheduling.v1beta1.PodGroupSchedulingPolicy How pods of a group are scheduled; exactly one field is set.
scheduling.v1alpha2.BasicSchedulingPolicy <scheduling.v1beta1.BasicSchedulingPolicy Pods are scheduled one by one.
scheduling.v1alpha2.GangSchedulingPolicy <scheduling.v1beta1.GangSchedulingPolicy Pods are scheduled all together or not at all.
scheduling.v1alpha2.PodGroupSchedulingConstraints <scheduling.v1beta1.PodGroupSchedulingConstraints Where pods of a group may run.
scheduling.v1alpha2.TopologyConstraint <scheduling.v1beta1.TopologyConstraint A topology domain that pods must share.
scheduling.v1alpha2.PodGroupResourceClaim <scheduling.v1beta1.PodGroupResourceClaim A resource claim that pods of a group share.
scheduling.v1alpha2.PodGroupResourceClaimStatus <scheduling.v1beta1.PodGroupResourceClaimStatus ResourceClaim that was created for a group.
scheduling.v1alpha2.TypedLocalObjectReference <scheduling.v1beta1.TypedLocalObjectReference An object of any kind in the same namespace.
scheduling.v1alpha2.PodGroupTemplateReference Origin of a group.
 workload Template in a Workload.
scheduling.v1alpha2.WorkloadPodGroupTemplateReference Names a Workload and one of its templates.
 workloadName Name of the Workload.
 podGroupTemplateName Name of the template.
`;
