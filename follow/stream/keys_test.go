package stream

import (
	"strings"
	"testing"
)

func TestAFollowerKeyMakesNoParent(t *testing.T) {
	keys, err := ParseKeys(DeriveKeys(make([]byte, 32), "c").FollowerText())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := keys.asParent(); err == nil || !strings.Contains(err.Error(), "--relay") {
		t.Errorf("the error is %v, want advice to use a relay key", err)
	}
}
