/**
 * Texts of `kubectl explain` for networking, authorization, admission, devices and storage classes;
 * see `descriptions.ts` for the format.
 */
export const clusterDescriptions = `
networking.v1.IngressClass A class of Ingress and the controller that implements it.
networking.v1.IngressClassSpec Controller and parameters of a class.
 controller Name of the controller, such as example.com/ingress-controller. Can't be changed.
 parameters Object with further settings for the controller.
networking.v1.Ingress Routes HTTP requests from outside the cluster to Services, by host and path.
networking.v1.IngressSpec Rules of an Ingress.
 ingressClassName Name of the IngressClass. Default: the cluster's default class.
 defaultBackend Backend of requests that match no rule.
 tls TLS certificates, by host.
 rules Rules by host and path.
networking.v1.IngressStatus Current state of an Ingress.
 loadBalancer Addresses at which the Ingress is reached.
networking.v1.IPAddress An IP address that is in use by a Service; its name is the address.
networking.v1.IPAddressSpec User of an IP address.
 parentRef The object that uses the address.
networking.v1.NetworkPolicy Which traffic pods may receive and send. Pods that no policy selects accept everything.
networking.v1.NetworkPolicySpec Pods of a policy and their allowed traffic.
 podSelector Label selector of the pods; {} selects all pods of the namespace.
 ingress Allowed incoming traffic; empty with policy type Ingress allows none.
 egress Allowed outgoing traffic; empty with policy type Egress allows none.
 policyTypes Directions that the policy restricts: Ingress, Egress or both. Default: Ingress, and Egress if there are egress rules.
networking.v1.ServiceCIDR An address range for cluster IPs of Services.
networking.v1.ServiceCIDRSpec Address range.
 cidrs One range, or one for each IP family, in CIDR notation.
networking.v1.ServiceCIDRStatus Whether the range is in use.
rbac.v1.ClusterRoleBinding Grants a ClusterRole in all namespaces and for cluster-scoped resources.
 subjects Users, groups and service accounts that get the role.
 roleRef The ClusterRole. Can't be changed.
rbac.v1.ClusterRole Permissions for cluster-scoped resources, or for use in any namespace.
 rules Permitted verbs and resources.
 aggregationRule ClusterRoles whose rules are combined into this one.
rbac.v1.RoleBinding Grants a Role or ClusterRole within a namespace.
 subjects Users, groups and service accounts that get the role.
 roleRef The Role of this namespace, or a ClusterRole. Can't be changed.
rbac.v1.Role Permissions within a namespace.
 rules Permitted verbs and resources.
certificates.v1.CertificateSigningRequest A request for a certificate, to be approved and signed.
certificates.v1.CertificateSigningRequestSpec The request and who made it.
 request PKCS#10 certificate request, PEM in base64.
 signerName Requested signer, such as kubernetes.io/kube-apiserver-client.
 expirationSeconds Requested validity in seconds, at least 600. Default: as the signer decides.
 usages Requested key usages, such as client auth.
 username User who made the request; set by the API server.
 uid User ID of who made the request; set by the API server.
 groups Groups of who made the request; set by the API server.
 extra Further attributes of who made the request; set by the API server.
certificates.v1.CertificateSigningRequestStatus Approval and certificate.
 certificate The issued certificate chain, PEM in base64.
admissionregistration.v1.MutatingAdmissionPolicy Changes objects on admission with CEL expressions. Needs a binding to take effect.
admissionregistration.v1.MutatingAdmissionPolicySpec Matched requests and the changes.
 mutations Changes, applied in order.
 reinvocationPolicy Never, or IfNeeded to run again when a later plugin has changed the object.
admissionregistration.v1.MutatingAdmissionPolicyBinding Puts a MutatingAdmissionPolicy into effect.
admissionregistration.v1.MutatingAdmissionPolicyBindingSpec Policy, parameters and scope of a binding.
admissionregistration.v1.MutatingWebhookConfiguration Webhooks that can change objects on admission.
 webhooks Webhooks, called in order.
admissionregistration.v1.ValidatingAdmissionPolicy Checks objects on admission with CEL expressions. Needs a binding to take effect.
admissionregistration.v1.ValidatingAdmissionPolicySpec Matched requests and the checks.
 validations Expressions that must be true.
 auditAnnotations Annotations added to the audit log.
admissionregistration.v1.ValidatingAdmissionPolicyStatus Result of the policy's type check.
 typeChecking Warnings about expressions.
admissionregistration.v1.ValidatingAdmissionPolicyBinding Puts a ValidatingAdmissionPolicy into effect.
admissionregistration.v1.ValidatingAdmissionPolicyBindingSpec Policy, parameters, scope and actions of a binding.
 validationActions What a failed check leads to: Deny, Warn and Audit.
admissionregistration.v1.ValidatingWebhookConfiguration Webhooks that can refuse objects on admission.
 webhooks Webhooks, called at the same time.
apiextensions.v1.CustomResourceDefinition Adds a custom resource to the API.
apiextensions.v1.CustomResourceDefinitionSpec Names, scope and versions of a custom resource.
 group API group, such as example.com.
 names Names of the resource.
 scope Namespaced or Cluster.
 versions Versions with their schemas.
 conversion How objects are converted between versions. Default: only apiVersion changes.
 preserveUnknownFields Deprecated, must be false; see x-kubernetes-preserve-unknown-fields.
apiextensions.v1.CustomResourceDefinitionStatus Whether the resource is served.
 acceptedNames Names under which the resource is served.
 storedVersions Versions in which objects have ever been stored.
apiregistration.v1.APIService A version of an API group, and the server that provides it.
apiregistration.v1.APIServiceSpec Server of a group version.
 service Service of an extension API server. Absent: this server provides the group itself.
 group API group.
 version API version.
 insecureSkipTLSVerify Whether the server's certificate is not verified. Default: false.
 caBundle PEM CA certificates that verify the server's certificate.
 groupPriorityMinimum Priority of the group, 1 to 20000; clients prefer higher ones.
 versionPriority Priority of the version within its group, 1 to 1000; clients prefer higher ones.
apiregistration.v1.APIServiceStatus Whether the server is available.
flowcontrol.v1.FlowSchema Assigns requests to a priority level of the API server.
flowcontrol.v1.FlowSchemaSpec Matched requests and their priority level.
 priorityLevelConfiguration Priority level of the requests.
 matchingPrecedence Order of the schemas, 1 to 10000; the lowest that matches a request applies. Default: 1000.
 distinguisherMethod How requests are divided into flows, which get equal shares.
 rules Requests that the schema matches.
flowcontrol.v1.FlowSchemaStatus Whether the schema is valid.
flowcontrol.v1.PriorityLevelConfiguration A priority level: a share of the API server's concurrent requests.
flowcontrol.v1.PriorityLevelConfigurationSpec Share and queues of a priority level.
 type Limited or Exempt; exempt requests never wait.
 limited Share and queues of a limited level.
 exempt Share of an exempt level, which others can borrow.
flowcontrol.v1.PriorityLevelConfigurationStatus Whether the level is valid.
resource.v1.DeviceClass A class of devices that claims can request.
resource.v1.DeviceClassSpec Devices of a class and their configuration.
 selectors CEL expressions that a device must all meet.
 config Configuration for the devices' drivers.
 extendedResourceName Extended resource name by which pods can request devices of the class.
resource.v1.ResourceClaim A claim for devices, such as GPUs.
resource.v1.ResourceClaimSpec Requested devices.
 devices Requests, constraints and configuration.
resource.v1.ResourceClaimStatus Allocated devices and their users.
 allocation Allocated devices; absent until a pod that uses the claim is scheduled.
 reservedFor Pods that may use the devices, 256 at most.
 devices Status of each device, as its driver reports it.
resource.v1.ResourceClaimTemplate A template from which each pod gets a ResourceClaim of its own.
resource.v1.ResourceClaimTemplateSpec Metadata and spec of the claims.
resource.v1.ResourceSlice Devices of one pool, as their driver publishes them.
resource.v1.ResourceSliceSpec Devices and the nodes that can use them.
 driver Name of the driver.
 pool Pool that the devices belong to.
 nodeName Node that can use the devices.
 nodeSelector Nodes that can use the devices.
 allNodes Whether all nodes can use the devices.
 devices The devices, 128 at most.
 perDeviceNodeSelection Whether each device names its nodes itself.
 sharedCounters Counters that several devices consume, such as the memory of a GPU with partitions.
storage.v1.CSIDriver A CSI driver and how Kubernetes works with it.
storage.v1.CSIDriverSpec Features and needs of a CSI driver.
 attachRequired Whether volumes must be attached to the node before they are mounted. Default: true.
 podInfoOnMount Whether the driver gets the pod's name, namespace and UID when it mounts. Default: false.
 volumeLifecycleModes Persistent for volumes of claims, Ephemeral for volumes in the pod's spec. Default: Persistent.
 storageCapacity Whether the scheduler considers the free capacity that the driver reports. Default: false.
 fsGroupPolicy Whether fsGroup applies to its volumes: ReadWriteOnceWithFSType, File or None. Default: ReadWriteOnceWithFSType.
 tokenRequests Service account tokens of the pod that the driver gets when it mounts.
 requiresRepublish Whether the driver is called again periodically, to renew the content of a mounted volume. Default: false.
 seLinuxMount Whether the driver supports mounting with an SELinux label. Default: false.
 nodeAllocatableUpdatePeriodSeconds Seconds between updates of the number of volumes a node can attach, at least 10. Default: no updates.
 serviceAccountTokenInSecrets Whether tokens are passed in the secrets field instead of the volume context. Default: false.
 preventPodSchedulingIfMissing Whether pods with its volumes are kept from nodes without the driver. Default: false.
storage.v1.CSINode The CSI drivers that run on a node.
storage.v1.CSINodeSpec The CSI drivers of a node.
 drivers One entry for each driver.
storage.v1.CSIStorageCapacity Free capacity of a StorageClass in a part of the cluster.
 nodeTopology Label selector of the nodes that can use the capacity.
 storageClassName Name of the StorageClass.
 capacity Free capacity.
 maximumVolumeSize Size of the largest volume that can be created.
storage.v1.StorageClass A class of storage that claims can request; volumes are provisioned from it.
 provisioner Name of the provisioner that creates the volumes.
 parameters Parameters for the provisioner.
 reclaimPolicy What happens to a volume when its claim is deleted: Delete or Retain. Default: Delete.
 mountOptions Mount options of the volumes.
 allowVolumeExpansion Whether claims can be enlarged. Default: false.
 volumeBindingMode Immediate provisions a volume at once; WaitForFirstConsumer when a pod that uses the claim is scheduled. Default: Immediate.
 allowedTopologies Zones or nodes in which volumes may be provisioned. Default: all.
storage.v1.VolumeAttachment A request to attach a volume to a node, made by the attach/detach controller.
storage.v1.VolumeAttachmentSpec Volume, node and driver of an attachment.
 attacher Name of the CSI driver.
 source Volume to attach.
 nodeName Name of the node.
storage.v1.CSINodeStatus State of the CSI drivers of a node.
storage.v1.VolumeAttachmentStatus Current state of an attachment.
 attached Whether the volume is attached.
 attachmentMetadata Information from the driver that mounting needs.
 attachError Last error of attaching.
 detachError Last error of detaching.
storagemigration.v1.StorageVersionMigration A request to rewrite all objects of a resource in the current version and with the current encryption key.
storagemigration.v1.StorageVersionMigrationSpec The resource to rewrite.
 resource Group and plural name of the resource.
storagemigration.v1.StorageVersionMigrationStatus How far a migration is.
 conditions Running, Succeeded or Failed.
 resourceVersion Objects that changed after this version are up to date without the migration.
storagemigration.v1beta1.StorageVersionMigration <storagemigration.v1.StorageVersionMigration A request to rewrite all objects of a resource in the current version and with the current encryption key.
storagemigration.v1beta1.StorageVersionMigrationSpec <storagemigration.v1.StorageVersionMigrationSpec The resource to rewrite.
storagemigration.v1beta1.StorageVersionMigrationStatus <storagemigration.v1.StorageVersionMigrationStatus How far a migration is.
meta.v1.GroupResource A resource, in whatever version.
 group API group, "" for core.
 resource Plural name, such as deployments.
storage.v1.VolumeAttributesClass Volume attributes, such as IOPS, that can be changed while a volume is in use.
 driverName Name of the CSI driver.
 parameters Attributes for the driver.
`;
