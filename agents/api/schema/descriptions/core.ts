/** Texts of `kubectl explain` for core objects; their form: see `descriptions.ts`. */
export const coreDescriptions = `
core.v1.ConfigMap Configuration data that pods read as environment variables or files. Not for secrets.
 immutable Whether data can never be changed again; the ConfigMap can then only be deleted and recreated. Default: false.
 data Text values, by key. With binaryData 1 MiB at most.
 binaryData Binary values in base64, by key.
core.v1.Endpoints Addresses and ports behind a Service, in one object. Deprecated: use EndpointSlice.
 subsets Sets of addresses that share the same ports.
core.v1.Event A report of something that happened to an object. Events are deleted after an hour.
 involvedObject The object that the event is about.
 reason Reason in one CamelCase word, such as FailedScheduling.
 message Description of what happened.
 source Component that reported the event.
 firstTimestamp Time when the event was first recorded.
 lastTimestamp Time when the event was last recorded.
 count Number of times that the event occurred.
 type Normal or Warning.
 eventTime Time when the event was first observed, in microseconds.
 series Number and last time of an event that repeats.
 action Action that was taken or failed, such as Binding.
 related A second object that the event involves.
 reportingComponent Name of the controller that reported the event, such as kubernetes.io/kubelet.
 reportingInstance ID of the controller's instance, such as its host name.
core.v1.LimitRange Limits and default values for the resources of each pod, container or claim in a namespace.
core.v1.LimitRangeSpec Limits, by type of object.
 limits One entry for each type of object.
core.v1.Namespace A scope for names, access rights and quotas. Deleting it deletes everything in it.
core.v1.NamespaceSpec Finalizers of a namespace.
 finalizers Finalizers that must be removed before the namespace is gone.
core.v1.NamespaceStatus Phase and conditions of a namespace.
 phase Active, or Terminating while its objects are being deleted.
core.v1.Node A machine, virtual or physical, that runs pods.
core.v1.NodeSpec Desired state of a node.
 podCIDR Address range of the node's pods, in CIDR notation.
 podCIDRs Address ranges of the node's pods, at most one for each IP family.
 providerID ID of the machine at its cloud provider, as provider://ID.
 unschedulable Whether new pods are kept away; set by kubectl cordon. Default: false.
 taints Taints, which keep pods away that do not tolerate them.
 configSource No longer used.
 externalID No longer used.
core.v1.NodeStatus Current state of a node, as its kubelet reports it.
 capacity Total resources of the machine.
 allocatable Resources that pods can use: the capacity without what is reserved for the system.
 phase No longer used; see conditions.
 addresses IP addresses and host names of the machine.
 daemonEndpoints Port of the kubelet.
 nodeInfo Versions and IDs of the machine, its kernel, kubelet and container runtime.
 images Container images on the node, the largest first; 50 at most.
 volumesInUse Attachable volumes that pods on the node have mounted.
 volumesAttached Volumes that are attached to the node.
 config No longer used.
 runtimeHandlers Runtime handlers that the container runtime offers, for RuntimeClass.
 features Features of the container runtime.
 declaredFeatures Features of the node that the scheduler compares with what pods need.
core.v1.PersistentVolumeClaim A user's request for storage, which gets bound to a PersistentVolume.
core.v1.PersistentVolumeClaimSpec Properties of the storage that is requested.
 accessModes ReadWriteOnce (one node), ReadOnlyMany, ReadWriteMany, or ReadWriteOncePod (one pod).
 selector Label selector of the volumes to choose from. Such a claim is never provisioned dynamically.
 resources Requested size, under requests.storage.
 volumeName Name of the PersistentVolume that the claim is bound to.
 storageClassName Name of the StorageClass. Default: the cluster's default class; "" asks for a volume without a class.
 volumeMode Filesystem, or Block for a raw device. Default: Filesystem.
 dataSource Source of the volume's data: a VolumeSnapshot or another claim in the same namespace.
 dataSourceRef Source of the volume's data: as dataSource, or any object that a volume populator supports.
 volumeAttributesClassName Name of a VolumeAttributesClass, whose attributes can be changed while the volume is in use.
core.v1.PersistentVolumeClaimStatus Current state of a claim.
 phase Pending, Bound, or Lost when its volume is gone.
 accessModes Access modes of the bound volume.
 capacity Size of the bound volume.
 allocatedResources Size that the volume is being expanded to.
 allocatedResourceStatuses Progress of the expansion, by resource.
 currentVolumeAttributesClassName Name of the VolumeAttributesClass in force.
 modifyVolumeStatus Progress of a change of the VolumeAttributesClass.
core.v1.PersistentVolume Storage of the cluster that claims can be bound to.
core.v1.PersistentVolumeSpec Properties of the storage and how to reach it. Exactly one source is set.
 capacity Size, under storage.
 gcePersistentDisk A GCE persistent disk; served by its CSI driver.
 awsElasticBlockStore An AWS EBS volume; served by its CSI driver.
 hostPath A directory or file of the node; for tests on a single node only.
 glusterfs A GlusterFS volume; no longer supported.
 nfs An NFS share.
 rbd A Ceph block device; no longer supported.
 iscsi An iSCSI disk.
 cinder An OpenStack Cinder volume; served by its CSI driver.
 cephfs A Ceph file system; no longer supported.
 fc A Fibre Channel disk.
 flocker A Flocker volume; no longer supported.
 flexVolume A volume of a FlexVolume driver; deprecated, use CSI.
 azureFile An Azure Files share; served by its CSI driver.
 vsphereVolume A vSphere volume; served by its CSI driver.
 quobyte A Quobyte volume; no longer supported.
 azureDisk An Azure data disk; served by its CSI driver.
 photonPersistentDisk A Photon Controller disk; no longer supported.
 portworxVolume A Portworx volume; served by its CSI driver.
 scaleIO A ScaleIO volume; no longer supported.
 local A disk or directory of one node; nodeAffinity must name that node.
 storageos A StorageOS volume; no longer supported.
 csi A volume of a CSI driver.
 accessModes Access modes that the volume supports: ReadWriteOnce, ReadOnlyMany, ReadWriteMany or ReadWriteOncePod.
 claimRef The claim that the volume is bound to, or reserved for.
 persistentVolumeReclaimPolicy What happens when the claim is deleted: Retain keeps the data, Delete removes the volume. Default: Retain; for provisioned volumes that of the StorageClass.
 storageClassName Name of the StorageClass that the volume belongs to.
 mountOptions Mount options, such as ro or soft.
 volumeMode Filesystem, or Block for a raw device. Default: Filesystem.
 nodeAffinity Nodes that can reach the volume; pods that use it run there.
 volumeAttributesClassName Name of the VolumeAttributesClass of the volume.
core.v1.PersistentVolumeStatus Current state of a volume.
 phase Pending, Available, Bound, Released (its claim was deleted) or Failed.
 message Details of the phase.
 reason Reason of a failure, in one word.
 lastPhaseTransitionTime Time when the phase last changed.
core.v1.Pod Containers that run together on one node and share its network address.
core.v1.PodSpec Containers, volumes and placement of a pod.
 volumes Volumes that containers of the pod can mount.
 initContainers Containers that run to completion, one after another, before the others start. With restartPolicy Always they are sidecars.
 containers Containers of the pod; at least one. Can't be added or removed afterwards.
 ephemeralContainers Temporary containers for debugging, added to the running pod (kubectl debug).
 restartPolicy Whether containers are restarted when they end: Always, OnFailure or Never. Default: Always.
 terminationGracePeriodSeconds Seconds between the stop signal and the kill of the containers, preStop hooks included. Default: 30.
 activeDeadlineSeconds Seconds after the pod's start when it is stopped and marked Failed. Default: no limit.
 dnsPolicy ClusterFirst (cluster DNS), ClusterFirstWithHostNet, Default (as the node), or None (dnsConfig only). Default: ClusterFirst.
 nodeSelector Labels that the node must have.
 serviceAccountName Name of the ServiceAccount that the pod runs as. Default: default.
 serviceAccount Deprecated name of serviceAccountName.
 automountServiceAccountToken Whether a token of the service account is mounted. Default: as the ServiceAccount says, else true.
 nodeName Name of the node that the pod runs on; set by the scheduler. Setting it yourself bypasses the scheduler.
 hostNetwork Whether the pod uses the node's network. Default: false.
 hostPID Whether the pod sees the node's processes. Default: false.
 hostIPC Whether the pod uses the node's IPC namespace. Default: false.
 shareProcessNamespace Whether the containers share one process namespace. Default: false.
 securityContext User, group and other security settings of all containers.
 imagePullSecrets Secrets with credentials of image registries, in the pod's namespace.
 hostname Host name of the pod. Default: the pod's name.
 subdomain Subdomain of the pod, which is then HOSTNAME.SUBDOMAIN.NAMESPACE.svc.DOMAIN.
 affinity Node affinity, pod affinity and pod anti-affinity.
 schedulerName Name of the scheduler that places the pod. Default: default-scheduler.
 tolerations Taints that the pod tolerates.
 hostAliases Further entries of the pod's /etc/hosts.
 priorityClassName Name of the PriorityClass. Default: the cluster's default class, else priority 0.
 priority Priority, set from priorityClassName. Higher ones are scheduled first and may preempt lower ones.
 dnsConfig DNS servers, search domains and options, in addition to dnsPolicy.
 readinessGates Further conditions that must be True before the pod is ready.
 runtimeClassName Name of the RuntimeClass that runs the pod. Default: the container runtime's default.
 enableServiceLinks Whether Services of the namespace appear as environment variables. Default: true.
 preemptionPolicy PreemptLowerPriority, or Never. Default: PreemptLowerPriority.
 overhead Resources that the sandbox itself needs; set from the RuntimeClass.
 topologySpreadConstraints How evenly pods like this one are spread over zones, nodes or other domains.
 setHostnameAsFQDN Whether the host name is the full domain name. Default: false.
 os Operating system of the containers.
 hostUsers Whether the pod uses the node's user namespace; false gives it one of its own, in which root is not root on the node. Default: true.
 schedulingGates Gates that must be removed before the pod is scheduled.
 resourceClaims Resource claims (devices) that containers can use.
 resources Requests and limits of CPU, memory and huge pages for the pod as a whole.
 hostnameOverride Host name of the pod, which wins over hostname, subdomain and setHostnameAsFQDN.
 schedulingGroup PodGroup that the pod is scheduled with.
core.v1.PodStatus Current state of a pod.
 phase Pending, Running, Succeeded, Failed or Unknown.
 message Details of the state.
 reason Reason of the state in one word, such as Evicted.
 nominatedNodeName Node where lower-priority pods are being preempted for this pod.
 hostIP IP address of the node.
 hostIPs IP addresses of the node, one for each IP family.
 podIP Primary IP address of the pod.
 podIPs IP addresses of the pod, one for each IP family.
 startTime Time when the kubelet accepted the pod.
 initContainerStatuses Status of each init container.
 containerStatuses Status of each container.
 qosClass Guaranteed, Burstable or BestEffort; when memory runs out, BestEffort is evicted first.
 ephemeralContainerStatuses Status of each ephemeral container.
 resize Deprecated; see the conditions PodResizePending and PodResizeInProgress.
 resourceClaimStatuses ResourceClaims that were created for the pod.
 extendedResourceClaimStatus ResourceClaim that backs the pod's extended resources.
 allocatedResources Requests that the node has reserved for the pod as a whole.
 resources Requests and limits in force for the pod as a whole.
core.v1.PodTemplate A stored template of pods.
 template Metadata and spec of the pods.
core.v1.ReplicationController Keeps a number of identical pods running. Use a Deployment instead.
core.v1.ReplicationControllerSpec Desired pods and their number.
core.v1.ReplicationControllerStatus Number of pods, by state.
core.v1.ResourceQuota Limits for the total resources and number of objects of a namespace.
core.v1.ResourceQuotaSpec Limits of a quota.
 hard Limit of each resource, such as requests.cpu, pods or count/deployments.apps.
 scopes Only objects in all of these scopes count, such as Terminating or BestEffort.
 scopeSelector Only objects that match this scope expression count.
core.v1.ResourceQuotaStatus Limits and current use of a quota.
 hard Limits in force.
 used Current use of each resource.
core.v1.Secret Sensitive data, such as passwords, keys and certificates, that pods read as environment variables or files.
 immutable Whether data can never be changed again; the Secret can then only be deleted and recreated. Default: false.
 data Values in base64, by key; 1 MiB at most.
 stringData Plain text values, by key, which are written into data. Never returned.
 type Type of the secret, such as kubernetes.io/tls; some types require certain keys. Default: Opaque.
core.v1.ServiceAccount An identity for the processes in pods.
 secrets Secrets that pods of this account may use. Enforced only with the annotation kubernetes.io/enforce-mountable-secrets.
 imagePullSecrets Secrets with registry credentials that pods of this account get.
 automountServiceAccountToken Whether pods get a token of the account mounted; the pod's own setting wins. Default: true.
core.v1.Service A stable address and DNS name for a set of pods.
core.v1.ServiceSpec Pods, ports and reachability of a Service.
 ports Ports of the Service.
 selector Labels of the pods that get the traffic. Without it, endpoints are managed by hand.
 clusterIP IP address within the cluster, assigned automatically. None makes the Service headless: DNS returns the pods' addresses.
 clusterIPs IP addresses within the cluster, one for each IP family.
 type ClusterIP (within the cluster), NodePort (a port of every node), LoadBalancer, or ExternalName (a DNS alias). Default: ClusterIP.
 externalIPs Further IP addresses for which nodes accept traffic; routing them to the nodes is up to you.
 sessionAffinity ClientIP sends a client always to the same pod; None does not. Default: None.
 loadBalancerIP Deprecated: requested IP address of the load balancer.
 loadBalancerSourceRanges Client address ranges that the load balancer accepts, in CIDR notation. Default: all.
 externalName DNS name that the Service is an alias of; for type ExternalName.
 externalTrafficPolicy Cluster spreads traffic from outside over all pods; Local sends it to pods of the receiving node only and keeps the client's address. Default: Cluster.
 healthCheckNodePort Node port on which load balancers ask whether the node has pods; for externalTrafficPolicy Local.
 publishNotReadyAddresses Whether pods that are not ready get traffic and DNS names. Default: false.
 sessionAffinityConfig Timeout of the session affinity.
 ipFamilies IP families of the Service, IPv4 or IPv6, the primary one first.
 ipFamilyPolicy SingleStack, PreferDualStack or RequireDualStack. Default: SingleStack.
 allocateLoadBalancerNodePorts Whether node ports are allocated for type LoadBalancer. Default: true.
 loadBalancerClass Class of the load balancer implementation. Default: that of the cluster.
 internalTrafficPolicy Cluster spreads traffic from within the cluster over all pods; Local keeps it on the client's node. Default: Cluster.
 trafficDistribution Preferred pods: PreferSameZone or PreferSameNode. Default: none preferred.
core.v1.ServiceStatus Current state of a Service.
 loadBalancer Addresses of the load balancer.
`;
