package replica

import (
	"context"
	"errors"
	"testing"
)

// A slow reader loses events and learns how many. The final event comes after those that were waiting.
func TestHub(t *testing.T) {
	alive, end := context.WithCancelCause(t.Context())
	var h Hub[int]
	lost := 0
	events := h.Watch(
		t.Context(),
		alive,
		func(e, missed int) int { lost += missed; return e },
		func() int { return -1 },
	)
	for i := range hubBuffer + 5 {
		h.Publish(i)
	}
	end(errors.New("over"))
	var got []int
	for e := range events {
		got = append(got, e)
	}
	if len(got) != hubBuffer+1 || got[hubBuffer-1] != hubBuffer-1 || got[hubBuffer] != -1 || lost != 5 {
		t.Errorf("%d events, the last %v, and %d lost", len(got), got[len(got)-1], lost)
	}
	if h.Watched() {
		t.Error("a reader is left")
	}
}
