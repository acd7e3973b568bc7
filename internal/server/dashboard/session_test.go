package dashboard

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestSessionsEnd(t *testing.T) {
	var s sessions
	start := time.Unix(1_800_000_000, 0)
	id := s.open(operator("ada"), start)
	if o, ok := s.find(id, start.Add(time.Minute), true); !ok || o.Name != "ada" {
		t.Fatalf("found %v, %v", o, ok)
	}
	for _, other := range []string{"", id + "x", id[:len(id)-1]} {
		if _, ok := s.find(other, start, true); ok {
			t.Errorf("%q opens a session", other)
		}
	}
	now := start
	for now.Sub(start) < hardTimeout-idleTimeout {
		now = now.Add(idleTimeout)
		if _, ok := s.find(id, now, true); !ok {
			t.Fatalf("it ended after %v although it was in use", now.Sub(start))
		}
	}
	if _, ok := s.find(id, start.Add(hardTimeout+1), true); ok {
		t.Error("it outlives the hard time-out")
	}
	says := func(id, want string) {
		t.Helper()
		if why := s.whyEnded(id); !strings.Contains(why, want) {
			t.Errorf("the reason %q does not say %q", why, want)
		}
	}
	says(id, "twelve hours")
	id = s.open(operator("ada"), start)
	for at := time.Minute; at < idleTimeout; at += time.Minute { // a page that is merely open
		if _, ok := s.find(id, start.Add(at), false); !ok {
			t.Fatal("it ended too early")
		}
	}
	if _, ok := s.find(id, start.Add(idleTimeout+1), false); ok {
		t.Error("a page that is merely open keeps a session")
	}
	says(id, "idle")
	says("unknown", "restarted")

	valid := false
	id = s.open(Operator{Still: func() bool { return valid }}, start)
	for range 2 { // the token's return does not bring the session back
		if _, ok := s.find(id, start, true); ok {
			t.Error("it outlives its admin token")
		}
		valid = true
	}
	says(id, "admin token")
}

func TestSessionsAreBounded(t *testing.T) {
	var s sessions
	start := time.Unix(1_800_000_000, 0)
	var ids []string
	for i := range maxSessions + 3 {
		ids = append(ids, s.open(operator(fmt.Sprint(i)), start.Add(time.Duration(i))))
	}
	for i, id := range ids {
		if _, ok := s.find(id, start.Add(time.Second), true); ok != (i >= 3) {
			t.Errorf("session %d of %d: %v", i, len(ids), ok)
		}
	}
}
