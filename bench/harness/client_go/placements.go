// The load's own model of the required constraints. It fills the cluster, and checks a scheduler.

package main

import (
	"errors"
	"fmt"
	"slices"

	core "k8s.io/api/core/v1"
)

// A Node with its pods.
type host struct {
	*core.Node
	zone             int
	milliCPU, memory int64
	pods             int64
	replicas         map[*chart]int
}

type placements struct {
	hosts  map[string]*host
	byZone map[*chart][zones]int
}

func (p placements) add(c *chart, h *host, sign int) {
	for _, container := range c.Spec.Containers {
		h.milliCPU += int64(sign) * container.Resources.Requests.Cpu().MilliValue()
		h.memory += int64(sign) * container.Resources.Requests.Memory().Value()
	}
	h.pods += int64(sign)
	h.replicas[c] += sign
	counts := p.byZone[c]
	counts[h.zone] += sign
	p.byZone[c] = counts
}

// violation checks a pod that was just added to a host.
func (h *host) violation(c *chart) error {
	offered := h.Status.Allocatable
	if h.milliCPU > offered.Cpu().MilliValue() || h.memory > offered.Memory().Value() || h.pods > offered.Pods().Value() {
		return errors.New("the node's resources are exceeded")
	}
	for _, taint := range h.Spec.Taints {
		if !slices.ContainsFunc(c.Spec.Tolerations, func(t core.Toleration) bool { return t.Key == taint.Key && t.Value == taint.Value }) {
			return errors.New("a taint is not tolerated")
		}
	}
	for key, value := range c.Spec.NodeSelector {
		if h.Labels[key] != value {
			return errors.New("the node selector does not match")
		}
	}
	if c.Spec.Affinity == nil {
		return nil
	}
	if a := c.Spec.Affinity.NodeAffinity; a != nil && a.RequiredDuringSchedulingIgnoredDuringExecution != nil {
		wanted := a.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms[0].MatchExpressions[0]
		if !slices.Contains(wanted.Values, h.Labels[wanted.Key]) {
			return errors.New("the node affinity does not match")
		}
	}
	if a := c.Spec.Affinity.PodAntiAffinity; a != nil && a.RequiredDuringSchedulingIgnoredDuringExecution != nil && h.replicas[c] > 1 {
		return errors.New("the node has another replica, in spite of anti-affinity")
	}
	return nil
}

func (p placements) skewViolation(c *chart) error {
	if counts := p.byZone[c]; c.requiresZones() && slices.Max(counts[:])-slices.Min(counts[:]) > 1 {
		return fmt.Errorf("the zones have %v replicas of %s, in spite of maxSkew 1", counts, c.Labels["app"])
	}
	return nil
}

// fill adds replicas to a host until about 50 to 90 % of its CPU are requested, and returns their charts.
func (p placements) fill(h *host, charts []*chart, r random) (added []*chart) {
	weights := make([]int, len(charts))
	for i, c := range charts {
		weights[i] = c.weight
	}
	target := h.Status.Allocatable.Cpu().MilliValue() * (50 + r.Int64N(41)) / 100
	for tries := 0; tries < 2000; tries++ {
		c, before := charts[r.weighted(weights...)], h.milliCPU
		p.add(c, h, 1)
		isAllowed := h.violation(c) == nil && p.skewViolation(c) == nil
		if isAllowed && (before+h.milliCPU)/2 <= target {
			added = append(added, c)
			continue
		}
		p.add(c, h, -1)
		if isAllowed {
			break
		}
	}
	return added
}

// requestedPercent returns the share of all allocatable CPU that pods request.
func (p placements) requestedPercent() float64 {
	var requested, offered int64
	for _, h := range p.hosts {
		requested, offered = requested+h.milliCPU, offered+h.Status.Allocatable.Cpu().MilliValue()
	}
	return 100 * float64(requested) / float64(offered)
}
