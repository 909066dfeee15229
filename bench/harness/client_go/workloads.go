// A custom resource in the shape of Kueue's Workload, and the status that admits one.

package main

import (
	_ "embed"
	"fmt"
	"time"
)

const workloadVersion = "bench.balsa.example/v1"

//go:embed workload_definition.yaml
var workloadDefinition []byte

// The path of the Workloads of one namespace.
type workloads string

// admitWorkloads creates pending Workloads. Its load applies their status.
func (s *server) admitWorkloads() load {
	w := s.defineWorkloads()
	s.sendEach(objects(), w.create)
	return load{requestOf: w.admit}
}

func (s *server) defineWorkloads() workloads {
	path := "/apis/" + workloadVersion + "/namespaces/" + s.namespace("workloads") + "/workloads"
	s.define(workloadDefinition, path)
	return workloads(path)
}

// define creates a CustomResourceDefinition, and waits until the path of its objects is served.
func (s *server) define(definition []byte, path string) {
	definitions := "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
	s.send(0, request{"POST", definitions, "application/yaml", definition})
	until(100*time.Millisecond, func() error {
		_, err := s.try(0, get(path))
		return err
	})
}

func workload(i int, part string, value object) object {
	return object{"apiVersion": workloadVersion, "kind": "Workload", "metadata": object{"name": nameOf(i)}, part: value}
}

func (w workloads) pathOf(i int) string {
	return string(w) + "/" + nameOf(i)
}

func (w workloads) create(i int) request {
	podSet := object{"name": "main", "count": 1 + i%8, "template": object{"spec": template(i).Spec}}
	spec := object{"queueName": fmt.Sprint("queue-", i%30), "priority": i % 3 * 100, "podSets": []object{podSet}}
	return withJSON("POST", string(w), jsonType, workload(i, "spec", spec))
}

func (w workloads) admit(i int) request {
	return apply(w.pathOf(i)+"/status", "admission", workload(i, "status", admittedStatus(i)))
}

func admittedStatus(i int) object {
	queue, count := fmt.Sprint("cluster-queue-", i%30), 1+i%8
	condition := func(name, message string) object {
		return object{
			"type": name, "status": "True", "reason": name, "message": message,
			"observedGeneration": 1, "lastTransitionTime": timeOf(i),
		}
	}
	assignment := object{
		"name":          "main",
		"count":         count,
		"flavors":       object{"cpu": "default", "memory": "default"},
		"resourceUsage": object{"cpu": fmt.Sprint(110*count, "m"), "memory": fmt.Sprint(260*count, "Mi")},
	}
	return object{
		"admission": object{"clusterQueue": queue, "podSetAssignments": []object{assignment}},
		"conditions": []object{
			condition("QuotaReserved", "quota is reserved in "+queue),
			condition("Admitted", "all admission checks have passed"),
		},
	}
}
