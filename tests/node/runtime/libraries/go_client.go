// Command go_client drives a running cluster with client-go: each finished step prints a line.
// Arguments: a kubeconfig, the name of a running pod whose container has a shell.
//
// It knows objects by their fields alone, for compiling all types takes a minute.
package main

import (
	"bytes"
	"context"
	"fmt"
	"net/url"
	"os"
	"reflect"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/remotecommand"
	"k8s.io/client-go/util/exec"
)

const (
	namespace = "default"
	label     = "for=go"
)

func check(err error) {
	expect("error", err, nil)
}

func expect(what string, got, wanted any) {
	if reflect.DeepEqual(got, wanted) {
		return
	}
	fmt.Fprintf(os.Stderr, "%s: got %v, expected %v\n", what, got, wanted)
	os.Exit(1)
}

func configMap(name string) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1",
		"kind":       "ConfigMap",
		"metadata":   map[string]any{"name": name, "labels": map[string]any{"for": "go"}},
		"data":       map[string]any{"step": "1"},
	}}
}

func names(list *unstructured.UnstructuredList) string {
	found := []string{}
	for _, item := range list.Items {
		found = append(found, item.GetName())
	}
	return strings.Join(found, " ")
}

func lists(ctx context.Context, maps dynamic.ResourceInterface) string {
	for _, name := range []string{"a", "b", "c"} {
		_, err := maps.Create(ctx, configMap(name), metav1.CreateOptions{})
		check(err)
	}
	first, err := maps.List(ctx, metav1.ListOptions{LabelSelector: label, Limit: 2})
	check(err)
	expect("first page", names(first), "a b")
	rest, err := maps.List(ctx, metav1.ListOptions{
		LabelSelector: label,
		Limit:         2,
		Continue:      first.GetContinue(),
	})
	check(err)
	expect("second page", names(rest), "c")
	return rest.GetResourceVersion()
}

func patches(ctx context.Context, maps dynamic.ResourceInterface) {
	merge := []byte(`{"data":{"step":"2"}}`)
	merged, err := maps.Patch(ctx, "a", types.MergePatchType, merge, metav1.PatchOptions{})
	check(err)
	expect("merged", merged.Object["data"], map[string]any{"step": "2"})
	wanted := configMap("a")
	wanted.Object["data"] = map[string]any{"size": "7"}
	applied, err := maps.Apply(ctx, "a", wanted, metav1.ApplyOptions{FieldManager: "go", Force: true})
	check(err)
	expect("applied", applied.Object["data"], map[string]any{"step": "2", "size": "7"})
}

func deletes(ctx context.Context, maps dynamic.ResourceInterface) {
	check(maps.Delete(ctx, "b", metav1.DeleteOptions{}))
	_, err := maps.Get(ctx, "b", metav1.GetOptions{})
	expect("not found", errors.IsNotFound(err), true)
	selection := metav1.ListOptions{LabelSelector: label}
	check(maps.DeleteCollection(ctx, metav1.DeleteOptions{}, selection))
	left, err := maps.List(ctx, selection)
	check(err)
	expect("left", names(left), "")
}

// watches prints what the steps since that revision have changed.
func watches(ctx context.Context, maps dynamic.ResourceInterface, revision string) {
	watcher, err := maps.Watch(ctx, metav1.ListOptions{
		LabelSelector:       label,
		ResourceVersion:     revision,
		AllowWatchBookmarks: true,
	})
	check(err)
	defer watcher.Stop()
	seen := []string{}
	for event := range watcher.ResultChan() {
		object, isObject := event.Object.(*unstructured.Unstructured)
		expect("an object", isObject, true)
		seen = append(seen, fmt.Sprintf("%s %s", event.Type, object.GetName()))
		if len(seen) == 3 {
			break
		}
	}
	expect("events", seen, []string{"MODIFIED a", "MODIFIED a", "DELETED b"})
}

func executes(ctx context.Context, config *rest.Config, pod string) {
	query := url.Values{
		"command": {"sh", "-c", "head -n 1; echo wrong >&2; exit 3"},
		"stdin":   {"true"},
		"stdout":  {"true"},
		"stderr":  {"true"},
	}
	path := "/api/v1/namespaces/" + namespace + "/pods/" + pod + "/exec?" + query.Encode()
	target, err := url.Parse(config.Host + path)
	check(err)
	webSocket, err := remotecommand.NewWebSocketExecutor(config, "GET", target.String())
	check(err)
	spdy, err := remotecommand.NewSPDYExecutor(config, "POST", target)
	check(err)
	for _, executor := range []remotecommand.Executor{webSocket, spdy} {
		var output, complaints bytes.Buffer
		err := executor.StreamWithContext(ctx, remotecommand.StreamOptions{
			Stdin:  strings.NewReader("typed\n"),
			Stdout: &output,
			Stderr: &complaints,
		})
		exit, hasCode := err.(exec.CodeExitError)
		expect("an exit code", hasCode, true)
		expect("exit code", exit.Code, 3)
		expect("output", output.String(), "typed\n")
		expect("errors", complaints.String(), "wrong\n")
	}
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	config, err := clientcmd.BuildConfigFromFlags("", os.Args[1])
	check(err)
	client, err := dynamic.NewForConfig(config)
	check(err)
	maps := client.Resource(schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}).
		Namespace(namespace)
	revision := lists(ctx, maps)
	fmt.Println("list")
	patches(ctx, maps)
	fmt.Println("patch")
	deletes(ctx, maps)
	fmt.Println("delete")
	watches(ctx, maps, revision)
	fmt.Println("watch")
	executes(ctx, config, os.Args[2])
	fmt.Println("exec")
}
