// The row that measures a scheduler: in a filled cluster, one pod ends for each pod that arrives.

package main

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	core "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Arrivals wait for the scheduler, so that the cluster is as full for a slow one as for a fast one.
const mostPending = 500

// The kubelet's default of nodeStatusMaxImages.
const mostImages = 50

type chartCluster struct {
	placements
	charts map[string]*chart
	nodes  []*core.Node
	// The pods that are there from the start.
	initial []*core.Pod
	// Nil if all pods have the same priority.
	preemptor *chart
}

func newChartCluster() *chartCluster {
	k := &chartCluster{placements: placements{map[string]*host{}, map[*chart][zones]int{}}, charts: map[string]*chart{}}
	charts := make([]*chart, templates)
	for i := range charts {
		charts[i] = newChart(i)
		k.charts[charts[i].Labels["app"]] = charts[i]
	}
	for i := 0; i < *nodes; i++ {
		h := &host{Node: mixedNode(i), zone: i % zones, replicas: map[*chart]int{}}
		k.hosts[h.Name], k.nodes = h, append(k.nodes, h.Node)
		for _, c := range k.fill(h, charts, seeded(6, i)) {
			k.initial = append(k.initial, c.pod(len(k.initial), h.Name))
			addImages(h.Node, c, slices.Index(charts, c))
		}
	}
	return k
}

func addImages(n *core.Node, c *chart, number int) {
	r := seeded(7, number)
	for _, container := range c.Spec.Containers {
		image := core.ContainerImage{
			Names:     []string{"example.test/image@sha256:" + r.hex(64), container.Image},
			SizeBytes: (20 + r.Int64N(400)) << 20,
		}
		isKnown := slices.ContainsFunc(n.Status.Images, func(known core.ContainerImage) bool { return known.Names[1] == container.Image })
		if !isKnown && len(n.Status.Images) < mostImages {
			n.Status.Images = append(n.Status.Images, image)
		}
	}
}

func podsPath(p *core.Pod) string {
	return "/api/v1/namespaces/" + p.Namespace + "/pods"
}

func (k *chartCluster) chartOf(p *core.Pod) *chart {
	return k.charts[p.Labels["app"]]
}

// create writes all objects but the Nodes, which are registered.
func (k *chartCluster) create(s *server) {
	// Without controllers, the Nodes would keep the taint not-ready.
	s.sendEach(len(k.nodes), func(i int) request {
		spec := object{"spec": object{"taints": k.nodes[i].Spec.Taints}}
		return withJSON("PATCH", "/api/v1/nodes/"+nodeName(i), "application/merge-patch+json", spec)
	})
	for i := 0; i < namespaces; i++ {
		s.namespace(fmt.Sprint("team-", i))
	}
	s.sendEach(templates, func(i int) request {
		c := k.charts[fmt.Sprint("app", i)]
		return withProtobuf("POST", "/api/v1/namespaces/"+c.Namespace+"/services", c.service())
	})
	s.sendEach(len(k.initial), func(i int) request { return withProtobuf("POST", podsPath(k.initial[i]), k.initial[i]) })
}

// turnover returns the requests that delete an initial pod and create a pending one.
func (k *chartCluster) turnover(count int) (steps [][2]request) {
	r := seeded(8, 0)
	for _, index := range r.Perm(len(k.initial)) {
		// A deletion can cause a skew, which could not be distinguished from a wrong decision.
		if old := k.initial[index]; !k.chartOf(old).requiresZones() && len(steps) < count {
			c := k.chartOf(k.initial[r.IntN(len(k.initial))])
			if k.preemptor != nil && (len(steps)+1)%arrivalsPerPreemptor == 0 {
				c = k.preemptor
			}
			next := c.pod(len(k.initial)+len(steps), "")
			end := request{method: "DELETE", uri: podsPath(old) + "/" + old.Name + "?gracePeriodSeconds=0"}
			steps = append(steps, [2]request{end, withProtobuf("POST", podsPath(next), next)})
		}
	}
	if len(steps) < count {
		check(fmt.Errorf("%d nodes have only %d pods that can end, but %d are needed", *nodes, len(steps), count))
	}
	return steps
}

// verify checks each binding against the pods that its node had at that revision.
func (k *chartCluster) verify(events []meta.WatchEvent) {
	for _, event := range events {
		var p core.Pod
		decode(event.Object.Raw, &p)
		c, h := k.chartOf(&p), k.hosts[p.Spec.NodeName]
		switch event.Type {
		case "DELETED":
			k.add(c, h, -1)
		case "ADDED":
			k.add(c, h, 1)
			if err := h.violation(c); err != nil {
				check(fmt.Errorf("pod %s must not be on %s: %w", p.Name, h.Name, err))
			}
		}
	}
	if k.preemptor != nil {
		// The deletion of a victim can cause a skew.
		return
	}
	// Bindings can be committed in another order than they were decided, so only the end counts.
	for _, c := range k.charts {
		check(k.skewViolation(c))
	}
}

// bindings collects the events of pods with a node; they are decoded after the measurement.
type bindings struct {
	sync.Mutex
	events []meta.WatchEvent
	count  atomic.Int64
}

func (b *bindings) observe(frame []byte) {
	var event meta.WatchEvent
	check(event.Unmarshal(frame))
	b.Lock()
	defer b.Unlock()
	b.events = append(b.events, event)
	if event.Type == "ADDED" {
		b.count.Add(1)
	}
}

func (b *bindings) await(count int) {
	until(5*time.Millisecond, func() error {
		if bound := int(b.count.Load()); bound < count {
			return fmt.Errorf("%d pods are bound, expected %d", bound, count)
		}
		return nil
	})
}

func (k *chartCluster) measure(s *server) result {
	if isSelected(row{id: "charts-preemption"}) {
		k.addPreemptor(s)
	}
	k.create(s)
	if isSelected(row{id: "charts-backlog"}) {
		k.addBacklog(s)
	}
	var ended atomic.Int64
	steps, bound := k.turnover(*warmUp+*requests), &bindings{}
	podWatcher, events := s.newWatchers(), s.newWatchers()
	podWatcher.observe = bound.observe
	podWatcher.add("/api/v1/pods", "spec.nodeName!=")
	events.add("/api/v1/events", "reason=Scheduled")
	run := func(from, to int) {
		inParallel(to-from, func(i int) {
			bound.await(from + i - mostPending)
			if _, err := s.try(i, steps[from+i][0]); err == nil {
				ended.Add(1)
			} else if k.preemptor == nil || !apierrors.IsNotFound(err) {
				check(err)
			}
			s.send(i, steps[from+i][1])
		})
		bound.await(to)
		events.await(to, "Scheduled Events")
	}
	s.cpuTimeWhenIdle()
	run(0, *warmUp)
	data := s.cost(*requests, func() { run(*warmUp, len(steps)) })
	data["ResidentMb"] = float64(s.residentBytes()) / 1e6
	bound.Lock()
	defer bound.Unlock()
	k.verify(bound.events)
	data["Pods"], data["RequestedPercent"] = float64(len(k.initial)), k.requestedPercent()
	if k.preemptor != nil {
		deleted := slices.DeleteFunc(bound.events, func(e meta.WatchEvent) bool { return e.Type != "DELETED" })
		data["Victims"] = float64(len(deleted) - int(ended.Load()))
	}
	return data
}
