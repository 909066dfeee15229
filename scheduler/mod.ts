/**
 * The scheduler's public interface: it takes rows and returns actions, independent of Kubernetes'
 * wire formats. No I/O, clocks or randomness of its own.
 */

export { account } from "./explain/account.ts";
export type { Account, FilterAccount, NodeAccount, ScoreAccount } from "./explain/account.ts";
export { WAITS_FOR_QUORUM } from "./groups/place_group.ts";
export { countOtherNodes } from "./explain/other_nodes.ts";
export { rejectionsAt } from "./explain/rejections.ts";
export type { Relaxation } from "./explain/relax.ts";
export { type Change, roomiest, smallestChange } from "./explain/smallest_change.ts";
export { deviceId, NO_CONDITIONS, READY } from "./devices/device_row.ts";
export type {
  AllocatedDevice,
  Allocation,
  Alternative,
  BindingConditions,
  CapacityRow,
  ClaimReadiness,
  ClaimRow,
  ClassRow,
  Consumption,
  CounterAmount,
  DeviceMatcher,
  DeviceRow,
  NodeReach,
  RequestRow,
  SliceRow,
} from "./devices/device_row.ts";
export { DeviceLedger } from "./devices/ledger.ts";
export type { ExtendedClaim, RequestMapping } from "./devices/extended_resources.ts";
export type { ClaimBinding } from "./devices/ledger.ts";
export { typicalPodsOf } from "./gpus/fragmentation.ts";
export { Fragmentation, type TypicalPod } from "./gpus/fragmentation.ts";
export { GPU_MILLI, type GpuDemand, type GpuOffer, type GpuSlices } from "./gpus/gpu_row.ts";
export { exp, log } from "./portable_math.ts";
export { powerOf, type Watts, wattsOf } from "./gpus/power.ts";
export type { Action, GroupVerdict } from "./action.ts";
export { eventLabel, nodeEvents, podEvents } from "./rows/cluster_event.ts";
export type { ClusterEvent, StorageEvent } from "./rows/cluster_event.ts";
export type { Diagnosis } from "./decide/decide.ts";
export { explain, NO_NODES_MESSAGE, truncateNote } from "./decide/message.ts";
export type {
  ExtenderRequest,
  ExtenderResponse,
  ExtenderVerbs,
  NodeRejection,
  Victims,
} from "./extenders/request.ts";
export type { GroupPolicy } from "./groups/pod_groups.ts";
export { TemplateTable } from "./rows/intern.ts";
export { measureNext } from "./explain/measure.ts";
export type { MeasuredPoint, MeasuredStatus, Stopwatch } from "./explain/measure.ts";
export { EMPTY_NODE } from "./rows/node_row.ts";
export type { NodeImage, NodeRow, Taint } from "./rows/node_row.ts";
export {
  DEFAULT_CPU_MILLI,
  DEFAULT_MEMORY_BYTES,
  EMPTY_POD,
  EMPTY_SPEC,
  NO_DEVICES,
  NO_SURROUNDINGS,
  NO_VOLUMES,
} from "./rows/pod_row.ts";
export type {
  ClaimSupply,
  ContainerDemand,
  DeviceNeeds,
  DriverVolume,
  HostPort,
  InclusionPolicy,
  Labels,
  NamedDisk,
  NodeTerm,
  PodRow,
  PodSpecRow,
  PodTemplate,
  PodTerm,
  Requirement,
  Resources,
  ScalarAmount,
  SelectorOperator,
  SpreadConstraint,
  Surroundings,
  Toleration,
  VolumeNeeds,
  WaitingClaim,
  WeightedNodeTerm,
  WeightedPodTerm,
} from "./rows/pod_row.ts";
export type { VolumeChoice } from "./rows/volume_ledger.ts";
export type { ResourceWeight, ShapePoint } from "./plugins/allocation.ts";
export type { ScoringStrategy } from "./plugins/node_resources_fit.ts";
export type { DisruptionBudget } from "./preemption/trial.ts";
export { createCustomPolicy, CUSTOM_POLICY } from "./plugins/custom_policy.ts";
export { ZONE_LABELS } from "./plugins/volumes.ts";
export type { Plugin } from "./plugins/plugin.ts";
export { createPolicyElsewhere, type PolicyElsewhere } from "./plugins/policy_elsewhere.ts";
export type {
  PolicyColumns,
  PolicyNode,
  PolicyPod,
  SchedulingPolicy,
} from "./plugins/custom_policy.ts";
export { buildProfile, DEFAULT_PLUGINS, PLUGINS } from "./plugins/profile.ts";
export type { Profile } from "./plugins/profile.ts";
export type { PluginArgs, ProfileConfig } from "./plugins/profile.ts";
export type { QueueConfig, QueueSizes } from "./queue/queue.ts";
export type { QueuedPod } from "./queue/queued_pod.ts";
export { Scheduler } from "./scheduler.ts";
export type { SchedulerConfig, SchedulerWatch } from "./scheduler_config.ts";
export { matchesLabels, matchesNodeTerm } from "./rows/selector.ts";
export { DEFAULT_COSTS } from "./policy/host.ts";
export type {
  Costs,
  Driver,
  DriverOptions,
  Effect,
  JobInput,
  PlacedPod,
  SimulationHost,
  StepResult,
} from "./policy/host.ts";
export type {
  Amounts,
  Change as PolicyChange,
  Cluster,
  GpuIndexes,
  Job,
  JobSettings,
  Node as ClusterNode,
  NodeNames,
  NodeScore,
  PolicyParameters,
  PolicyRun,
  Power,
  QueuePolicy,
  Rank,
  Reservation,
} from "./policy/queue_policy.ts";
export { Backlog } from "./policy/backlog.ts";
export { type Baseline, BASELINES } from "./policy/baselines.ts";
export { PolicyDriver } from "./policy/driver.ts";
export { sortByName } from "./policy/node_order.ts";
export { GPU_FILTERS, PLACEMENTS, profileOf, withGpuShare } from "./policy/placements.ts";
export type { Placement, PlacementInput } from "./policy/placements.ts";
export { describeError, PolicyError } from "./policy/policy_error.ts";
export {
  doneAt,
  finishOf,
  NO_PROGRESS,
  reachOf,
  started,
  stopped,
  withSpeed,
} from "./policy/jobs/progress.ts";
export { capacityOf, requestsOf, requestsOfAll } from "./policy/amounts.ts";
export type { Progress } from "./policy/jobs/progress.ts";
export { isQueuePolicy, toPolicy } from "./policy/to_policy.ts";
export { findFeasibleNode } from "./explain/feasible_node.ts";
export { gpuDemandIn, gpuOfferIn, NVIDIA_GPU } from "./gpus/whole_gpus.ts";

// Types that the signatures above refer to.
export type { DecideInput } from "./decide/decide.ts";
export type { AllocateOutcome } from "./devices/outcome.ts";
export type {
  AttributeConstraint,
  CapacityRange,
  DeviceTaint,
  DeviceToleration,
} from "./devices/device_row.ts";
export type { ExtendedNeed, ExtendedNeeds } from "./devices/extended_resources.ts";
export type { ClaimState } from "./devices/ledger.ts";
export type { Taken } from "./gpus/fragmentation.ts";
export type { GpuSelection } from "./gpus/gpu_table.ts";
export type { GpuFragmentationArgs } from "./plugins/gpu_fragmentation.ts";
export type { GpuShareArgs } from "./plugins/gpu_share.ts";
export type { InterPodAffinityArgs } from "./plugins/inter_pod_affinity.ts";
export type { NodeAffinityArgs } from "./plugins/node_affinity.ts";
export type { BalancedArgs } from "./plugins/node_resources_balanced.ts";
export type { FitArgs } from "./plugins/node_resources_fit.ts";
export type {
  Cycle,
  Feasible,
  FilterRun,
  Normalisation,
  PostFilterResult,
  Rejection,
  ScoreRun,
} from "./plugins/plugin.ts";
export type { Reads } from "./plugins/reads.ts";
export type { SpreadArgs } from "./plugins/pod_topology_spread.ts";
export type {
  DynamicResourcesArgs,
  PreemptionArgs,
  VolumeBindingArgs,
  WeightedPlugin,
} from "./plugins/profile.ts";
export type { Attempt } from "./policy/backlog.ts";
export type { StopReason } from "./policy/jobs/progress.ts";
export type { ExtendedDemand } from "./rows/pod_row.ts";
export type { RowRange } from "./rows/selector.ts";
