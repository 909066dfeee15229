// Connections to the API server, and the encoding of requests.

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

const (
	connections = 4
	timeout     = 2 * time.Minute

	protobufType = runtime.ContentTypeProtobuf
	jsonType     = runtime.ContentTypeJSON
)

var (
	concurrency = 32
	// Whether built-in kinds are sent and received as JSON instead of protobuf.
	usesJSON = false
)

type object = map[string]any

// The body is encoded before a measurement: the load shares its cores with the server.
type request struct {
	method, uri, contentType string
	body                     []byte
}

type server struct {
	config  *rest.Config
	clients []*rest.RESTClient
	// The peer's maximum rate in the current row; 0 if there is none.
	peerRate float64
	pids     []int
}

func connect(kubeconfig string, pids []int) *server {
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	check(err)
	config.QPS = -1
	config.DisableCompression = true
	config.UserAgent = "bench/v1.0.0 (linux/amd64) kubernetes/0000000"
	config.WarningHandler = rest.NoWarnings{}
	// As the typed clients; custom resources are returned as JSON.
	config.AcceptContentTypes = protobufType + "," + jsonType
	if usesJSON {
		config.AcceptContentTypes = jsonType
	}
	config.NegotiatedSerializer = serializer.NewCodecFactory(runtime.NewScheme()).WithoutConversion()
	s := &server{config: config, pids: pids}
	for i := 0; i < connections; i++ {
		s.clients = append(s.clients, s.dial())
		s.send(i, get("/version"))
	}
	return s
}

// dial returns a client with its own connection: client-go does not share those of a new dialer.
func (s *server) dial() *rest.RESTClient {
	config := rest.CopyConfig(s.config)
	config.Dial = (&net.Dialer{}).DialContext
	client, err := rest.UnversionedRESTClientFor(config)
	check(err)
	return client
}

// try sends a request once, on the connection that the number selects.
func (s *server) try(number int, r request) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	call := s.clients[number%len(s.clients)].Verb(r.method).RequestURI(r.uri).MaxRetries(0)
	if r.body != nil {
		call.SetHeader("Content-Type", r.contentType).Body(r.body)
	}
	body, err := call.Do(ctx).Raw()
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w: %.500q", r.method, r.uri, err, body)
	}
	return body, nil
}

func (s *server) send(number int, r request) []byte {
	body, err := s.try(number, r)
	check(err)
	return body
}

// sendEach sends the requests for 0 to count-1 at the maximum load.
func (s *server) sendEach(count int, requestOf func(int) request) {
	inParallel(count, func(i int) { s.send(i, requestOf(i)) })
}

func inParallel(count int, do func(int)) {
	var next atomic.Int64
	var workers sync.WaitGroup
	for worker := 0; worker < concurrency; worker++ {
		workers.Add(1)
		go func() {
			defer workers.Done()
			for i := int(next.Add(1)) - 1; i < count; i = int(next.Add(1)) - 1 {
				do(i)
			}
		}()
	}
	workers.Wait()
}

// until polls a condition, which returns the reason why it does not hold yet.
func until(pause time.Duration, condition func() error) {
	deadline := time.Now().Add(timeout)
	for err := condition(); err != nil; err = condition() {
		if time.Now().After(deadline) {
			check(fmt.Errorf("after %v: %w", timeout, err))
		}
		time.Sleep(pause)
	}
}

func get(uri string) request {
	return request{method: "GET", uri: uri}
}

func withProtobuf(method, uri string, value runtime.Object) request {
	if usesJSON {
		return withJSON(method, uri, jsonType, value)
	}
	var body bytes.Buffer
	check(protobuf.NewSerializer(nil, nil).Encode(value, &body))
	return request{method, uri, protobufType, body.Bytes()}
}

func withJSON(method, uri, contentType string, value any) request {
	body, err := json.Marshal(value)
	check(err)
	return request{method, uri, contentType, body}
}

func apply(uri, manager string, value object) request {
	uri += "?force=true&fieldManager=" + manager
	return withJSON("PATCH", uri, "application/apply-patch+yaml", value)
}

// decode reads an object from a response.
func decode(body []byte, into interface{ Unmarshal([]byte) error }) {
	if usesJSON {
		check(json.Unmarshal(body, into))
		return
	}
	message, isProtobuf := bytes.CutPrefix(body, []byte("k8s\x00"))
	if !isProtobuf {
		check(fmt.Errorf("the response is not protobuf: %.100q", body))
	}
	var envelope runtime.Unknown
	check(envelope.Unmarshal(message))
	check(into.Unmarshal(envelope.Raw))
}
