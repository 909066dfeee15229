/** Texts of `kubectl explain` for the parts of device claims and pod groups; their form: see `descriptions.ts`. */
export const deviceDescriptions = `
resource.v1.DeviceClaim Requested devices.
 requests Requests, 32 at most; all must be met.
 constraints Constraints between the devices of several requests.
 config Configuration for the devices' drivers.
resource.v1.DeviceRequest A request for devices; either exactly or firstAvailable is set.
 name Name of the request.
 exactly The requested devices.
 firstAvailable Alternatives in order of preference, 8 at most; the first that can be met is used.
resource.v1.ExactDeviceRequest A request for devices of one class.
 deviceClassName Name of the DeviceClass.
 selectors CEL expressions that a device must all meet.
 allocationMode ExactCount, or All matching devices. Default: ExactCount.
 count Number of devices. Default: 1.
 adminAccess Whether devices in use can be accessed too, for monitoring; only in namespaces labelled for it.
 tolerations Device taints that the request tolerates.
 capacity Amount of each capacity of a shared device.
resource.v1.DeviceSubRequest <resource.v1.ExactDeviceRequest One alternative of a request.
 name Name of the alternative.
resource.v1.DeviceSelector Selects devices.
 cel CEL expression.
resource.v1.CELDeviceSelector Selects devices with a CEL expression.
 expression CEL expression over device, which returns true if the device matches.
resource.v1.DeviceConstraint A constraint between allocated devices.
 requests Names of the requests. Default: all.
 matchAttribute Attribute that must have the same value on all devices.
 distinctAttribute Attribute that must have a different value on each device.
resource.v1.DeviceToleration <core.v1.Toleration A device taint that a request tolerates.
resource.v1.DeviceTaint <core.v1.Taint Keeps claims that do not tolerate it away from a device.
resource.v1.CapacityRequirements Requested capacity of a shared device.
 requests Amount, by capacity.
resource.v1.DeviceClaimConfiguration Configuration for a driver.
 requests Names of the requests. Default: all.
 opaque Driver and its parameters.
resource.v1.DeviceClassConfiguration Configuration for a driver.
 opaque Driver and its parameters.
resource.v1.DeviceAllocationConfiguration Configuration for a driver, from the class or the claim.
 source FromClass or FromClaim.
 requests Names of the requests. Default: all.
 opaque Driver and its parameters.
resource.v1.OpaqueDeviceConfiguration Parameters for a driver.
 driver Name of the driver.
 parameters Parameters, in the driver's own format.
resource.v1.AllocationResult Devices that were allocated to a claim.
 devices The devices and their configuration.
 nodeSelector Nodes that can use the devices. Default: all.
 allocationTimestamp Time of the allocation.
resource.v1.DeviceAllocationResult Allocated devices and their configuration.
 results One entry for each device.
 config Configuration for the drivers.
resource.v1.DeviceRequestAllocationResult A device that was allocated to a request.
 request Name of the request.
 driver Name of the driver.
 pool Name of the pool.
 device Name of the device.
 adminAccess Whether the device is accessed for monitoring only.
 tolerations Device taints that the request tolerates.
 bindingConditions Device conditions that must be True before the pod is bound.
 bindingFailureConditions Device conditions that make the binding fail when one is True.
 shareID ID of the share of a device that several claims use.
 consumedCapacity Capacity of a shared device that the claim consumes.
resource.v1.AllocatedDeviceStatus Status of an allocated device, as its driver reports it.
 driver Name of the driver.
 pool Name of the pool.
 device Name of the device.
 shareID ID of the share of a device that several claims use.
 conditions Conditions of the device.
 data Further data, in the driver's own format.
 networkData Name and addresses of a network interface.
resource.v1.NetworkDeviceData Describes a network interface in the pod.
 interfaceName Name of the interface in the pod.
 ips IP addresses in CIDR notation.
 hardwareAddress Hardware (MAC) address.
resource.v1.ResourceClaimConsumerReference An object that may use a claim, usually a pod.
 apiGroup API group of the object. Default: core.
 resource Resource of the object, such as pods.
 name Name of the object.
 uid UID of the object.
resource.v1.ResourcePool A pool of devices, published in one or more slices.
 name Name of the pool.
 generation Version of the pool; slices with an older one are ignored.
 resourceSliceCount Number of slices in the pool.
resource.v1.Device A device that claims can get.
 name Name of the device, unique in the pool.
 attributes Attributes of the device, such as its model, by name.
 capacity Capacities of the device, such as its memory, by name.
 consumesCounters Shared counters that the device consumes.
 nodeName Node that can use the device.
 nodeSelector Nodes that can use the device.
 allNodes Whether all nodes can use the device.
 taints Taints, which keep claims away that do not tolerate them.
 bindsToNode Whether a claim with the device is bound to the node chosen first. Default: false.
 bindingConditions Conditions that must be True before a pod with the device is bound.
 bindingFailureConditions Conditions that make the binding fail when one is True.
 allowMultipleAllocations Whether several claims can share the device. Default: false.
resource.v1.DeviceAttribute Value of a device's attribute; exactly one field is set.
 int An integer.
 bool true or false.
 string A string, 64 characters at most.
 version A semantic version, such as 1.2.3.
 ints A list of integers. Dropped unless the slice has lists already: the feature gate DRAListTypeAttributes is off.
 bools A list of true and false. Dropped unless the slice has lists already: the feature gate DRAListTypeAttributes is off.
 strings A list of strings. Dropped unless the slice has lists already: the feature gate DRAListTypeAttributes is off.
 versions A list of semantic versions. Dropped unless the slice has lists already: the feature gate DRAListTypeAttributes is off.
resource.v1.DeviceCapacity A capacity of a device, such as its memory.
 value Total amount.
 requestPolicy Amounts that claims can request of a shared device.
resource.v1.CapacityRequestPolicy Default and allowed amounts of a shared capacity.
 default Amount for claims that request none.
 validValues Allowed amounts; others are rounded up to the next one.
 validRange Allowed range of amounts.
resource.v1.CapacityRequestPolicyRange A smallest and a largest amount, and the step between.
 min Smallest amount.
 max Largest amount. Default: the whole capacity.
 step Amounts are rounded up to a multiple of this step above min.
resource.v1.CounterSet Counters that several devices consume.
 name Name of the set.
 counters Counters, by name.
resource.v1.Counter A counter that several devices consume.
 value Total amount.
resource.v1.DeviceCounterConsumption Counters that a device consumes.
 counterSet Name of the counter set.
 counters Amount, by counter.
resource.v1.DeviceTaintRule Adds a taint to devices, without a change to their ResourceSlices.
resource.v1.DeviceTaintRuleSpec A taint and the devices that get it.
 deviceSelector Devices that get the taint: none if absent, all if empty.
 taint Key, value and effect.
resource.v1.DeviceTaintSelector Selects the devices that match all fields that are set.
 driver Name of the driver.
 pool Name of the pool.
 device Name of the device.
resource.v1.DeviceTaintRuleStatus Progress of the evictions that the taint causes.
 conditions EvictionInProgress is True while pods remain to be evicted. At most 8.
`;
