// Workloads with the scheduling constraints of published Helm charts, and a cluster of mixed Nodes.
// Source: the charts of Bitnami, Argo CD, cert-manager, Karpenter, Linkerd, Loki and Mimir. The
// shares of the constraints and sizes are estimates.

package main

import (
	"fmt"

	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	poolLabel  = "example.test/pool"
	namespaces = 20
	zones      = 3
)

type pool struct {
	name, arch string
	gibPerCore int64
	isTainted  bool
}

var pools = []pool{
	{"general", "amd64", 4, false},
	{"compute", "arm64", 2, false},
	{"spot", "amd64", 4, true},
	{"memory", "amd64", 8, true},
}

// CPU in millicores and memory in MiB: Bitnami's presets, and no requests, as in most other charts.
var presets = [][2]int64{{0, 0}, {100, 128}, {250, 256}, {500, 512}, {500, 1024}, {1000, 2048}, {2000, 4096}}

// A chart is one workload.
type chart struct {
	core.PodTemplateSpec
	selector map[string]string
	// Relative number of replicas.
	weight int
}

// weighted returns an index with a probability that is proportional to its weight.
func (r random) weighted(weights ...int) int {
	sum := 0
	for _, weight := range weights {
		sum += weight
	}
	index := 0
	for left := r.IntN(sum); left >= weights[index]; index++ {
		left -= weights[index]
	}
	return index
}

func amounts(milliCPU, mib int64) core.ResourceList {
	return core.ResourceList{
		"cpu":    *resource.NewMilliQuantity(milliCPU, resource.DecimalSI),
		"memory": *resource.NewQuantity(mib<<20, resource.BinarySI),
	}
}

func mixedNode(i int) *core.Node {
	r, n := seeded(4, i), node(i)
	p := pools[r.weighted(50, 15, 20, 15)]
	cores := int64(4) << r.weighted(35, 40, 20, 5)
	n.Labels[poolLabel], n.Labels[core.LabelArchStable], n.Labels[core.LabelOSStable] = p.name, p.arch, "linux"
	n.Labels[core.LabelInstanceTypeStable] = fmt.Sprint(p.name, "-", cores)
	if p.isTainted {
		n.Spec.Taints = []core.Taint{{Key: poolLabel, Value: p.name, Effect: core.TaintEffectNoSchedule}}
	}
	mib := cores * p.gibPerCore << 10
	n.Status.Capacity, n.Status.Allocatable = amounts(cores*1000, mib), amounts(cores*990-50, mib*9/10)
	n.Status.Capacity["pods"], n.Status.Allocatable["pods"] = resource.MustParse("110"), resource.MustParse("110")
	return n
}

func newChart(i int) *chart {
	r := seeded(5, i)
	c := &chart{PodTemplateSpec: template(i), weight: []int{1, 4, 16}[r.weighted(50, 35, 15)]}
	c.Namespace = fmt.Sprint("team-", i%namespaces)
	c.selector = map[string]string{
		"app.kubernetes.io/name":      c.Labels["app"],
		"app.kubernetes.io/instance":  c.Namespace,
		"app.kubernetes.io/component": r.word(),
	}
	for key, value := range c.selector {
		c.Labels[key] = value
	}
	// The second container keeps its small requests, as a sidecar.
	main := &c.Spec.Containers[0].Resources
	*main = core.ResourceRequirements{}
	if size := presets[r.weighted(10, 20, 20, 10, 10, 18, 12)]; size[0] > 0 {
		main.Requests, main.Limits = amounts(size[0], size[1]), amounts(size[0]*3/2, size[1]*3/2)
	}
	c.Spec.TopologySpreadConstraints = nil
	c.Spec.Affinity = &core.Affinity{}
	c.spreadReplicas(r)
	c.selectNodes(r)
	if *c.Spec.Affinity == (core.Affinity{}) {
		c.Spec.Affinity = nil
	}
	return c
}

// spreadReplicas adds constraints between the replicas. Without any, the Service spreads them.
func (c *chart) spreadReplicas(r random) {
	selector := &meta.LabelSelector{MatchLabels: c.selector}
	var anti core.PodAntiAffinity
	prefer := func(key string, weight int32) {
		term := core.PodAffinityTerm{LabelSelector: selector, TopologyKey: key}
		anti.PreferredDuringSchedulingIgnoredDuringExecution = []core.WeightedPodAffinityTerm{{Weight: weight, PodAffinityTerm: term}}
		c.Spec.Affinity.PodAntiAffinity = &anti
	}
	requireOwnNode := func() {
		anti.RequiredDuringSchedulingIgnoredDuringExecution = []core.PodAffinityTerm{{LabelSelector: selector, TopologyKey: core.LabelHostname}}
		c.Spec.Affinity.PodAntiAffinity = &anti
		// With many replicas, no node would be left.
		c.weight = 1
	}
	spread := func(key string, action core.UnsatisfiableConstraintAction) {
		c.Spec.TopologySpreadConstraints = []core.TopologySpreadConstraint{{MaxSkew: 1, TopologyKey: key, WhenUnsatisfiable: action, LabelSelector: selector}}
	}
	switch r.weighted(25, 20, 12, 10, 7, 10, 10, 6) {
	case 1:
		prefer(core.LabelHostname, 1)
	case 2:
		prefer(core.LabelHostname, 100)
	case 3:
		requireOwnNode()
	case 4:
		requireOwnNode()
		prefer(core.LabelTopologyZone, 100)
	case 5:
		spread(core.LabelHostname, core.ScheduleAnyway)
	case 6:
		spread(core.LabelTopologyZone, core.ScheduleAnyway)
	case 7:
		requireOwnNode()
		spread(core.LabelTopologyZone, core.DoNotSchedule)
	}
}

// selectNodes adds the node selector, node affinity and tolerations.
func (c *chart) selectNodes(r random) {
	term := func(key string, values ...string) core.NodeSelectorTerm {
		return core.NodeSelectorTerm{MatchExpressions: []core.NodeSelectorRequirement{{Key: key, Operator: "In", Values: values}}}
	}
	tolerate := func(pool string) {
		c.Spec.Tolerations = append(c.Spec.Tolerations, core.Toleration{Key: poolLabel, Operator: "Equal", Value: pool, Effect: "NoSchedule"})
	}
	switch kind := r.weighted(35, 25, 10, 15, 15); {
	case kind == 1:
		c.Spec.NodeSelector = map[string]string{core.LabelOSStable: "linux"}
	case kind == 2 || c.requiresZones():
		required := &core.NodeSelector{NodeSelectorTerms: []core.NodeSelectorTerm{term(poolLabel, "general", "compute")}}
		c.Spec.Affinity.NodeAffinity = &core.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: required}
	case kind == 3:
		tolerate("spot")
		preferred := []core.PreferredSchedulingTerm{{Weight: 50, Preference: term(poolLabel, "spot")}}
		c.Spec.Affinity.NodeAffinity = &core.NodeAffinity{PreferredDuringSchedulingIgnoredDuringExecution: preferred}
	case kind == 4:
		tolerate("memory")
		c.Spec.NodeSelector = map[string]string{poolLabel: "memory"}
	}
}

func (c *chart) requiresZones() bool {
	constraints := c.Spec.TopologySpreadConstraints
	return len(constraints) > 0 && constraints[0].WhenUnsatisfiable == core.DoNotSchedule
}

func (c *chart) service() *core.Service {
	return &core.Service{
		TypeMeta:   meta.TypeMeta{APIVersion: "v1", Kind: "Service"},
		ObjectMeta: meta.ObjectMeta{Name: c.Labels["app"]},
		Spec:       core.ServiceSpec{Selector: c.selector, Ports: []core.ServicePort{{Port: 8080}}},
	}
}

// pod returns a replica; without a node name it is pending.
func (c *chart) pod(number int, nodeName string) *core.Pod {
	p := &core.Pod{TypeMeta: meta.TypeMeta{APIVersion: "v1", Kind: "Pod"}, ObjectMeta: c.ObjectMeta, Spec: c.Spec}
	p.Name, p.Spec.NodeName = fmt.Sprintf("%s-%06d", c.Labels["app"], number), nodeName
	return p
}
