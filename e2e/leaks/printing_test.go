package leaks_test

import (
	"encoding/xml"
	"fmt"
	"log/slog"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rescind/cluster"
	"rescind/follow/follower"
	"rescind/guard"
	"rescind/internal/testing/leaks"
)

// formats has every verb of fmt, one that does not exist, the flags that change a form, and a surplus argument.
var formats = append(strings.Fields("%v %T %t %b %c %d %o %O %q %x %X %U %e %E %f %F %g %G %s %p %w %z"),
	"%+v", "%#v", "% x", "%#x", "%+q", "")

// A nesting is a way in which a program passes a value to a logger.
type nesting struct {
	name  string
	value any

	// skipsMethods reports whether fmt prints the fields of the value for this format, whatever methods it has.
	skipsMethods func(format string) bool
}

// nestingsOf returns a value by pointer and as a copy, both alone and inside other values.
func nestingsOf(pointer any) (all []nesting) {
	type exported struct{ Field any }
	type unexported struct{ field any }
	isReportedAsWrong := func(format string) bool { return format == "%p" || format == "%w" }

	copied := reflect.ValueOf(pointer).Elem().Interface()
	for how, v := range map[string]any{"a pointer": pointer, "a copy": copied} {
		inUnexported := func(format string) bool { return how == "a copy" || !strings.HasSuffix(format, "v") }
		all = append(all,
			nesting{name: how + " alone", value: v, skipsMethods: isReportedAsWrong},
			nesting{name: how + " in a slice", value: []any{v}, skipsMethods: isReportedAsWrong},
			nesting{name: how + " in a map", value: map[string]any{"key": v}, skipsMethods: isReportedAsWrong},
			nesting{name: how + " in an exported field", value: &exported{Field: v}, skipsMethods: isReportedAsWrong},
			nesting{name: how + " in an unexported field", value: &unexported{field: v}, skipsMethods: inUnexported},
		)
	}
	return all
}

// withoutExportedFields returns a pointer to a copy of a value, with only what the value keeps in unexported fields.
func withoutExportedFields(pointer any) any {
	copied := reflect.New(reflect.TypeOf(pointer).Elem())
	if copied.Elem().Kind() == reflect.Struct {
		copied.Elem().Set(reflect.ValueOf(pointer).Elem())
		for field, value := range copied.Elem().Fields() {
			if field.IsExported() {
				value.SetZero()
			}
		}
	}
	return copied.Interface()
}

// Each public type that can hold a token, a key or a password shows none of them, however it is printed. Go leaves two
// exceptions, which the comment of guard.Config states:
//
//   - Where fmt calls no method, it shows a secret in an exported field.
//   - The JSON handler shows a nested value whose purpose is to carry a secret as JSON. XML carries such a value too.
func TestPrintingShowsNoSecret(t *testing.T) {
	b := &bed{t: t, secrets: map[string][]byte{}}
	closed, open, documents := b.closedValues(), b.openValues(), b.documents()
	s := newSearch(t, b.secrets)

	for _, pointer := range closed {
		for _, n := range nestingsOf(pointer) {
			s.print(pointer, n, formats)
			s.log(pointer, n, true)
		}
	}

	for _, pointer := range slices.Concat(open, documents) {
		for _, n := range nestingsOf(pointer) {
			s.print(pointer, n, slices.DeleteFunc(slices.Clone(formats), n.skipsMethods))
			if !n.skipsMethods("%+v") { // The text handler prints with this format.
				s.log(pointer, n, strings.HasSuffix(n.name, "alone") || !slices.Contains(documents, pointer))
			}
		}
		for _, n := range nestingsOf(withoutExportedFields(pointer)) {
			s.print(pointer, n, formats)
			s.log(pointer, n, true)
		}
	}

	for _, pointer := range slices.Concat(closed, open) {
		for _, n := range nestingsOf(pointer) {
			s.encodeXML(pointer, n)
		}
	}

	wantEveryTypeJudged(t, slices.Concat(closed, open, documents))
}

// search looks for many secrets in much output.
type search struct {
	t *testing.T

	parts    map[string][]part // The keys are the first keyBytes of each part.
	searched map[string]bool   // Most nestings and verbs repeat the same output.
	reported map[string]bool
}

// part is a text that shows a secret.
type part struct{ text, purpose string }

// keyBytes is at most the length of the shortest part.
const keyBytes = 9

func newSearch(t *testing.T, secrets map[string][]byte) *search {
	s := &search{t: t, parts: map[string][]part{}, searched: map[string]bool{}, reported: map[string]bool{}}
	for purpose, secret := range secrets {
		for text := range leaks.Parts(secret) {
			s.add(part{text: text, purpose: purpose})
		}

		// Each verb has its own way to list bytes, such as binary or octal. A wrong verb names the type before each byte.
		for _, format := range formats {
			if list, isList := strings.CutPrefix(fmt.Sprintf(format, secret[:keyBytes]), "["); isList && format != "%T" {
				list = wrongVerb.ReplaceAllString(list, "") // Otherwise many parts would have the same key.
				s.add(part{text: strings.TrimSuffix(list, "]"), purpose: purpose})
			}
		}
	}
	return s
}

var wrongVerb = regexp.MustCompile(`^%!.\(uint8=`)

func (s *search) add(p part) { s.parts[p.text[:keyBytes]] = append(s.parts[p.text[:keyBytes]], p) }

func (s *search) print(pointer any, n nesting, formats []string) {
	for _, format := range formats {
		output := fmt.Sprintf(format, n.value)
		s.scan(pointer, fmt.Sprintf("%q of %s", format, n.name), output)
	}
}

func (s *search) log(pointer any, n nesting, withJSON bool) {
	var output strings.Builder
	handlers := []slog.Handler{slog.NewTextHandler(&output, nil)}
	if withJSON {
		handlers = append(handlers, slog.NewJSONHandler(&output, nil))
	}

	for _, handler := range handlers {
		output.Reset()
		slog.New(handler).With("attached", n.value).Info("", "value", n.value, slog.Group("group", "member", n.value))
		s.scan(pointer, fmt.Sprintf("%T of %s", handler, n.name), output.String())
	}
}

// encodeXML also searches the error, and what the encoder has written before it.
func (s *search) encodeXML(pointer any, n nesting) {
	var output strings.Builder
	encoder := xml.NewEncoder(&output)
	err := encoder.Encode(n.value)
	encoder.Flush()
	s.scan(pointer, "XML of "+n.name, fmt.Sprint(output.String(), err))
}

func (s *search) scan(pointer any, how, output string) {
	if s.searched[output] {
		return
	}
	s.searched[output] = true

	for rest := output; len(rest) >= keyBytes; rest = rest[1:] {
		for _, p := range s.parts[rest[:keyBytes]] {
			if strings.HasPrefix(rest, p.text) {
				s.report(pointer, how, p.purpose)
			}
		}
	}
}

// report fails the test, once for each type and secret.
func (s *search) report(pointer any, how, purpose string) {
	if leak := fmt.Sprintf("%T shows %s", pointer, purpose); !s.reported[leak] {
		s.reported[leak] = true
		s.t.Errorf("%s, for example with %s", leak, how)
	}
}

func TestAGuardAndItsNodePrintTheirTypes(t *testing.T) {
	for want, value := range map[string]any{
		"guard.Guard": new(guard.Guard), "cluster.Node": new(cluster.Node), "follower.Node": new(follower.Node),
	} {
		if got := fmt.Sprintf("%v %[1]s %#[1]v", value); got != want+" "+want+" "+want {
			t.Errorf("%s is printed as %s", want, got)
		}
	}
}

// application embeds a guard, and has its own way of being printed.
type application struct{ *guard.Guard }

func (application) String() string { return "the shop" }

func TestAnEmbedderKeepsItsString(t *testing.T) {
	if got := fmt.Sprint(application{Guard: new(guard.Guard)}); got != "the shop" {
		t.Errorf("the application is printed as %s", got)
	}
}
