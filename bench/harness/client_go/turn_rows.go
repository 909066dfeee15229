// The rows of bench/apiserver/writes.ts, which has their names and those of their steps.

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"time"

	coordination "k8s.io/api/coordination/v1"
	core "k8s.io/api/core/v1"
	events "k8s.io/api/events/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// selectTurnRow sets the properties of the load, and returns the function that prepares a server.
func selectTurnRow(id string) func(*server) []step {
	switch id {
	case "life":
	case "unique":
		templates = math.MaxInt
	case "serial":
		concurrency = 1
	case "json":
		usesJSON = true
	case "tiny":
		usesJSON = true
		return tinyPods
	case "custom":
		return customResources
	case "lease":
		return leases
	case "list":
		return lists
	case "list-json":
		usesJSON = true
		return lists
	case "deployment":
		return deployments
	case "job":
		return jobs
	default:
		check(fmt.Errorf("no row is named %q", id))
	}
	return lives
}

func lives(s *server) []step {
	p, w := pods{s, "lives"}, s.newWatchers()
	create := p.create().requestOf
	w.add(p.path(), "")
	return []step{
		w.watched(s.each("create", create)),
		w.watched(s.each("bind", p.bind)),
		s.each("Event", p.scheduledEvent),
		w.watched(s.each("status: starting", p.patchStatus(startingStatus))),
		w.watched(s.each("status: running", p.patchStatus(runningStatus))),
		oneTurnLater(w.watched(s.each("delete", p.delete))),
	}
}

func (p pods) scheduledEvent(i int) request {
	return withProtobuf("POST", "/apis/events.k8s.io/v1/namespaces/"+p.namespace+"/events", &events.Event{
		TypeMeta:            meta.TypeMeta{APIVersion: "events.k8s.io/v1", Kind: "Event"},
		ObjectMeta:          meta.ObjectMeta{Name: fmt.Sprintf("%s.%x", nameOf(i), time.Now().UnixNano())},
		EventTime:           meta.NowMicro(),
		ReportingController: noScheduler,
		ReportingInstance:   noScheduler + "-1",
		Action:              "Binding",
		Reason:              "Scheduled",
		Type:                core.EventTypeNormal,
		Note:                fmt.Sprintf("Successfully assigned %s/%s to %s", p.namespace, nameOf(i), nodeName(i)),
		Regarding:           core.ObjectReference{APIVersion: "v1", Kind: "Pod", Namespace: p.namespace, Name: nameOf(i)},
	})
}

func (p pods) delete(i int) request {
	return request{method: "DELETE", uri: p.pathOf(i) + "?gracePeriodSeconds=0"}
}

func tinyPods(s *server) []step {
	p := pods{s, s.namespace("tiny")}
	spec := object{"schedulerName": noScheduler, "containers": []object{{"name": "c", "image": "example.test/c:1"}}}
	return []step{
		s.each("create", func(i int) request {
			value := object{"apiVersion": "v1", "kind": "Pod", "metadata": object{"name": nameOf(i)}, "spec": spec}
			return withJSON("POST", p.path(), jsonType, value)
		}),
		s.each("bind", p.bind),
		s.each("get", func(i int) request { return get(p.pathOf(i)) }),
		oneTurnLater(s.each("delete", p.delete)),
	}
}

func customResources(s *server) []step {
	w := s.defineWorkloads()
	return []step{
		s.each("create", w.create),
		s.each("status", w.admit),
		oneTurnLater(s.each("delete", func(i int) request { return request{method: "DELETE", uri: w.pathOf(i)} })),
	}
}

// leases renews the same Leases in every turn.
func leases(s *server) []step {
	path := leasesPath(s.namespace("leases"))
	responses := make([][]byte, *requests)
	inParallel(*requests, func(i int) { responses[i] = s.send(i, withProtobuf("POST", path, lease(nameOf(i)))) })
	renew := step{"update", func(_, count int) func() {
		all := make([]request, count)
		for i := range all {
			all[i] = renewal(path, responses[i])
		}
		return func() { inParallel(count, func(i int) { responses[i] = s.send(i, all[i]) }) }
	}}
	return []step{renew, renew, renew, renew}
}

func renewal(path string, response []byte) request {
	renewed := coordination.Lease{TypeMeta: lease("").TypeMeta}
	decode(response, &renewed)
	renewed.Spec.RenewTime = to(meta.NewMicroTime(renewed.Spec.RenewTime.Add(10 * time.Second)))
	return withProtobuf("PUT", path+"/"+renewed.Name, &renewed)
}

// lists reads the running pods of a turn twice in each format.
func lists(s *server) []step {
	p := pods{s, "listed"}
	list := func(name, accept string) step {
		return step{name, func(int, int) func() {
			return func() {
				_, err := s.clients[0].Get().AbsPath(p.path()).SetHeader("Accept", accept).DoRaw(context.Background())
				check(err)
			}
		}}
	}
	return []step{
		s.each("", p.create().requestOf),
		s.each("", p.bind),
		s.each("", p.patchStatus(startingStatus)),
		list("protobuf", protobufType),
		list("JSON", jsonType),
		list("protobuf again", protobufType),
		list("JSON again", jsonType),
		s.each("", p.delete),
	}
}

// deployments applies one Deployment per turn, and waits until its pods are ready.
func deployments(s *server) []step {
	namespace := s.namespace("deployments")
	return []step{{"pod", func(first, count int) func() {
		return func() {
			i := first / count
			s.send(0, applyDeployment(namespace, i, object{"replicas": count}))
			s.awaitStatus("/apis/apps/v1/namespaces/"+namespace+"/deployments/"+nameOf(i), "readyReplicas", count)
		}
	}}}
}

// jobs applies one Job per turn, and waits until its pods have succeeded.
func jobs(s *server) []step {
	namespace := s.namespace("jobs")
	return []step{{"pod", func(first, count int) func() {
		name, t := nameOf(first/count), template(first/count)
		t.Spec.RestartPolicy = core.RestartPolicyNever
		pod := object{"metadata": object{"labels": t.Labels, "annotations": t.Annotations}, "spec": t.Spec}
		spec := object{"completions": count, "parallelism": count, "template": pod}
		job := object{"apiVersion": "batch/v1", "kind": "Job", "metadata": object{"name": name}, "spec": spec}
		path := "/apis/batch/v1/namespaces/" + namespace + "/jobs/" + name
		return func() {
			s.send(0, apply(path, "gitops", job))
			s.awaitStatus(path, "succeeded", count)
		}
	}}}
}

func (s *server) awaitStatus(path, field string, expected int) {
	until(100*time.Millisecond, func() error {
		body, err := s.clients[0].Get().AbsPath(path).SetHeader("Accept", jsonType).DoRaw(context.Background())
		check(err)
		var found struct{ Status object }
		check(json.Unmarshal(body, &found))
		if found.Status[field] != float64(expected) {
			return fmt.Errorf("%s has status.%s %v, expected %d", path, field, found.Status[field], expected)
		}
		return nil
	})
}
