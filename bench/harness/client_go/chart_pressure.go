// Additions to the load of charts: a backlog of pods that fit nowhere, and pods that preempt.

package main

import (
	"fmt"
	"slices"
	"time"

	core "k8s.io/api/core/v1"
)

// One of this many arrivals has a higher priority.
const arrivalsPerPreemptor = 20

// withRequests returns a copy with one container.
func (c chart) withRequests(milliCPU, mib int64) *chart {
	c.Spec.Containers = slices.Clone(c.Spec.Containers[:1])
	c.Spec.Containers[0].Resources = core.ResourceRequirements{Requests: amounts(milliCPU, mib)}
	return &c
}

// addBacklog creates one pod per Node. They all differ, and need one of the largest Nodes almost empty.
func (k *chartCluster) addBacklog(s *server) {
	failures := s.newWatchers()
	defer failures.stop()
	failures.add("/api/v1/events", "reason=FailedScheduling")
	s.sendEach(*nodes, func(i int) request {
		p := k.charts[fmt.Sprint("app", i%templates)].withRequests(29_000, int64(1024+i)).pod(i, "")
		p.Name = "waiting-" + p.Name
		return withProtobuf("POST", podsPath(p), p)
	})
	until(50*time.Millisecond, func() error {
		if count := int(failures.events.Load()); count < *nodes {
			return fmt.Errorf("received %d FailedScheduling Events, expected %d", count, *nodes)
		}
		return nil
	})
}

// addPreemptor defines a workload whose pods each need almost all of one of the smallest Nodes.
func (k *chartCluster) addPreemptor(s *server) {
	class := object{"metadata": object{"name": "urgent"}, "value": 1000}
	s.send(0, withJSON("POST", "/apis/scheduling.k8s.io/v1/priorityclasses", "application/json", class))
	c := k.charts["app0"].withRequests(3_500, 1024)
	c.Labels = map[string]string{"app": "urgent"}
	c.Spec.PriorityClassName = "urgent"
	c.Spec.NodeSelector, c.Spec.Tolerations, c.Spec.TopologySpreadConstraints = nil, nil, nil
	smallest := core.NodeSelectorRequirement{Key: core.LabelInstanceTypeStable, Operator: "In"}
	for _, p := range pools {
		smallest.Values = append(smallest.Values, p.name+"-4")
		c.Spec.Tolerations = append(c.Spec.Tolerations, core.Toleration{Key: poolLabel, Operator: "Equal", Value: p.name, Effect: "NoSchedule"})
	}
	required := &core.NodeSelector{NodeSelectorTerms: []core.NodeSelectorTerm{{MatchExpressions: []core.NodeSelectorRequirement{smallest}}}}
	c.Spec.Affinity = &core.Affinity{NodeAffinity: &core.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: required}}
	k.charts["urgent"], k.preemptor = c, c
	room := 0
	for _, n := range k.nodes {
		if slices.Contains(smallest.Values, n.Labels[smallest.Key]) {
			room++
		}
	}
	if needed := (*warmUp + *requests) / arrivalsPerPreemptor; needed > room {
		check(fmt.Errorf("%d pods preempt, but only %d nodes have their size: use fewer pods or more nodes", needed, room))
	}
	// No kubelet would finish the deletion of a victim.
	for _, c := range k.charts {
		c.Spec.TerminationGracePeriodSeconds = to[int64](0)
	}
	for _, p := range k.initial {
		p.Spec.TerminationGracePeriodSeconds = to[int64](0)
	}
}
