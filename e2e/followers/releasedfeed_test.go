package followers_test

import (
	"encoding/json"
	"testing"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/follow"
	"rescind/follow/stream"
	"rescind/internal/protocol/lease"
	"rescind/internal/testing/recorded"
)

// replayedFollower is a follow.Child that gets a released parent's frames, at their recorded times.
type replayedFollower struct {
	*lease.Gate
	t     *testing.T
	child *follow.Child
	known map[byte]bool // The released follower has sent these kinds of frames.

	began  time.Time
	steady time.Duration // This is the time since began.

	set      *filter.Set
	settings string
}

func (f *replayedFollower) SetSettings(text string) { f.settings = text }

func (f *replayedFollower) at(frame recorded.Frame) follow.Now {
	return follow.Now{Steady: frame.At.Sub(f.began), Wall: rescind.MillisOf(frame.At)}
}

// play passes a parent's frame to the child. At the frames of the released follower, the child's timers run instead.
func (f *replayedFollower) play(frame recorded.Frame) {
	now := f.at(frame)
	f.steady = now.Steady
	switch decoded := frame.Decoded(f.t); {
	case frame.FromParent:
		if err := f.child.Step(now, decoded); err != nil {
			f.t.Fatalf("the child refuses %T: %v", decoded, err)
		}
	case isLaterProbe(decoded):
		now.Steady = max(now.Steady, f.child.Next()) // The proxy's delay varies, so the probe may not be quite due.
		f.child.Tick(now)
	}

	ready := f.child.Ready()
	f.set.MergeAll(ready.Apply, func(rescind.Record) {})
	for _, sent := range ready.Send {
		if !f.known[follow.Append(nil, sent)[0]] {
			f.t.Errorf("the child sends %T, and the release does not", sent)
		}
	}
}

func isLaterProbe(frame follow.Frame) bool {
	probe, isProbe := frame.(*follow.Probe)
	return isProbe && probe.N > 1
}

func TestReleasedParentIsFollowed(t *testing.T) {
	eachRelease(t, func(t *testing.T, r *recording) {
		if !r.IsLast {
			return
		}
		feed := r.Feed(t)
		f := &replayedFollower{t: t, began: feed.Frames[0].At.Add(-time.Minute), known: feed.Kinds(false)}
		f.set = filter.New(filter.Options{Key: must(stream.ParseKeys(feed.FollowerKey)).Digests})
		f.Gate = lease.NewGate(func() time.Duration { return f.steady })
		defer f.SetOffered(false)
		f.child = follow.NewChild(follow.ChildConfig{Name: "today", Instance: 1, Leases: f})

		f.child.Connected(f.at(feed.Frames[0]))
		for _, frame := range feed.Frames {
			f.play(frame)
		}

		for user, want := range map[string]bool{"banned before": true, "banned later": true, "honest": false} {
			token := rescind.Token{Issuer: recorded.Issuer, Subject: user, IssuedAt: rescind.MillisOf(r.At)}
			if isRevoked := f.set.Revoked(&token); isRevoked != want {
				t.Errorf("the token of the user %q is revoked: %v", user, isRevoked)
			}
		}
		if err := f.Promise(); err != nil || !f.child.Loaded() {
			t.Errorf("the child is loaded: %v; its promise: %v", f.child.Loaded(), err)
		}

		var settings map[string]string
		if err := json.Unmarshal([]byte(f.settings), &settings); err != nil || settings[recorded.Issuer] == "" {
			t.Errorf("the parent's settings are %q: %v", f.settings, err)
		}
	})
}
