package gossip

import (
	"testing"
	"time"
)

func TestReadinessStates(t *testing.T) {
	waited := ReadinessInput{Waited: true, OwnDisk: true}
	heard := func(r *readiness) { r.observeMember(time.Second) }
	for _, tc := range []struct {
		name            string
		complete, alone bool
		in              ReadinessInput
		event           func(*readiness) // what happened a minute ago
		want            State
	}{
		{name: "still looking", complete: true, in: ReadinessInput{OwnDisk: true}, want: StateLooking},
		{name: "a timeout is not enough", alone: true, in: waited, want: StateEmpty},
		{name: "no other node", alone: true, in: ReadinessInput{Waited: true, Nobody: true}, want: StateFirst},
		{name: "known peers are away", in: ReadinessInput{Waited: true, Nobody: true}, want: StateEmpty},
		{name: "declared first", in: ReadinessInput{Waited: true, Bootstrap: true}, want: StateFirst},
		{name: "another key", in: ReadinessInput{Waited: true, Bootstrap: true, Foreign: true}, want: StateForeign},
		{name: "own disk allowed", complete: true, in: waited, want: StateOwnDisk},
		{name: "own disk not allowed", complete: true, in: ReadinessInput{Waited: true}, want: StateOwnDiskOnly},
		{name: "echoed", complete: true, in: waited, event: (*readiness).observeEcho, want: StateSynchronising},
		{name: "heard but never echoed", complete: true, in: waited, event: heard, want: StateOwnDisk},
		{name: "heard by a new node", in: waited, event: heard, want: StateSynchronising},
	} {
		r := &readiness{commits: newCommitQueue(tc.complete)}
		if tc.event != nil {
			tc.event(r)
		}
		if got := r.state(time.Minute, tc.in, false, tc.alone); got != tc.want {
			t.Errorf("%s: the state is %d, want %d", tc.name, got, tc.want)
		}
	}
}
