// Measures one row on several running servers. They take short turns, so that a change of the
// machine's speed affects all alike.

package main

import (
	"encoding/json"
	"time"
)

// A step is measured separately, unless it has no name.
type step struct {
	name string
	// Encodes the requests for some objects, and returns the work that is measured.
	prepare func(first, count int) (work func())
}

// takeTurns reports the CPU time per object of each step, for each server in the order of -servers.
func takeTurns(rowID string) {
	var targets []struct {
		Kubeconfig string
		Pids       []int
	}
	check(json.Unmarshal([]byte(*serverList), &targets))
	var servers []*server
	if rowID == "servers" {
		for _, target := range targets {
			servers = append(servers, connect(target.Kubeconfig, target.Pids))
		}
		measureGroup(servers)
		return
	}
	stepsOf := selectTurnRow(rowID)
	var steps [][]step
	var results []result
	for _, target := range targets {
		s := connect(target.Kubeconfig, target.Pids)
		if *nodes > 0 {
			s.registerNodes(node)
		}
		servers, steps, results = append(servers, s), append(steps, stepsOf(s)), append(results, result{})
	}
	for turn := 0; turn < *warmUp+*turns; turn++ {
		for at, current := range steps[0] {
			for offset := range servers {
				side := (turn + offset) % len(servers)
				spent := servers[side].cpuTimeOf(steps[side][at].prepare(turn**requests, *requests))
				if turn >= *warmUp && current.name != "" {
					results[side][current.name] += spent.Seconds() * 1e6 / float64(*turns**requests)
				}
			}
		}
	}
	for _, data := range results {
		report(rowID, data)
	}
}

// cpuTimeOf includes what the server does after the last response.
func (s *server) cpuTimeOf(work func()) time.Duration {
	before := s.cpuTime()
	work()
	return s.cpuTimeWhenIdleFor(20*time.Millisecond) - before
}

// each returns a step with one request per object.
func (s *server) each(name string, requestOf func(int) request) step {
	return step{name, func(first, count int) func() {
		all := make([]request, count)
		inParallel(count, func(i int) { all[i] = requestOf(first + i) })
		return func() { s.sendEach(count, func(i int) request { return all[i] }) }
	}}
}

// oneTurnLater applies a step to the objects of the previous turn.
func oneTurnLater(of step) step {
	return step{of.name, func(first, count int) func() {
		if first == 0 {
			return func() {}
		}
		return of.prepare(first-count, count)
	}}
}

// watched extends a step until the watchers have received an event per object.
func (w *watchers) watched(of step) step {
	return step{of.name, func(first, count int) func() {
		work := of.prepare(first, count)
		return func() {
			expected := w.events.Load() + int64(count)
			work()
			w.awaitAtLeast(expected)
		}
	}}
}
