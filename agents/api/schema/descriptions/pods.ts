/** Texts of `kubectl explain` for the parts of a pod; their form: see `descriptions.ts`. */
export const podDescriptions = `
core.v1.PodTemplateSpec The pods that a controller creates: their metadata and spec.
core.v1.Container One container of a pod: its image, command, resources and probes.
 name Name of the container, a DNS label unique within the pod. Can't be changed.
 image Container image, such as nginx:1.29. Without a tag, latest is pulled.
 command Replaces the image's ENTRYPOINT; not run in a shell. $(NAME) is replaced by the environment variable. Default: the image's own.
 args Replaces the image's CMD: the arguments of the entry point. $(NAME) is replaced by the environment variable. Default: the image's own.
 workingDir Working directory of the command. Default: the image's own.
 ports Ports that the container listens on. Informational: a port that is missing here can be reached all the same.
 envFrom ConfigMaps and Secrets whose keys all become environment variables; env wins over them.
 env Environment variables of the container.
 resources CPU, memory and other resources that the container requests, and its limits.
 resizePolicy For each resource, whether changing it restarts the container. Default: NotRequired.
 restartPolicy Overrides the pod's restartPolicy for this container. Always on an init container makes it a sidecar, which keeps running beside the others.
 restartPolicyRules Rules by exit code, tried in order before restartPolicy applies.
 volumeMounts Volumes of the pod that are mounted into the container's file system.
 volumeDevices Claims in Block mode that appear as raw devices in the container.
 livenessProbe Health check; the container is restarted after failureThreshold failures in a row. Default: none, always healthy.
 readinessProbe Readiness check; while it fails, the pod gets no traffic from Services. Default: none, ready once started.
 startupProbe Startup check; liveness and readiness probes begin when it has succeeded. The container is restarted if it never does.
 lifecycle Hooks that run right after the container's start and before its stop.
 terminationMessagePath File in the container whose content becomes the termination message, 4,096 bytes at most. Default: /dev/termination-log.
 terminationMessagePolicy File reads the message from terminationMessagePath; FallbackToLogsOnError takes the end of the log when that file is empty and the container failed. Default: File.
 imagePullPolicy Always, IfNotPresent or Never. Default: Always for the tag latest or no tag, otherwise IfNotPresent.
 securityContext User, group, capabilities and other security settings; they win over those of the pod.
 stdin Whether standard input stays open, for kubectl attach and run -i. Default: false.
 stdinOnce Whether standard input is closed after the first client has detached. Default: false.
 tty Whether the container gets a terminal; needs stdin. Default: false.
core.v1.EphemeralContainer <core.v1.Container A temporary container added to a running pod for debugging (kubectl debug). It has no ports, probes or guaranteed resources, and is never restarted.
 targetContainerName Container whose process namespace it joins. Default: the pod's own setting.
core.v1.ContainerPort A port that a container listens on.
 name Name of the port, which Services and probes can refer to; unique within the pod.
 hostPort Port of the node that forwards to the container, 1 to 65535. Most pods need none; use a Service.
 containerPort Port in the pod, 1 to 65535.
 protocol TCP, UDP or SCTP. Default: TCP.
 hostIP Address of the node that hostPort is bound to. Default: all addresses.
core.v1.EnvFromSource A ConfigMap or Secret whose keys all become environment variables.
 prefix Text put before each key to make the variable's name.
 configMapRef ConfigMap whose keys become variables.
 secretRef Secret whose keys become variables.
core.v1.EnvVar An environment variable.
 name Name of the variable.
 value Value of the variable. $(NAME) is replaced by a variable defined before it; $$(NAME) stays as $(NAME). Default: empty.
 valueFrom Source of the value, instead of value.
core.v1.EnvVarSource Source of an environment variable's value; exactly one field is set.
 fieldRef A field of the pod: metadata.name, metadata.namespace, metadata.labels['KEY'], metadata.annotations['KEY'], spec.nodeName, spec.serviceAccountName, status.hostIP, status.hostIPs, status.podIP or status.podIPs.
 resourceFieldRef A resource request or limit of a container, such as limits.memory.
 configMapKeyRef A key of a ConfigMap in the pod's namespace.
 secretKeyRef A key of a Secret in the pod's namespace.
 fileKeyRef A variable in an env file of a volume.
core.v1.ConfigMapEnvSource <core.v1.ConfigMapKeySelector A ConfigMap whose keys become environment variables.
core.v1.SecretEnvSource <core.v1.ConfigMapKeySelector A Secret whose keys become environment variables.
core.v1.ConfigMapKeySelector One key of a ConfigMap.
 name Name of the ConfigMap or Secret.
 key Key to read.
 optional Whether the container may start if the object or key is missing. Default: false.
core.v1.SecretKeySelector <core.v1.ConfigMapKeySelector One key of a Secret.
core.v1.FileKeySelector One variable of an env file in a volume.
 volumeName Volume that holds the file.
 path Path of the file, relative to the volume's root.
 key Name of the variable in the file.
 optional Whether the container may start if the file or key is missing. Default: false.
core.v1.ObjectFieldSelector A field of the pod, by its path.
 apiVersion API version that the path is written for. Default: v1.
 fieldPath Path of the field, such as metadata.name.
core.v1.ResourceFieldSelector A resource request or limit of a container.
 containerName Name of the container. Required in volumes; for environment variables the default is the container itself.
 resource limits.cpu, limits.memory, limits.ephemeral-storage, or the same with requests. A missing limit reads as what the node can allocate.
 divisor Unit of the value, such as 1m or 1Mi; the result is rounded up. Default: 1.
core.v1.ResourceRequirements Resource requests and limits.
 limits Most that the container may use, by resource: over the CPU limit it is throttled, over the memory limit it is killed.
 requests Amount reserved on the node, by resource; the scheduler counts it. Default: the limit, if there is one.
 claims Entries of the pod's resourceClaims that this container uses.
core.v1.ResourceClaim A resource claim of the pod that a container uses.
 name Name of an entry in the pod's spec.resourceClaims.
 request Name of one request in the claim. Default: all of them.
core.v1.ContainerResizePolicy Whether resizing a resource restarts the container.
 resourceName cpu or memory.
 restartPolicy NotRequired resizes in place where possible; RestartContainer restarts.
core.v1.ContainerRestartRule A rule that decides by exit code whether a container restarts.
 action Restart starts the container again; RestartAllContainers restarts the whole pod in place.
 exitCodes Exit codes that the rule applies to.
core.v1.ContainerRestartRuleOnExitCodes Exit codes that a restart rule applies to.
 operator In or NotIn.
 values Exit codes, 255 at most.
core.v1.Probe A health check: how a container is asked, and how often.
 exec Command run in the container; exit code 0 is success.
 httpGet HTTP GET request; a status from 200 to 399 is success.
 tcpSocket TCP connection; success if it opens.
 grpc Call of the gRPC health service; success if it answers SERVING.
 initialDelaySeconds Seconds to wait after the container has started before the first probe. Default: 0.
 timeoutSeconds Seconds after which a probe without an answer has failed. Default: 1.
 periodSeconds Seconds between probes. Default: 10.
 successThreshold Successes in a row, after a failure, that make the container healthy again. Default: 1; must be 1 for liveness and startup.
 failureThreshold Failures in a row after which the probe has failed. Default: 3.
 terminationGracePeriodSeconds Seconds that the container gets to stop after a failed liveness or startup probe. Default: the pod's own value.
core.v1.ExecAction A command to run in the container.
 command Program and its arguments. No shell is involved: for pipes and variables call one, as in ["sh", "-c", "…"].
core.v1.HTTPGetAction An HTTP GET request.
 path Path of the request. Default: /.
 port Port number, or name of a container port.
 host Host to connect to. Default: the pod's IP address. To set a Host header, use httpHeaders.
 scheme HTTP or HTTPS; certificates are not verified. Default: HTTP.
 httpHeaders Headers of the request.
core.v1.HTTPHeader A header of an HTTP request.
 name Name of the header.
 value Value of the header.
core.v1.TCPSocketAction A TCP connection to open.
 port Port number, or name of a container port.
 host Host to connect to. Default: the pod's IP address.
core.v1.GRPCAction A call of the gRPC health service (grpc.health.v1.Health).
 port Port of the gRPC server, 1 to 65535.
 service Service name sent in the request. Default: empty, the whole server.
core.v1.SleepAction A pause.
 seconds Seconds to sleep; never longer than the pod's grace period.
core.v1.Lifecycle Hooks around a container's start and stop.
 postStart Runs right after the container was created, beside its entry point. If it fails, the container is restarted by the pod's restart policy.
 preStop Runs before the container gets its stop signal. Its time counts towards the grace period.
 stopSignal Signal that asks the container to stop, such as SIGTERM; needs spec.os.name. Default: the image's own, else SIGTERM.
core.v1.LifecycleHandler What a hook does; exactly one field is set.
 exec Command run in the container.
 httpGet HTTP GET request to the container.
 tcpSocket Not supported; kept for old objects.
 sleep Pause of some seconds.
core.v1.VolumeMount A volume mounted into a container.
 name Name of an entry in the pod's spec.volumes.
 readOnly Whether the mount is read-only. Default: false.
 recursiveReadOnly Whether mounts below it are read-only too: Disabled, IfPossible or Enabled. Default: Disabled.
 mountPath Path in the container where the volume is mounted; may not contain a colon.
 subPath Path within the volume to mount instead of its root. Such a mount does not see later changes of ConfigMaps and Secrets. Default: the root.
 mountPropagation None, HostToContainer (mounts made later on the node appear), or Bidirectional (those of the container appear on the node too; privileged only). Default: None.
 subPathExpr As subPath, with $(NAME) replaced by environment variables.
core.v1.VolumeDevice A block volume that appears as a raw device in a container.
 name Name of a persistentVolumeClaim volume of the pod, with volumeMode Block.
 devicePath Path of the device in the container.
core.v1.SecurityContext Security settings of a container; they win over those of the pod.
 capabilities Linux capabilities to add or drop. Default: those of the container runtime.
 privileged Whether the container has all rights of root on the node. Default: false.
 seLinuxOptions SELinux label of the container. Default: chosen by the container runtime.
 windowsOptions Settings for Windows containers.
 runAsUser User ID (UID) of the container's processes. Default: the image's user.
 runAsGroup Primary group ID (GID) of the container's processes. Default: that of the container runtime.
 runAsNonRoot Whether the kubelet refuses to start the container as user 0 (root). Default: false.
 readOnlyRootFilesystem Whether the container's root file system is read-only. Default: false.
 allowPrivilegeEscalation Whether a process may gain more privileges than its parent; false sets no_new_privs. Default: true.
 procMount How /proc is mounted: Default masks sensitive paths, Unmasked does not (needs hostUsers: false).
 seccompProfile Seccomp profile, which filters system calls.
 appArmorProfile AppArmor profile of the container.
core.v1.PodSecurityContext <core.v1.SecurityContext Security settings of all containers of a pod.
 supplementalGroups Further group IDs of the containers' processes.
 supplementalGroupsPolicy Merge adds the groups that the image defines for the user; Strict does not. Default: Merge.
 fsGroup Group ID that owns the files of volumes which support it, and that all containers belong to.
 sysctls Kernel parameters of the pod's namespaces.
 fsGroupChangePolicy Always changes the ownership of all files at each start; OnRootMismatch only where the volume's root differs. Default: Always.
 seLinuxChangePolicy Recursive relabels every file of a volume; MountOption mounts it with the label, which is faster. Default: MountOption where the driver supports it.
core.v1.Capabilities Linux capabilities to add or drop.
 add Capabilities to add, such as NET_ADMIN.
 drop Capabilities to drop; ALL drops every one.
core.v1.SELinuxOptions An SELinux label.
 user SELinux user.
 role SELinux role.
 type SELinux type.
 level SELinux level.
core.v1.SeccompProfile A seccomp profile, which filters system calls.
 type RuntimeDefault (profile of the container runtime), Unconfined (no filter), or Localhost (a file on the node).
 localhostProfile Path of the profile, relative to the kubelet's seccomp directory. Required for Localhost.
core.v1.AppArmorProfile <core.v1.SeccompProfile An AppArmor profile.
 localhostProfile Name of a profile that is loaded on the node. Required for Localhost.
core.v1.WindowsSecurityContextOptions Security settings for Windows containers.
 gmsaCredentialSpecName Name of the GMSA credential spec.
 gmsaCredentialSpec Content of the GMSA credential spec; filled in by its webhook.
 runAsUserName User that runs the entry point. Default: the image's user.
 hostProcess Whether the containers run as processes of the host; the same for all containers of the pod.
core.v1.Sysctl A kernel parameter.
 name Name of the parameter, such as net.ipv4.ip_local_port_range.
 value Value of the parameter.
core.v1.Affinity Rules about the nodes and the other pods that a pod is placed by.
 nodeAffinity Rules about labels of nodes.
 podAffinity Pods to be placed near to, such as in the same zone.
 podAntiAffinity Pods to be placed away from.
core.v1.NodeAffinity Which nodes a pod must or should run on.
 requiredDuringSchedulingIgnoredDuringExecution Rules that must hold when the pod is scheduled. Changes afterwards do not move it.
 preferredDuringSchedulingIgnoredDuringExecution Weighted rules that the scheduler prefers; the pod is scheduled without them too.
core.v1.PodAffinity <core.v1.NodeAffinity Pods that a pod must or should be placed near to.
core.v1.PodAntiAffinity <core.v1.NodeAffinity Pods that a pod must or should be placed away from.
core.v1.PreferredSchedulingTerm A weighted preference for nodes.
 weight Weight of the preference, 1 to 100.
 preference Nodes that are preferred.
core.v1.WeightedPodAffinityTerm A weighted preference about other pods.
 weight Weight of the preference, 1 to 100.
 podAffinityTerm The pods, and the topology that counts as near.
core.v1.PodAffinityTerm Other pods, and the topology domain that is shared with them.
 labelSelector Label selector of the pods. Absent selects none.
 namespaces Namespaces of the pods, in addition to namespaceSelector. Default with neither: the pod's own namespace.
 topologyKey Node label that defines the domain, such as topology.kubernetes.io/zone or kubernetes.io/hostname.
 namespaceSelector Label selector of the pods' namespaces; {} selects all namespaces.
 matchLabelKeys Label keys whose values are taken from this pod and added to labelSelector with In, such as pod-template-hash.
 mismatchLabelKeys Label keys whose values are taken from this pod and added to labelSelector with NotIn.
core.v1.NodeSelector Nodes that match at least one of some terms.
 nodeSelectorTerms Terms, of which at least one must match.
core.v1.NodeSelectorTerm Requirements that a node must all meet.
 matchExpressions Requirements on labels of the node.
 matchFields Requirements on fields of the node; only metadata.name is supported.
core.v1.NodeSelectorRequirement A requirement on one label of a node.
 key Label key.
 operator In, NotIn, Exists, DoesNotExist, Gt or Lt.
 values Values to compare with: none for Exists and DoesNotExist, one integer for Gt and Lt.
core.v1.TopologySpreadConstraint How evenly matching pods are spread over zones, nodes or other domains.
 maxSkew Largest allowed difference in the number of matching pods between a domain and the emptiest one; at least 1.
 topologyKey Node label that defines the domains, such as topology.kubernetes.io/zone.
 whenUnsatisfiable DoNotSchedule keeps the pod pending; ScheduleAnyway only prefers nodes that reduce the skew.
 labelSelector Label selector of the pods that are counted.
 minDomains With fewer matching domains than this, the emptiest one counts as having no pods. Default: 1; only with DoNotSchedule.
 nodeAffinityPolicy Honor counts only nodes that match the pod's nodeAffinity and nodeSelector; Ignore counts all. Default: Honor.
 nodeTaintsPolicy Honor leaves out nodes whose taints the pod does not tolerate; Ignore counts all. Default: Ignore.
 matchLabelKeys Label keys whose values are taken from this pod and added to labelSelector.
core.v1.Toleration Lets a pod run on nodes with a matching taint.
 key Key of the taint. Empty with operator Exists matches all taints.
 operator Equal compares value; Exists matches any value; Lt and Gt compare integers. Default: Equal.
 value Value of the taint.
 effect NoSchedule, PreferNoSchedule or NoExecute. Default: all effects.
 tolerationSeconds Seconds that the pod stays on the node after a NoExecute taint was added. Default: for ever.
core.v1.PodOS Operating system of the pod's containers.
 name linux or windows.
core.v1.PodReadinessGate A pod condition that must be True before the pod is ready.
 conditionType Type of the condition.
core.v1.PodSchedulingGate A gate that keeps the pod from being scheduled until it is removed.
 name Name of the gate.
core.v1.PodSchedulingGroup The PodGroup that a pod is scheduled with.
 podGroupName Name of a PodGroup in the pod's namespace.
core.v1.PodResourceClaim A resource claim (devices) that containers of the pod can use. Exactly one of the two sources is set.
 name Name by which containers refer to it in resources.claims.
 resourceClaimName Name of an existing ResourceClaim in the pod's namespace.
 resourceClaimTemplateName Name of a ResourceClaimTemplate; a claim is created from it for this pod and deleted with it.
core.v1.PodDNSConfig DNS settings in addition to those of dnsPolicy.
 nameservers IP addresses of DNS servers, three at most.
 searches Search domains.
 options Options of the resolver, as in resolv.conf.
core.v1.PodDNSConfigOption An option of the resolver, as in resolv.conf.
 name Name of the option, such as ndots.
 value Value of the option, if it takes one.
core.v1.HostAlias An entry of the pod's /etc/hosts.
 ip IP address.
 hostnames Host names of the address.
core.v1.PodCondition <meta.v1.Condition A condition of a pod, such as PodScheduled, Initialized, ContainersReady or Ready.
core.v1.PodIP An IP address of a pod.
 ip IP address.
core.v1.HostIP An IP address of a pod's node.
 ip IP address.
core.v1.ContainerStatus Status of a container.
 name Name of the container.
 state Current state: waiting, running or terminated.
 lastState How the previous run ended.
 ready Whether the readiness probe succeeds; without one, whether the container runs.
 restartCount Number of restarts.
 image Image that the container runs.
 imageID ID of the image, with its digest.
 containerID ID of the container, as runtime://ID.
 started Whether the container runs and its startup probe has succeeded.
 allocatedResources Resource requests that the node has reserved for the container.
 resources Resource requests and limits in force now.
 volumeMounts Status of the container's volume mounts.
 user User and groups that the first process started with.
 allocatedResourcesStatus Health of the devices that the container uses.
 stopSignal Signal that asks the container to stop.
core.v1.ContainerState State of a container; exactly one field is set.
 waiting The container is not running yet, such as while its image is pulled.
 running The container is running.
 terminated The container has ended.
core.v1.ContainerStateWaiting Details of a container that is not running yet.
 reason Reason in one word, such as ContainerCreating, ImagePullBackOff or CrashLoopBackOff.
 message Details of the reason.
core.v1.ContainerStateRunning Details of a running container.
 startedAt Time of the start.
core.v1.ContainerStateTerminated Details of a container that has ended.
 exitCode Exit code of the container.
 signal Number of the signal that ended it, if one did.
 reason Reason in one word, such as Completed, Error or OOMKilled.
 message Termination message, read from terminationMessagePath.
 startedAt Time of the start.
 finishedAt Time of the end.
 containerID ID of the container, as runtime://ID.
core.v1.ContainerUser User that a container runs as.
 linux User and groups on Linux.
core.v1.LinuxContainerUser User and groups of a container's first process.
 uid User ID.
 gid Primary group ID.
 supplementalGroups Further group IDs.
core.v1.VolumeMountStatus Status of a volume mount.
 name Name of the volume.
 mountPath Path in the container.
 readOnly Whether the mount is read-only.
 recursiveReadOnly Whether mounts below it are read-only: Disabled or Enabled.
 volumeStatus Details of the volume.
core.v1.VolumeStatus Details of a mounted volume.
 image Details of an image volume.
core.v1.ImageVolumeStatus The image behind a volume.
 imageRef Reference of the image with its digest.
core.v1.ResourceStatus Health of the devices of one resource.
 name Name of the resource.
 resources Health of each device.
core.v1.ResourceHealth Health of a device.
 resourceID ID of the device.
 health Healthy, Unhealthy or Unknown.
 message Details of the device's health.
core.v1.PodResourceClaimStatus ResourceClaim that was created for a pod from a template.
 name Name of the entry in spec.resourceClaims.
 resourceClaimName Name of the created ResourceClaim; absent if none is needed.
core.v1.PodExtendedResourceClaimStatus ResourceClaim that backs the extended resources of a pod.
 requestMappings Which request of the claim backs which extended resource of which container.
 resourceClaimName Name of the ResourceClaim.
core.v1.ContainerExtendedResourceRequest An extended resource of a container that a device request backs.
 containerName Name of the container.
 resourceName Name of the extended resource.
 requestName Name of the request in the claim.
`;
