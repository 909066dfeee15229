/**
 * Metrics that the rules and dashboards of kube-prometheus query for Kubernetes itself, by type.
 * Source: manifests/*PrometheusRule*.yaml and grafana-dashboardDefinitions.yaml of
 * prometheus-operator/kube-prometheus, as of kube-state-metrics 2.19.
 * `container_fs_…` is left out, since new kernels count disks only in version 2 of control groups;
 * `agents/kubelet/usage/container_groups_test.ts` has both versions.
 */

/** Have series in a cluster with one pod and an object of each kind that is counted. */
export const PRESENT = {
  counter: [
    ...["apiserver_request_total", "container_cpu_cfs_periods_total"],
    ...["container_cpu_cfs_throttled_periods_total", "container_cpu_usage_seconds_total"],
    ...["container_network_receive_bytes_total", "container_network_receive_packets_total"],
    ...["container_network_receive_packets_dropped_total"],
    ...["container_network_transmit_bytes_total", "container_network_transmit_packets_total"],
    ...["container_network_transmit_packets_dropped_total"],
    ...["kube_state_metrics_list_total", "kube_state_metrics_watch_total"],
    ...["kubelet_runtime_operations_total", "process_cpu_seconds_total"],
    ...["rest_client_requests_total", "workqueue_adds_total"],
  ],
  gauge: [
    ...["aggregator_unavailable_apiservice", "container_memory_cache", "container_memory_rss"],
    ...["container_memory_swap", "container_memory_working_set_bytes"],
    ...["kube_daemonset_status_current_number_scheduled"],
    ...["kube_daemonset_status_desired_number_scheduled", "kube_daemonset_status_number_available"],
    ...["kube_daemonset_status_number_misscheduled"],
    ...["kube_daemonset_status_updated_number_scheduled", "kube_deployment_metadata_generation"],
    ...["kube_deployment_spec_replicas", "kube_deployment_status_condition"],
    ...["kube_deployment_status_observed_generation"],
    ...["kube_deployment_status_replicas_available", "kube_deployment_status_replicas_updated"],
    ...["kube_horizontalpodautoscaler_spec_max_replicas"],
    ...["kube_horizontalpodautoscaler_spec_min_replicas"],
    ...["kube_horizontalpodautoscaler_status_current_replicas"],
    ...["kube_horizontalpodautoscaler_status_desired_replicas", "kube_job_owner"],
    ...["kube_job_status_active", "kube_job_status_start_time", "kube_namespace_status_phase"],
    ...["kube_node_info", "kube_node_role", "kube_node_spec_unschedulable"],
    ...["kube_node_status_allocatable", "kube_node_status_capacity", "kube_node_status_condition"],
    ...["kube_persistentvolume_status_phase", "kube_persistentvolumeclaim_access_mode"],
    ...["kube_pod_container_resource_limits", "kube_pod_container_resource_requests"],
    ...["kube_pod_info", "kube_pod_owner", "kube_pod_status_phase", "kube_pod_status_ready"],
    ...["kube_poddisruptionbudget_status_current_healthy"],
    ...["kube_poddisruptionbudget_status_desired_healthy", "kube_replicaset_owner"],
    ...[
      "kube_resourcequota",
      "kube_state_metrics_shard_ordinal",
      "kube_state_metrics_total_shards",
    ],
    ...["kube_statefulset_metadata_generation", "kube_statefulset_replicas"],
    ...["kube_statefulset_status_current_revision", "kube_statefulset_status_observed_generation"],
    ...["kube_statefulset_status_replicas_ready", "kube_statefulset_status_replicas_updated"],
    ...["kube_statefulset_status_update_revision", "kubelet_node_name"],
    ...[
      "kubelet_running_containers",
      "kubelet_running_pods",
      "kubelet_volume_stats_available_bytes",
    ],
    ...["kubelet_volume_stats_capacity_bytes", "kubelet_volume_stats_inodes"],
    ...["kubelet_volume_stats_inodes_free", "kubelet_volume_stats_inodes_used"],
    ...[
      "kubelet_volume_stats_used_bytes",
      "kubernetes_build_info",
      "process_resident_memory_bytes",
    ],
    ...["process_start_time_seconds", "volume_manager_total_volumes", "workqueue_depth"],
  ],
  histogram: [
    ...["apiserver_client_certificate_expiration_seconds"],
    ...["apiserver_request_sli_duration_seconds", "kubelet_cgroup_manager_duration_seconds"],
    ...["kubelet_pleg_relist_duration_seconds", "kubelet_pleg_relist_interval_seconds"],
    ...["kubelet_pod_start_duration_seconds", "kubelet_pod_worker_duration_seconds"],
    ...["kubelet_runtime_operations_duration_seconds", "rest_client_request_duration_seconds"],
    ...["scheduler_pod_scheduling_sli_duration_seconds"],
    ...["scheduler_scheduling_algorithm_duration_seconds"],
    ...["scheduler_scheduling_attempt_duration_seconds", "storage_operation_duration_seconds"],
    ...["workqueue_queue_duration_seconds"],
  ],
} as const;

/**
 * Have no series in such a cluster. `agents/docs/clusters/monitoring.md` gives the reason of each.
 */
export const ABSENT = [
  // Nothing has happened that they count.
  ...["aggregator_unavailable_apiservice_total", "apiserver_request_terminations_total"],
  ...["kube_job_failed", "kube_pod_container_status_waiting_reason", "kubelet_evictions"],
  // Kubernetes 1.36 has none of these either.
  ...["kubelet_node_config_error", "scheduler_volume_scheduling_duration_seconds"],
  ...["storage_operation_errors_total", "kube_persistentvolumeclaim_labels"],
  // Balsa is not written in Go.
  "go_goroutines",
  // Here the kubelet has no certificates, and there is no service proxy.
  ...["kubelet_certificate_manager_client_ttl_seconds", "kubelet_server_expiration_renew_errors"],
  ...["kubelet_certificate_manager_client_expiration_renew_errors"],
  ...["kubelet_certificate_manager_server_ttl_seconds"],
  ...["kubeproxy_network_programming_duration_seconds"],
  ...["kubeproxy_sync_proxy_rules_duration_seconds"],
] as const;
