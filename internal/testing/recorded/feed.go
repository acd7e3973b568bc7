package recorded

import (
	"testing"
	"time"

	"rescind/follow"
)

// Feed is one connection between a released login service and its follower. .ci/recorder/feed.go describes it.
type Feed struct {
	FollowerKey string
	Frames      []Frame
}

// Frame is a frame of a Feed, with the time at which it passed.
type Frame struct {
	At         time.Time
	FromParent bool
	Bytes      []byte
}

// Feed returns the recorded connection.
func (r *Recording) Feed(t testing.TB) (feed Feed) {
	r.Decode(t, "feed.json", &feed)
	if len(feed.Frames) == 0 {
		t.Fatal("no frame is recorded")
	}
	return feed
}

// Decoded returns the frame as this source tree reads it.
func (f Frame) Decoded(t testing.TB) follow.Frame {
	t.Helper()
	frame, err := follow.Decode(f.Bytes)
	if err != nil {
		t.Fatalf("the released frame %x: %v", f.Bytes, err)
	}
	return frame
}

// Kinds returns the kinds of the frames that one side has sent. A frame's kind is its first byte.
func (f Feed) Kinds(fromParent bool) map[byte]bool {
	kinds := map[byte]bool{}
	for _, frame := range f.Frames {
		if frame.FromParent == fromParent {
			kinds[frame.Bytes[0]] = true
		}
	}
	return kinds
}
