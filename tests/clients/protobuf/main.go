// Prints what Go's generated protobuf code does with random objects of every kind, as lines of JSON.
//
//	protobuf_peer fields                         the fields of every message
//	protobuf_peer samples SEED ROUNDS NAME...    samples without these kinds and fields (`core.v1.Pod.spec`)
package main

import (
	"bytes"
	"encoding/json"
	"math/rand"
	"os"
	"reflect"
	"slices"
	"sort"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
)

const sparsePerRound, damagedPerSparse = 6, 12

var (
	scheme     = runtime.NewScheme()
	serializer = protobuf.NewSerializer(scheme, scheme)
	output     = json.NewEncoder(os.Stdout)
)

type sample struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	// "full", "sparse", "empty", or the name of a damage.
	Origin string `json:"origin"`
	Bytes  []byte `json:"bytes"`
	// The JSON of the object that Go decodes from the bytes, or the reason for rejecting them.
	Decoded string `json:"decoded,omitempty"`
	Error   string `json:"error,omitempty"`
	// The JSON of an undamaged object, and the protobuf of the object that Go reads from that.
	JSON    string `json:"json,omitempty"`
	Encoded []byte `json:"encoded,omitempty"`
}

func main() {
	must(0, groups.AddToScheme(scheme))
	must(0, metav1.AddMetaToScheme(scheme))
	if os.Args[1] == "fields" {
		messages := map[string][]field{}
		for _, kind := range kinds() {
			collectFields(scheme.AllKnownTypes()[kind], messages)
		}
		must(0, output.Encode(messages))
		return
	}
	random := rand.New(rand.NewSource(int64(must(strconv.Atoi(os.Args[2])))))
	for round := must(strconv.Atoi(os.Args[3])); round > 0; round-- {
		for _, kind := range kinds() {
			if omitted := os.Args[4:]; !slices.Contains(omitted, nameOf(scheme.AllKnownTypes()[kind])) {
				printSamples(kind, filler{Rand: random, omitted: omitted})
			}
		}
	}
}

// Every group has the kinds of meta/v1; one of each is enough.
func kinds() (found []schema.GroupVersionKind) {
	for kind := range scheme.AllKnownTypes() {
		_, isMessage := must(scheme.New(kind)).(interface{ Marshal() ([]byte, error) })
		if isMessage && kind.Version != runtime.APIVersionInternal && kind.Kind != "WatchEvent" {
			found = append(found, kind)
		}
	}
	sort.Slice(found, func(a, b int) bool { return found[a].String() < found[b].String() })
	seen := map[reflect.Type]bool{}
	distinct := found[:0]
	for _, kind := range found {
		if goType := scheme.AllKnownTypes()[kind]; !seen[goType] {
			seen[goType] = true
			distinct = append(distinct, kind)
		}
	}
	return distinct
}

func printSamples(kind schema.GroupVersionKind, fill filler) {
	create := func(origin string, share float64) []byte {
		object := must(scheme.New(kind))
		fill.share = share
		fill.value(reflect.ValueOf(object).Elem(), 0)
		object.GetObjectKind().SetGroupVersionKind(kind)
		one := decode(kind, origin, must(runtime.Encode(serializer, object)))
		one.JSON = must(jsonOf(object))
		read := must(scheme.New(kind))
		must(0, json.Unmarshal([]byte(one.JSON), read))
		one.Encoded = must(runtime.Encode(serializer, read))
		must(0, output.Encode(one))
		return one.Bytes
	}
	create("full", 1)
	previous := create("empty", 0)
	for range [sparsePerRound]struct{}{} {
		body := create("sparse", 0.3+0.5*fill.Float64())
		for range [damagedPerSparse]struct{}{} {
			origin, damaged := damage(fill.Rand, body, previous)
			must(0, output.Encode(decode(kind, origin, damaged)))
		}
		previous = body
	}
}

// An object counts as rejected, too, if Go can't write its JSON or read that again.
func decode(kind schema.GroupVersionKind, origin string, body []byte) sample {
	one := sample{APIVersion: kind.GroupVersion().String(), Kind: kind.Kind, Origin: origin, Bytes: body}
	object, _, err := serializer.Decode(body, nil, nil)
	if err == nil {
		one.Decoded, err = jsonOf(object)
	}
	if err == nil {
		err = json.Unmarshal([]byte(one.Decoded), object)
	}
	if err != nil {
		one.Decoded, one.Error = "", err.Error()
	}
	return one
}

func jsonOf(value any) (string, error) {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(value)
	return strings.TrimSpace(text.String()), err
}

type field struct {
	// Empty for an inline field.
	Name      string `json:"name"`
	Pointer   bool   `json:"pointer"`
	OmitEmpty bool   `json:"omitEmpty"`
}

func collectFields(goType reflect.Type, messages map[string][]field) {
	for goType.Kind() == reflect.Pointer || goType.Kind() == reflect.Slice || goType.Kind() == reflect.Map {
		goType = goType.Elem()
	}
	_, hasOwnJSON := reflect.New(goType).Interface().(json.Marshaler)
	if goType.Kind() != reflect.Struct || hasOwnJSON || messages[nameOf(goType)] != nil {
		return
	}
	messages[nameOf(goType)] = []field{}
	for i := 0; i < goType.NumField(); i++ {
		one := goType.Field(i)
		if one.Type == reflect.TypeOf(metav1.TypeMeta{}) || one.Tag.Get("json") == "-" {
			continue
		}
		name, options, _ := strings.Cut(one.Tag.Get("json"), ",")
		found := field{name, one.Type.Kind() == reflect.Pointer, strings.Contains(options, "omitempty")}
		messages[nameOf(goType)] = append(messages[nameOf(goType)], found)
		collectFields(one.Type, messages)
	}
}

// Returns `core.v1.Pod`.
func nameOf(goType reflect.Type) string {
	path := strings.Split(goType.PkgPath(), "/")
	return strings.Join(append(path[len(path)-2:], goType.Name()), ".")
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
