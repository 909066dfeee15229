// The rows that measure a whole cluster, with its scheduler and controllers.

package main

import (
	"context"

	core "k8s.io/api/core/v1"
)

// schedule creates pods for the cluster's scheduler.
func (p pods) schedule(bool) result {
	l := p.createFor(core.DefaultSchedulerName)
	l.await = p.watchScheduling()
	return p.server.run(l, true)
}

// scheduleReplicas applies one Deployment to warm up, and one that is measured.
func (p pods) scheduleReplicas(bool) result {
	s := p.server
	s.namespace(p.namespace)
	await := p.watchScheduling()
	s.send(0, applyDeployment(p.namespace, 0, object{"replicas": *warmUp}))
	await(*warmUp)
	return s.cost(*requests, func() {
		s.send(0, applyDeployment(p.namespace, 1, object{"replicas": *requests}))
		await(*warmUp + *requests)
	})
}

// watchScheduling returns a function that waits until pods are bound, each with its Event.
func (p pods) watchScheduling() func(count int) {
	p.server.awaitSettledNodes()
	bound, events := p.server.newWatchers(), p.server.newWatchers()
	bound.add(p.path(), "spec.nodeName!=")
	events.add("/api/v1/namespaces/"+p.namespace+"/events", "reason=Scheduled")
	return func(count int) {
		bound.await(count, "bound pods")
		events.await(count, "Scheduled Events")
	}
}

// memory measures the growth of the server by pods that are created, bound and started.
func (p pods) memory(bool) result {
	s := p.server
	steps := []func(int) request{p.create().requestOf, p.bind, p.patchStatus(startingStatus), p.patchStatus(runningStatus)}
	s.cpuTimeWhenIdle()
	before := s.residentBytes()
	for _, requestOf := range steps {
		s.sendEach(*requests, requestOf)
	}
	s.cpuTimeWhenIdle()
	after := s.residentBytes()
	size, sampled := 0, min(templates, *requests)
	for i := 0; i < sampled; i++ {
		body, err := s.clients[0].Get().AbsPath(p.pathOf(i)).SetHeader("Accept", jsonType).DoRaw(context.Background())
		check(err)
		size += len(body)
	}
	return result{
		"KbPerPod":   float64(after-before) / 1e3 / float64(*requests),
		"EmptyMb":    float64(before) / 1e6,
		"ResidentMb": float64(after) / 1e6,
		"JsonKb":     float64(size) / 1e3 / float64(sampled),
	}
}
