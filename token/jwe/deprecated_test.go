package jwe

import (
	"errors"
	"testing"

	"rescind/internal/problem"
)

func TestForNeedsExactlyOneKey(t *testing.T) {
	key := Key{Algorithm: "dir", Encryption: "A128GCM"}
	keys := Keys{{key, "a"}, {key, "b"}}
	keys[1].KeyID = "second"
	if found, err := keys.For(&Header{alg: "dir", enc: "A128GCM", kid: "second"}); err != nil || found.Issuer != "b" {
		t.Errorf("by kid: %v, %v", found, err)
	}
	_, err := keys.For(&Header{alg: "dir", enc: "A128GCM"})
	if e, ok := errors.AsType[*Error](err); !ok || e.Err != problem.ErrUnknownKey {
		t.Errorf("with two keys that fit: %v", err)
	}
}
