package diskstore

import (
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// TestTrialsAcrossADowngrade lets an older version, which knows no trials, store the clock in between.
func TestTrialsAcrossADowngrade(t *testing.T) {
	t.Parallel()
	s, err := Open(t.TempDir(), Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	kept := Clock{ExpiryTime: 3, Waiting: 2, Waited: time.Minute, Trials: "trials"}
	if err := s.KeepClock(kept); err != nil {
		t.Fatal(err)
	}
	if got, err := s.Clock(); got != kept || err != nil {
		t.Errorf("got %+v, %v; want %+v", got, err, kept)
	}
	if b, err := s.get(keyClock); len(b) != 24 || err != nil {
		t.Errorf("the clock has %d bytes (%v); older versions refuse any length but 24", len(b), err)
	}
	older := Clock{ExpiryTime: 4}
	if err := s.db.Set(keyClock, appendClock(nil, older), pebble.Sync); err != nil {
		t.Fatal(err)
	}
	if got, err := s.Clock(); got != older || err != nil {
		t.Errorf("got %+v, %v; want %+v", got, err, older)
	}
}
