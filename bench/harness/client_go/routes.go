// An operator's requests for a custom resource with validation rules, defaults and two versions.

package main

import (
	_ "embed"
	"encoding/json"
	"fmt"
)

//go:embed route_definition.yaml
var routeDefinition []byte

type routes struct {
	server *server
}

const routesPath = "/apis/" + workloadVersion + "/namespaces/routes/routes"

func (r routes) create() load {
	r.server.namespace("routes")
	r.server.define(routeDefinition, routesPath)
	return load{requestOf: func(i int) request { return withJSON("POST", routesPath, jsonType, route(i, 1)) }}
}

func (r routes) patchStatus(i int) request {
	uri := routesPath + "/" + nameOf(i) + "/status"
	return withJSON("PATCH", uri, "application/merge-patch+json", object{"status": routeStatus(i, "False")})
}

// updateStatus sends the whole object as it was read, with its managedFields.
func (r routes) updateStatus(i int) request {
	uri := routesPath + "/" + nameOf(i)
	var changed object
	check(json.Unmarshal(r.server.send(i, get(uri)), &changed))
	changed["status"] = routeStatus(i, "True")
	return withJSON("PUT", uri+"/status", jsonType, changed)
}

// apply changes one weight the first time, and nothing the second time.
func (r routes) apply(i int) request {
	return apply(routesPath+"/"+nameOf(i), "operator", route(i, 2))
}

func (r routes) list(isMeasured bool) result {
	return r.server.list(routesPath, isMeasured, func(body []byte) int {
		var list struct{ Items []json.RawMessage }
		check(json.Unmarshal(body, &list))
		return len(list.Items)
	})
}

func route(i, weight int) object {
	name := nameOf(i)
	var entries []object
	for at := 0; at < 4+i%5; at++ {
		entries = append(entries, routeEntry(fmt.Sprint(name, "-", at), at))
	}
	entries[0]["backends"].([]object)[0]["weight"] = weight
	return object{
		"apiVersion": workloadVersion,
		"kind":       "Route",
		"metadata":   object{"name": name, "labels": object{"app": name}},
		"spec": object{
			"className": "edge",
			"hosts":     []string{name + ".example.test", "www." + name + ".example.test"},
			"parents":   []object{{"name": fmt.Sprint("gate-", i%7), "section": "https"}, {"name": "inner", "port": 8080}},
			"entries":   entries,
		},
	}
}

func routeEntry(name string, at int) object {
	headers := []object{{"name": "x-tenant", "value": name}}
	steps := []object{{"type": "request", "request": headers}}
	if at%2 == 1 {
		steps = append(steps, object{"type": "rewrite", "rewrite": "/inner"})
	}
	return object{
		"matches": []object{
			{"path": object{"value": "/" + name + "/v1"}},
			{"path": object{"value": "/" + name + "/v2"}, "method": "GET", "headers": headers},
		},
		"steps":    steps,
		"backends": []object{{"name": name, "port": 8080}, {"name": name + "-canary", "port": 8080}},
		"timeouts": object{"total": "30s", "attempt": fmt.Sprint(5+at, "s")},
	}
}

func routeStatus(i int, ready string) object {
	condition := func(name, status string) object {
		message := "route " + nameOf(i) + " was reconciled"
		return object{"type": name, "status": status, "reason": name, "message": message, "lastTransitionTime": timeOf(i)}
	}
	return object{"conditions": []object{condition("Accepted", "True"), condition("Resolved", "True"), condition("Ready", ready)}}
}
