// The row "servers" of bench/apiserver/writes.ts: the lives of pods through one server of a cluster.

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// measureGroup writes through the first server, and reports each server's CPU time per write: of all
// threads, the main thread and the store's. Every server has a watcher of the pods.
func measureGroup(servers []*server) {
	first := servers[0]
	first.registerNodes(node)
	steps := lives(first)
	var others []*watchers
	for _, s := range servers[1:] {
		w := s.newWatchers()
		w.add(pods{s, "lives"}.path(), "")
		others = append(others, w)
	}
	var before []result
	for turn := 0; turn < *warmUp+*turns; turn++ {
		if turn == *warmUp {
			before = threadMicros(servers)
		}
		for _, current := range steps {
			current.prepare(turn**requests, *requests)()
		}
		// An Event is not watched, and the first turn deletes nothing.
		for _, w := range others {
			w.awaitAtLeast(int64(((len(steps)-1)*(turn+1) - 1) * *requests))
		}
	}
	for at, data := range threadMicros(servers) {
		for name := range data {
			data[name] = (data[name] - before[at][name]) / float64(len(steps)**turns**requests)
		}
		report("servers", data)
	}
}

func threadMicros(servers []*server) (all []result) {
	for _, s := range servers {
		data := result{"all": s.cpuTimeWhenIdleFor(20*time.Millisecond).Seconds() * 1e6}
		pid := strconv.Itoa(s.pids[0])
		tasks, err := filepath.Glob("/proc/" + pid + "/task/*")
		check(err)
		for _, task := range tasks {
			// A thread of a pool can have ended.
			name, _ := os.ReadFile(task + "/comm")
			if filepath.Base(task) == pid {
				data["main"] = taskMicros(task)
			} else if strings.HasPrefix(string(name), "worker-") {
				data["store"] += taskMicros(task)
			}
		}
		all = append(all, data)
	}
	return all
}

func taskMicros(task string) float64 {
	text, err := os.ReadFile(task + "/schedstat")
	check(err)
	var nanos float64
	_, err = fmt.Sscan(string(text), &nanos)
	check(err)
	return nanos / 1e3
}
