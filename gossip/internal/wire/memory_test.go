package wire

import (
	"bytes"
	"slices"
	"testing"

	"rescind"
	"rescind/internal/identity"
)

// A relayed heartbeat is decoded and encoded again, and its signature must still be valid.
func TestListStartSurvivesRelaying(t *testing.T) {
	key := identity.New()
	for _, older := range []bool{false, true} {
		for _, start := range []rescind.Millis{0, 1, 1_790_000_000_000} {
			sent := &Heartbeat{N: 1, Newest: Version, InMemory: true, ListStart: start, Answers: []Answer{{7, 1, 2}}}
			m := Message{From: Origin(key.Origin()), Epoch: 1, Older: older, Body: sent}
			m.Sign(key)
			decoded, err := Decode(m.Append(nil))
			if err != nil {
				t.Fatal(err)
			}
			got := decoded.Body.(*Heartbeat)
			if !got.InMemory || got.ListStart != start || !slices.Equal(got.Answers, sent.Answers) {
				t.Errorf("sent %+v, got %+v", sent, got)
			}
			if !bytes.Equal(decoded.Append(nil), m.Append(nil)) {
				t.Errorf("the heartbeat %+v changes when it is relayed", sent)
			}
		}
	}
}
