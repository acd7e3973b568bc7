package gossip

import (
	"testing"

	"rescind"
)

// TestCopyOfAFolderIsNoticed: signed messages of our own origin that can't be ours tell
// of another process that runs from a copy of the folder, also in the same epoch. Ours,
// late or again, don't; nor does what others say of us, or send in our name.
func TestCopyOfAFolderIsNoticed(t *testing.T) {
	for name, c := range map[string]struct {
		m    Message
		want bool
	}{
		"a late heartbeat of ours":  {Message{From: 2, Epoch: 20, Body: &Heartbeat{N: 1, Head: 3}}, false},
		"a late batch of ours":      {Message{From: 2, Epoch: 20, Body: &Batch{First: 1, Head: 3}}, false},
		"of an earlier epoch":       {Message{From: 2, Epoch: 19, Body: &Heartbeat{N: 99, Head: 99}}, false},
		"of a later epoch":          {Message{From: 2, Epoch: 21, Body: &Heartbeat{N: 1}}, true},
		"more heartbeats than ours": {Message{From: 2, Epoch: 20, Body: &Heartbeat{N: 2}}, true},
		"a batch from further on":   {Message{From: 2, Epoch: 20, Body: &Batch{First: 4, Head: 4}}, false},
		"a batch of a later epoch":  {Message{From: 2, Epoch: 21, Body: &Batch{First: 1, Head: 1}}, false},
		"an epoch without a next":   {Message{From: 2, Epoch: 1<<64 - 2, Body: &Heartbeat{N: 1}}, false},
		"a later epoch has left":    {Message{From: 2, Epoch: 21, Body: &Leave{}}, true},
		"others know a later epoch": {Message{From: 1, Epoch: 5, Body: &Heartbeat{N: 1, Views: []VectorEntry{
			{Origin: 2, At: pos(1<<62, 3), Past: pos(1<<61, 1), Based: true, Left: true}}}}, false},
		"others have what we had": {Message{
			From: 1, Epoch: 5, Body: &Heartbeat{N: 1, Views: []VectorEntry{{Origin: 2, At: pos(20, 3)}}},
		}, false},
		"others have more": {Message{
			From: 1, Epoch: 5, Body: &Heartbeat{N: 1, Views: []VectorEntry{{Origin: 2, At: pos(20, 4)}}},
		}, false},
	} {
		core := New(Config{Origin: 2, Epoch: 20}, 1, 0)
		core.Propose(make([]rescind.Record, 3))
		core.Tick(1, 0) // the first heartbeat
		core.Step(2, c.m)
		if core.Superseded() != c.want {
			t.Errorf("%s: %v", name, core.Superseded())
		}
	}
}
