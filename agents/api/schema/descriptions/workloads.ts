/** Texts of `kubectl explain` for controllers, autoscalers, leases, events and budgets; their form: see `descriptions.ts`. */
export const workloadDescriptions = `
apps.v1.ControllerRevision A stored revision of a DaemonSet's or StatefulSet's template, for roll-backs.
 data Content of the revision.
 revision Number of the revision.
apps.v1.DaemonSet Runs one pod on every node, or on every node that matches.
apps.v1.DaemonSetSpec Pod template and update strategy of a DaemonSet.
 updateStrategy How pods are replaced when the template changes.
apps.v1.DaemonSetStatus Number of nodes, by state of their pod.
 currentNumberScheduled Nodes that run the pod and are supposed to.
 numberMisscheduled Nodes that run the pod and are not supposed to.
 desiredNumberScheduled Nodes that are supposed to run the pod.
 numberReady Nodes whose pod is ready.
 updatedNumberScheduled Nodes whose pod has the current template.
 numberAvailable Nodes whose pod has been ready for at least minReadySeconds.
 numberUnavailable Nodes that are supposed to run the pod and have none available.
apps.v1.Deployment Keeps identical pods running and replaces them gradually when their template changes.
apps.v1.DeploymentSpec Desired pods, their number and how they are replaced.
 strategy How old pods are replaced by new ones.
 paused Whether changes of the template are held back. Default: false.
 progressDeadlineSeconds Seconds without progress after which the roll-out is reported as failed. Default: 600.
apps.v1.DeploymentStatus Progress of a Deployment.
 unavailableReplicas Pods that are still missing or not available.
apps.v1.ReplicaSet Keeps a number of identical pods running. Usually managed by a Deployment.
apps.v1.ReplicaSetSpec Desired pods and their number.
apps.v1.ReplicaSetStatus Number of pods, by state.
apps.v1.StatefulSet Keeps pods running that have a stable name, order and storage of their own.
apps.v1.StatefulSetSpec Desired pods, their number and storage.
 volumeClaimTemplates Claims that each pod gets for itself, named TEMPLATE-POD.
 serviceName Name of the headless Service that gives the pods their DNS names; it must exist.
 podManagementPolicy OrderedReady creates and deletes pods one by one; Parallel all at once. Default: OrderedReady.
 updateStrategy How pods are replaced when the template changes.
 persistentVolumeClaimRetentionPolicy Whether claims are deleted with the set or when it is scaled down. Default: kept.
 ordinals Number of the first pod.
apps.v1.StatefulSetStatus Progress of a StatefulSet.
 currentReplicas Pods of currentRevision.
 currentRevision Revision that pods are updated from.
 updateRevision Revision that pods are updated to.
autoscaling.v2.HorizontalPodAutoscaler Changes the number of replicas of a workload by metrics, such as CPU use.
autoscaling.v2.HorizontalPodAutoscalerSpec Workload, bounds and metrics.
 scaleTargetRef The workload to scale, such as a Deployment.
 minReplicas Lower limit of replicas. Default: 1.
 maxReplicas Upper limit of replicas.
 metrics Metrics and their target values; the one that needs most replicas decides. Default: 80 % CPU utilization.
 behavior How fast the number of replicas may go up and down.
autoscaling.v2.HorizontalPodAutoscalerStatus Last measured metrics and the decision.
 lastScaleTime Time when the number of replicas was last changed.
 currentReplicas Replicas when last seen.
 desiredReplicas Replicas last calculated.
 currentMetrics Metrics as last read.
autoscaling.v1.HorizontalPodAutoscaler Changes the number of replicas of a workload by CPU use. autoscaling/v2 has more metrics.
autoscaling.v1.HorizontalPodAutoscalerSpec Workload, bounds and CPU target.
 scaleTargetRef The workload to scale, such as a Deployment.
 minReplicas Lower limit of replicas. Default: 1.
 maxReplicas Upper limit of replicas.
 targetCPUUtilizationPercentage Target CPU use in percent of the pods' requests. Default: 80.
autoscaling.v1.HorizontalPodAutoscalerStatus Last measured CPU use and the decision.
 lastScaleTime Time when the number of replicas was last changed.
 currentReplicas Replicas when last seen.
 desiredReplicas Replicas last calculated.
 currentCPUUtilizationPercentage Average CPU use in percent of the pods' requests.
batch.v1.CronJob Creates a Job on a schedule.
batch.v1.CronJobSpec Schedule and template of the Jobs.
 schedule Schedule in cron format: minute, hour, day of month, month, day of week.
 timeZone Time zone of the schedule, such as Europe/Berlin. Default: that of the controller manager.
 startingDeadlineSeconds Seconds that a Job may start late; later ones are skipped. Default: no limit.
 concurrencyPolicy While the last Job still runs: Allow a second one, Forbid it, or Replace the running one. Default: Allow.
 suspend Whether no further Jobs are created. Default: false.
 jobTemplate Template of the Jobs.
 successfulJobsHistoryLimit Completed Jobs to keep. Default: 3.
 failedJobsHistoryLimit Failed Jobs to keep. Default: 1.
batch.v1.CronJobStatus Current state of a CronJob.
 active Jobs that are running.
 lastScheduleTime Time when a Job was last scheduled.
 lastSuccessfulTime Time when a Job last completed.
batch.v1.Job Runs pods until a number of them have completed successfully.
batch.v1.JobSpec Pods of a Job, their number and how failures are treated.
 parallelism Pods that may run at the same time. Default: 1.
 completions Pods that must complete successfully. Default: 1; absent with parallelism set, one success completes the Job.
 activeDeadlineSeconds Seconds after the Job's start when it is stopped and marked Failed. Default: no limit.
 podFailurePolicy What happens on certain exit codes or pod conditions. Default: every failure counts towards backoffLimit.
 successPolicy When an Indexed Job has succeeded before all its indexes have.
 backoffLimit Failed pods after which the Job is marked Failed. Default: 6.
 backoffLimitPerIndex Failed pods after which an index is marked failed; for Indexed Jobs.
 maxFailedIndexes Failed indexes after which the Job is marked Failed; needs backoffLimitPerIndex.
 manualSelector Whether selector was chosen by hand instead of generated. Default: false.
 ttlSecondsAfterFinished Seconds after its end when the Job is deleted with its pods. Default: never.
 completionMode NonIndexed, or Indexed: pods get an index from 0 to completions-1 each. Default: NonIndexed.
 suspend Whether the Job has no pods for now; running ones are deleted. Default: false.
 podReplacementPolicy When a terminating pod is replaced: TerminatingOrFailed at once, Failed only when it has ended. Default: TerminatingOrFailed.
 managedBy Controller that runs the Job. Default: kubernetes.io/job-controller.
batch.v1.JobStatus Progress of a Job.
 startTime Time when the Job was started, or last resumed.
 completionTime Time when the Job completed successfully.
 active Pods that are pending or running.
 succeeded Pods that completed successfully.
 failed Pods that failed.
 terminating Pods that are being deleted.
 completedIndexes Indexes that succeeded, such as 1,3-5.
 failedIndexes Indexes that failed, such as 1,3-5.
 uncountedTerminatedPods Pods that have ended and are not in the counts yet.
 ready Pods that are ready.
coordination.v1.Lease A lock that expires unless it is renewed; used for leader election and node heartbeats.
coordination.v1.LeaseSpec Holder and times of a lease.
 holderIdentity ID of the holder.
 leaseDurationSeconds Seconds after the last renewal when others may take the lease.
 acquireTime Time when the holder got the lease.
 renewTime Time when the holder last renewed it.
 leaseTransitions Number of changes of the holder.
 strategy How the next holder is chosen in coordinated leader election, such as OldestEmulationVersion.
 preferredHolder ID of the instance that should take over.
discovery.v1.EndpointSlice A part of the endpoints behind a Service, 100 at most by default.
 addressType IPv4, IPv6 or FQDN.
 endpoints Endpoints of the slice.
 ports Ports of each endpoint.
events.v1.Event A report of something that happened to an object. Events are deleted after an hour.
 eventTime Time when the event was first observed, in microseconds.
 series Number and last time of an event that repeats.
 reportingController Name of the controller that reported the event, such as kubernetes.io/kubelet.
 reportingInstance ID of the controller's instance, such as its host name.
 action Action that was taken or failed, such as Binding.
 reason Reason in one CamelCase word, such as FailedScheduling.
 regarding The object that the event is about.
 related A second object that the event involves.
 note Description of what happened.
 type Normal or Warning.
 deprecatedSource Component that reported the event, as in core/v1.
 deprecatedFirstTimestamp Time when the event was first recorded, as in core/v1.
 deprecatedLastTimestamp Time when the event was last recorded, as in core/v1.
 deprecatedCount Number of times that the event occurred, as in core/v1.
policy.v1.PodDisruptionBudget Limits how many pods of an application may be evicted at the same time, such as by kubectl drain.
policy.v1.PodDisruptionBudgetSpec Pods and limit of a budget. Set either minAvailable or maxUnavailable.
 minAvailable Pods that must stay available, a number or a percentage.
 maxUnavailable Pods that may be unavailable, a number or a percentage.
 unhealthyPodEvictionPolicy IfHealthyBudget evicts pods that are not ready only while enough others are; AlwaysAllow always does. Default: IfHealthyBudget.
policy.v1.PodDisruptionBudgetStatus Current state of a budget.
 disruptedPods Pods whose eviction was allowed and that are not gone yet, with the time of the eviction.
 disruptionsAllowed Pods that may be evicted now.
 currentHealthy Pods that are healthy.
 desiredHealthy Pods that must be healthy.
 expectedPods Pods that the budget counts.
scheduling.v1.PriorityClass A named priority for pods.
 value Priority of the pods; higher ones are scheduled first. 1,000,000,000 at most.
 globalDefault Whether pods without a class get this one. Default: false; one class at most.
 description When to use the class.
 preemptionPolicy Whether pods of the class may preempt others: PreemptLowerPriority or Never. Default: PreemptLowerPriority.
node.v1.RuntimeClass A configuration of the container runtime that pods can choose, such as gVisor or Kata.
 handler Name of the handler in the container runtime's configuration.
 overhead Resources that each pod of the class needs in addition to its containers.
 scheduling Nodes that support the class.
`;
