// Watchers that count their events without decoding them.

package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
)

type watchers struct {
	server *server
	ctx    context.Context
	stop   context.CancelFunc
	events atomic.Int64
	// Called with each event, whose bytes are reused afterwards. Optional.
	observe func(frame []byte)
}

func (s *server) newWatchers() *watchers {
	ctx, stop := context.WithCancel(context.Background())
	return &watchers{server: s, ctx: ctx, stop: stop}
}

// add starts a watcher with its own connection, at the current version of a collection.
func (w *watchers) add(path, fieldSelector string) {
	var list meta.List
	decode(w.server.send(0, get(path+"?limit=1&fieldSelector=metadata.name%3Dnone")), &list)
	client := w.server.dial()
	open := func(version string) io.ReadCloser {
		stream, err := client.Get().AbsPath(path).Param("watch", "true").
			Param("fieldSelector", fieldSelector).Param("resourceVersion", version).Stream(w.ctx)
		if w.ctx.Err() != nil {
			return nil
		}
		check(err)
		return stream
	}
	version := list.ResourceVersion
	go func(stream io.ReadCloser) {
		// A server ends the watch of a client that falls behind; it resumes, as an informer does.
		for ; stream != nil; stream = open(version) {
			if last := w.count(stream); last != nil {
				version = versionOf(last)
			}
		}
	}(open(version))
}

// count reads a stream to its end, and returns its last event.
func (w *watchers) count(stream io.ReadCloser) (last []byte) {
	defer stream.Close()
	var frame []byte
	reader := bufio.NewReaderSize(stream, 64<<10)
	for {
		var err error
		if frame, err = readFrame(reader, frame[:0]); err != nil {
			return last
		}
		if w.observe != nil {
			w.observe(frame)
		}
		last, frame = frame, last
		w.events.Add(1)
	}
}

func readFrame(reader *bufio.Reader, frame []byte) ([]byte, error) {
	if usesJSON {
		return reader.ReadBytes('\n')
	}
	var length [4]byte
	if _, err := io.ReadFull(reader, length[:]); err != nil {
		return nil, err
	}
	size := int(binary.BigEndian.Uint32(length[:]))
	frame = slices.Grow(frame, size)[:size]
	_, err := io.ReadFull(reader, frame)
	return frame, err
}

func versionOf(frame []byte) string {
	var event meta.WatchEvent
	if usesJSON {
		check(json.Unmarshal(frame, &event))
	} else {
		check(event.Unmarshal(frame))
	}
	if event.Type == "ERROR" {
		check(fmt.Errorf("a watch failed: %.500q", event.Object.Raw))
	}
	var changed meta.PartialObjectMetadata
	decode(event.Object.Raw, &changed)
	return changed.ResourceVersion
}

// await waits for an exact number of events: more mean that a controller has written, too.
func (w *watchers) await(expected int, what string) {
	until(time.Millisecond, func() error {
		if received := int(w.events.Load()); received != expected {
			return fmt.Errorf("received %d %s, expected %d", received, what, expected)
		}
		return nil
	})
}

func (w *watchers) awaitAtLeast(expected int64) {
	until(time.Millisecond, func() error {
		if received := w.events.Load(); received < expected {
			return fmt.Errorf("received %d watch events, expected %d", received, expected)
		}
		return nil
	})
}
