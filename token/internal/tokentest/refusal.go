package tokentest

import (
	"errors"
	"testing"

	"rescind/internal/base/problem"
)

// WantError fails unless err is a refusal that matches want. A nil want asks for no error.
func WantError(t testing.TB, err, want error) {
	t.Helper()
	if want == nil {
		if err != nil {
			t.Fatalf("refused: %v", err)
		}
		return
	}
	if !errors.Is(err, want) {
		t.Fatalf("error is %v; want %v", err, want)
	}
	if _, ok := errors.AsType[*problem.Refusal](err); !ok {
		t.Fatalf("error is a %T; want a refusal", err)
	}
}
