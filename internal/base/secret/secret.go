// Package secret keeps tokens, keys and passwords out of what fmt and log/slog print.
//
// A method alone cannot do that. Package fmt calls no method of a value in an unexported field, and none while it
// reports a wrong verb, such as %s for a pointer. It then prints the fields, and follows one pointer. So the cure
// depends on where a type keeps its secret:
//
//   - In an unexported field: put it behind a [Pointer]. No verb and no nesting then shows it.
//   - In an exported field: embed [Redacted], or [Unprinted] if JSON must carry the secret.
//
// The test in e2e/leaks prints each such public type, and fails for a type that it does not know.
package secret

import (
	"encoding/xml"
	"fmt"
	"io"
	"log/slog"
	"reflect"
	"strings"
	"unsafe"
)

// Pointer is a *T that reflection cannot follow, so fmt prints only its address. It costs as much as a *T. The zero
// value is nil.
type Pointer[T any] struct {
	_       [0]*T // This field forbids a conversion to a Pointer of another type, as in atomic.Pointer.
	address unsafe.Pointer
}

// Hide returns p as a Pointer.
func Hide[T any](p *T) Pointer[T] { return Pointer[T]{address: unsafe.Pointer(p)} }

// Get returns the pointer that was passed to Hide.
func (p Pointer[T]) Get() *T { return (*T)(p.address) }

// Named is embedded in a struct whose fields mean nothing to a reader, and change while they are read. It makes fmt
// print the struct's name for the usual verbs. It hides no secret by itself, but lets an embedder of that struct have
// its own String.
//
// P is a pointer to the struct, here and in Unprinted and Redacted. The compiler shares one copy of a generic method
// among all pointers. For a struct, it would compile each method again in every package that can reach that struct.
type Named[P any] struct{}

// String returns the struct's name.
func (Named[P]) String() string { return strings.TrimPrefix(reflect.TypeFor[P]().String(), "*") }

// GoString returns the struct's name.
func (n Named[P]) GoString() string { return n.String() }

// Unprinted is embedded in a struct that exists to carry a secret as JSON. It makes fmt and log/slog print the struct's
// name in place of its fields.
type Unprinted[P any] struct{ Named[P] }

// Format prints the struct's name for every verb.
func (u Unprinted[P]) Format(f fmt.State, _ rune) { io.WriteString(f, u.String()) }

// LogValue returns the struct's name.
func (u Unprinted[P]) LogValue() slog.Value { return slog.StringValue(u.String()) }

// Redacted is like Unprinted, and also refuses to encode the struct as JSON or XML. The JSON handler of log/slog
// encodes a nested struct, and web frameworks send one in either form, so neither must show the secret. To leave the
// secret out instead would lose it in silence.
type Redacted[P any] struct{ Unprinted[P] }

// MarshalJSON returns an error.
func (Redacted[P]) MarshalJSON() ([]byte, error) {
	return nil, NoJSON[P]("encode the fields that you need in a type of your own")
}

// MarshalXML returns an error.
func (Redacted[P]) MarshalXML(*xml.Encoder, xml.StartElement) error {
	return fmt.Errorf("%v can hold a secret, and has no XML form; encode the fields that you need in a type of your own",
		Named[P]{})
}

// NoJSON returns the error of a struct that cannot be encoded. P points to it, and advice says what to do instead.
func NoJSON[P any](advice string) error {
	return fmt.Errorf("%v can hold a secret, and has no JSON form; %s", Named[P]{}, advice)
}
