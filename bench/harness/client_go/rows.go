// The rows of the bench: their objects and requests.

package main

import (
	"fmt"
	"time"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	// Watchers of all pods, in addition to one per node.
	informers = 10
	// No scheduler has this name, so the pods stay pending until the load binds them.
	noScheduler = "none"
)

type row struct {
	id string
	// Returns nil unless the row is measured.
	run func(isMeasured bool) result
}

// sequences returns all rows. Those of one sequence share their objects.
func (s *server) sequences() [][]row {
	of := func(id string, prepare func() load) row {
		return row{id, func(isMeasured bool) result { return s.run(prepare(), isMeasured) }}
	}
	each := func(id string, requestOf func(int) request) row {
		return of(id, func() load { return load{requestOf: requestOf} })
	}
	plain, watched := pods{s, "plain"}, pods{s, "watched"}
	custom := routes{s}
	return [][]row{
		{
			of("create", plain.create),
			each("bind", plain.bind),
			{"list", plain.list},
			each("status-starting", plain.patchStatus(startingStatus)),
			each("status", plain.patchStatus(runningStatus)),
			each("update", plain.update),
			each("apply", plain.applyLabel),
		},
		{
			{"create-watched", func(isMeasured bool) result {
				return watched.runWatched(watched.create(), informers, isMeasured)
			}},
			{"bind-watched", func(isMeasured bool) result {
				return watched.runWatched(load{requestOf: watched.bind}, informers+1, isMeasured)
			}},
		},
		{of("lease", s.renewLeases)},
		{of("custom-status", s.admitWorkloads)},
		{
			of("route-create", custom.create),
			each("route-patch", custom.patchStatus),
			each("route-update", custom.updateStatus),
			each("route-apply", custom.apply),
			each("route-unchanged", custom.apply),
			{"route-list", custom.list},
		},
		{of("deployment", s.applyDeployments)},
		{of("create-audited", pods{s, "audited"}.create)},
		{{"schedule", pods{s, "scheduled"}.schedule}},
		{{"replicas", pods{s, "replicas"}.scheduleReplicas}},
		{{"memory", pods{s, "running"}.memory}},
	}
}

// namespace creates a namespace and the ServiceAccount of its pods, and returns its name.
func (s *server) namespace(name string) string {
	path := "/api/v1/namespaces/" + name
	s.send(0, apply(path, "bench", object{"apiVersion": "v1", "kind": "Namespace", "metadata": object{"name": name}}))
	// In Balsa, a controller might create it at the same time.
	until(10*time.Millisecond, func() error {
		account := object{"apiVersion": "v1", "kind": "ServiceAccount", "metadata": object{"name": "default"}}
		_, err := s.try(0, apply(path+"/serviceaccounts/default", "bench", account))
		return err
	})
	return name
}

// The pods of one namespace.
type pods struct {
	server    *server
	namespace string
}

func (p pods) path() string {
	return "/api/v1/namespaces/" + p.namespace + "/pods"
}

func (p pods) pathOf(i int) string {
	return p.path() + "/" + nameOf(i)
}

func (p pods) create() load {
	return p.createFor(noScheduler)
}

func (p pods) createFor(scheduler string) load {
	p.server.namespace(p.namespace)
	return load{requestOf: func(i int) request { return withProtobuf("POST", p.path(), pod(i, scheduler)) }}
}

func (p pods) bind(i int) request {
	return withProtobuf("POST", p.pathOf(i)+"/binding", &core.Binding{
		TypeMeta:   meta.TypeMeta{APIVersion: "v1", Kind: "Binding"},
		ObjectMeta: meta.ObjectMeta{Name: nameOf(i)},
		Target:     core.ObjectReference{Kind: "Node", Name: nodeName(i)},
	})
}

func (p pods) list(isMeasured bool) result {
	return p.server.list(p.path(), isMeasured, func(body []byte) int {
		var list core.PodList
		decode(body, &list)
		return len(list.Items)
	})
}

// list measures a single request, per object in the response.
func (s *server) list(path string, isMeasured bool, count func(body []byte) int) result {
	if !isMeasured {
		return nil
	}
	var body []byte
	data := s.cost(objects(), func() { body = s.send(0, get(path)) })
	if listed := count(body); listed != objects() {
		check(fmt.Errorf("listed %d objects, expected %d", listed, objects()))
	}
	data["OneClientPerc50"] = float64(objects()) / data["Rate"] * 1e3
	return data
}

func (p pods) patchStatus(statusOf func(int) object) func(int) request {
	return func(i int) request {
		uri := p.pathOf(i) + "/status?fieldManager=kubelet"
		return withJSON("PATCH", uri, "application/strategic-merge-patch+json", object{"status": statusOf(i)})
	}
}

// update has the pod's resourceVersion, so it fails if a controller writes the pod, too.
func (p pods) update(i int) request {
	changed := core.Pod{TypeMeta: meta.TypeMeta{APIVersion: "v1", Kind: "Pod"}}
	decode(p.server.send(i, get(p.pathOf(i))), &changed)
	changed.Annotations["example.test/step"] = "1"
	return withProtobuf("PUT", p.pathOf(i), &changed)
}

func (p pods) applyLabel(i int) request {
	metadata := object{"name": nameOf(i), "labels": object{"example.test/wave": fmt.Sprint(i)}}
	return apply(p.pathOf(i), "operator", object{"apiVersion": "v1", "kind": "Pod", "metadata": metadata})
}

// runWatched runs a load while informers and kubelets watch the pods of all namespaces.
func (p pods) runWatched(l load, eventsPerRequest int, isMeasured bool) result {
	w := p.server.newWatchers()
	defer w.stop()
	for i := 0; i < informers; i++ {
		w.add("/api/v1/pods", "")
	}
	for i := 0; i < *nodes; i++ {
		w.add("/api/v1/pods", "spec.nodeName="+nodeName(i))
	}
	l.await = func(sent int) { w.await(sent*eventsPerRequest, "watch events") }
	return p.server.run(l, isMeasured)
}

func (s *server) renewLeases() load {
	path := leasesPath(s.namespace("leases"))
	return load{requestOf: func(i int) request {
		return renewal(path, s.send(i, withProtobuf("POST", path, lease(nameOf(i)))))
	}}
}

// applyDeployments creates paused Deployments, for which a controller creates no ReplicaSet.
func (s *server) applyDeployments() load {
	namespace := s.namespace("deployments")
	return load{requestOf: func(i int) request {
		return applyDeployment(namespace, i, object{"paused": true, "replicas": 0})
	}}
}

func applyDeployment(namespace string, i int, spec object) request {
	t := template(i)
	spec["selector"] = object{"matchLabels": object{"app": t.Labels["app"]}}
	spec["template"] = object{"metadata": object{"labels": t.Labels, "annotations": t.Annotations}, "spec": t.Spec}
	deployment := object{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": object{"name": nameOf(i)}, "spec": spec}
	return apply("/apis/apps/v1/namespaces/"+namespace+"/deployments/"+nameOf(i), "gitops", deployment)
}
