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
	"fmt"
	"io"
	"log/slog"
	"reflect"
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

// Named is embedded in a T whose fields mean nothing to a reader, and change while they are read. It makes fmt print
// the name of T for the usual verbs. It hides no secret by itself, but lets an embedder of T have its own String.
type Named[T any] = named[*T]

// Unprinted is embedded in a T that exists to carry a secret as JSON. It makes fmt and log/slog print the name of T in
// place of its fields.
type Unprinted[T any] = unprinted[*T]

// Redacted is like Unprinted, and also refuses to encode T as JSON. The JSON handler of log/slog encodes a nested T, so
// JSON must not show the secret. To leave the secret out instead would lose it in silence.
type Redacted[T any] = redacted[*T]

// The parameter P of these types is a pointer, because the compiler shares one copy of a generic method among all
// pointers. With T itself, every package that can reach a T would compile all of these methods again for it.
type (
	named[P any]     struct{}
	unprinted[P any] struct{ named[P] }
	redacted[P any]  struct{ unprinted[P] }
)

// String returns the name of T.
func (named[P]) String() string { return reflect.TypeFor[P]().Elem().String() }

// GoString returns the name of T.
func (n named[P]) GoString() string { return n.String() }

// Format prints the name of T for every verb.
func (u unprinted[P]) Format(f fmt.State, _ rune) { io.WriteString(f, u.String()) }

// LogValue returns the name of T.
func (u unprinted[P]) LogValue() slog.Value { return slog.StringValue(u.String()) }

// MarshalJSON returns an error.
func (r redacted[P]) MarshalJSON() ([]byte, error) {
	return nil, noJSON(r.String(), "encode the fields that you need in a type of your own")
}

// NoJSON returns the error of a T that cannot be encoded. advice says what to do instead.
func NoJSON[T any](advice string) error { return noJSON(Named[T]{}.String(), advice) }

func noJSON(name, advice string) error {
	return fmt.Errorf("%s can hold a secret, and has no JSON form; %s", name, advice)
}
