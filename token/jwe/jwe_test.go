package jwe

import (
	"errors"
	"strings"
	"testing"

	"rescind/internal/base/problem"
)

func TestParseRequiresFiveParts(t *testing.T) {
	const emptyObject = "e30" // This is {} in base64url.
	for parts := 1; parts <= 7; parts++ {
		raw := emptyObject + strings.Repeat("."+emptyObject, parts-1)
		_, err := Parse(raw, 8, nil)

		if parts == 5 {
			if err != nil {
				t.Errorf("Parse(%q) = %v, want no error", raw, err)
			}
			continue
		}
		refusal, ok := errors.AsType[*Error](err)
		if !ok || refusal.Err != problem.ErrMalformed || !strings.Contains(refusal.Reason, "five parts") {
			t.Errorf("Parse(%q) = %v, want an *Error for ErrMalformed that asks for five parts", raw, err)
		}
	}
}
