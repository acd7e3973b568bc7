package rescind_test

import (
	"errors"
	"testing"
	"time"

	"rescind"
)

func TestCounterNeedsANameOfItsOwn(t *testing.T) {
	now := time.Now()
	key := rescind.Key{Scope: rescind.ScopeSID, Issuer: "iss", ID: rescind.DerivedIDPrefix + "x"}
	for _, c := range []rescind.Counter{1, rescind.MaxCounter} {
		before, _, err := rescind.Revocation{Key: key, Counter: c}.Times(now, time.Hour)
		record := rescind.Record{Digest: rescind.Digest{Hi: 1, Lo: uint64(rescind.ScopeSID)}, IssuedBefore: before}
		if got, ok := record.Counter(); err != nil || !ok || got != c {
			t.Errorf("counter %d is read as %d, %v; %v", c, got, ok, err)
		}
	}
	for name, r := range map[string]rescind.Revocation{
		"negative":       {Key: key, Counter: -1},
		"too large":      {Key: key, Counter: rescind.MaxCounter + 1},
		"with a cutoff":  {Key: key, Counter: 1, IssuedBefore: now},
		"a real session": {Key: rescind.Key{Scope: rescind.ScopeSID, Issuer: "iss", ID: "phone"}, Counter: 1},
		"another scope":  {Key: rescind.Key{Scope: rescind.ScopeSub, Issuer: "iss", ID: key.ID}, Counter: 1},
	} {
		_, _, err := r.Times(now, time.Hour)
		if invalid, ok := errors.AsType[*rescind.InvalidError](err); !ok || invalid.Field != "counter" {
			t.Errorf("%s: %v", name, err)
		}
	}
}
