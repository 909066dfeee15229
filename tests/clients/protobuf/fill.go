// Fills objects with random values, many of them at the limits of their types.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"math/rand"
	"reflect"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// Only schemas, which are recursive, are nested deeper.
const deepest = 14

var (
	// U+FFFD and U+E000 sort before astral characters in Go, and after them in JavaScript.
	validTexts = []string{"a", "Z", "7", "web-0", " ", "<&>", "\"\\", "\n\x00", "é", "日本", "\ue000",
		"\ufeff", "😀", "𝒳", "__proto__", strings.Repeat("x", 63), strings.Repeat("ü", 70)}
	otherTexts = []string{"\u2028", "\ufffd", "\xff", "\xc3", "\xe2\x82", "\xf0\x9f\x98", "\xed\xa0\x80",
		"\xc0\xaf", "\xf4\x90\x80\x80", "\xe0\x80"}
	integers = []int64{1, -1, 127, 128, math.MaxInt32, math.MinInt32, 1 << 32, 1<<53 - 1, 1 << 53,
		1<<53 + 1, -(1<<53 + 1), 1 << 62, 1e18, 9223372036854775000, math.MaxInt64, math.MinInt64}
	suffixes = []string{"", "n", "u", "m", "k", "M", "G", "Ki", "Mi", "Gi", "Ti", "e3", "e-3", "e6"}
)

type filler struct {
	*rand.Rand
	// The share of the fields that are set; below 1, set ones can be empty.
	share float64
	// Fields that are never set.
	omitted []string
}

func (f filler) value(value reflect.Value, depth int) {
	if depth > deepest || f.Float64() >= f.share && depth > 0 || f.special(value, depth) {
		return
	}
	switch value.Kind() {
	case reflect.Struct:
		f.fields(value, depth)
	case reflect.Pointer:
		value.Set(reflect.New(value.Type().Elem()))
		f.value(value.Elem(), depth)
	case reflect.Slice:
		count := f.count(value.Type())
		value.Set(reflect.MakeSlice(value.Type(), count, count))
		for i := 0; i < count; i++ {
			f.value(value.Index(i), depth)
		}
	case reflect.Map:
		value.Set(reflect.MakeMap(value.Type()))
		for count := f.count(value.Type()); count > 0; count-- {
			item := reflect.New(value.Type().Elem()).Elem()
			f.value(item, depth)
			value.SetMapIndex(reflect.ValueOf(f.text(validTexts)).Convert(value.Type().Key()), item)
		}
	case reflect.String:
		value.SetString(f.text(pick(f.Rand, [][]string{validTexts, validTexts, otherTexts})))
	case reflect.Bool:
		value.SetBool(true)
	case reflect.Int32, reflect.Int64:
		value.SetInt(f.integer())
	case reflect.Uint8:
		value.SetUint(f.Uint64())
	case reflect.Float64:
		value.SetFloat(f.NormFloat64() * math.Pow(10, float64(f.Intn(40)-20)))
	default:
		panic("no values for " + value.Type().String())
	}
}

func (f filler) fields(value reflect.Value, depth int) {
	if value.Type().Name() == "JSONSchemaProps" {
		depth += 4
	}
	for i := 0; i < value.NumField(); i++ {
		name, _, _ := strings.Cut(value.Type().Field(i).Tag.Get("json"), ",")
		if !slices.Contains(f.omitted, nameOf(value.Type())+"."+name) {
			f.value(value.Field(i), depth+1)
		}
	}
	// Controllers write this document with json.Marshal, which escapes HTML.
	if value.Type().Name() == "ControllerRevision" {
		raw := value.FieldByName("Data").FieldByName("Raw")
		var escaped bytes.Buffer
		json.HTMLEscape(&escaped, raw.Bytes())
		raw.SetBytes(escaped.Bytes())
	}
}

// Few items of messages, whose sizes multiply.
func (f filler) count(container reflect.Type) int {
	most := 4
	if container.Elem().Kind() == reflect.Struct {
		most = 2
	}
	if f.share == 1 {
		return 1 + f.Intn(most)
	}
	return f.Intn(most + 1)
}

// Fills the types that have a JSON form of their own.
func (f filler) special(value reflect.Value, depth int) bool {
	switch target := value.Addr().Interface().(type) {
	case *metav1.TypeMeta:
	case *metav1.Time:
		target.Time = f.instant()
	case *metav1.MicroTime:
		target.Time = f.instant()
	case *metav1.Duration:
		target.Duration = time.Duration(f.Int63n(1 << (1 + f.Intn(52))))
	case *resource.Quantity:
		parsed := resource.MustParse(fmt.Sprint(f.integer()>>f.Intn(64), pick(f.Rand, []string{"", ".5"}), pick(f.Rand, suffixes)))
		// A sum has no cached text. That of a binary amount without a suffix changes once more.
		target.Add(parsed)
		*target = resource.MustParse(target.String())
	case *intstr.IntOrString:
		*target = pick(f.Rand, []intstr.IntOrString{intstr.FromInt32(int32(f.integer())), intstr.FromString(f.text(validTexts))})
	case json.Unmarshaler:
		if strings.HasPrefix(value.Type().Name(), "JSONSchemaPropsOr") {
			// One of two alternatives.
			f.value(value.Field(f.Intn(2)), depth+1)
			break
		}
		document := map[string]any{"f:" + f.text(validTexts): map[string]any{}, "n": []any{f.integer(), 0.5, true}}
		must(0, target.UnmarshalJSON([]byte(must(jsonOf(document)))))
	default:
		return false
	}
	return true
}

func (f filler) text(parts []string) (text string) {
	for count := 1 + f.Intn(3); count > 0; count-- {
		text += pick(f.Rand, parts)
	}
	return text
}

func (f filler) integer() int64 {
	return pick(f.Rand, []int64{pick(f.Rand, integers), int64(f.Uint64())>>f.Intn(64) | 1})
}

// In the years 1 to 9999.
func (f filler) instant() time.Time {
	const first, last = -62135596799, 253402300799
	return time.Unix(pick(f.Rand, []int64{0, -1, first, last, f.Int63n(1 << 31), first + f.Int63n(last-first)}), f.Int63n(1e9))
}

func pick[T any](random *rand.Rand, choices []T) T {
	return choices[random.Intn(len(choices))]
}
