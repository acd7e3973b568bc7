package stream_test

import (
	"log/slog"
	"testing"
	"time"

	"rescind"
	"rescind/follow/follower"
)

// However many followers start at once, none is ready before it holds every record.
func TestHerdOfFollowers(t *testing.T) {
	inFleet(t, func(f *fleet) {
		before := f.logOut()
		cfg := follower.Config{
			Parents: []string{f.newBalancer(f.startParent("a")).address},
			Key:     f.keys.FollowerText(),
			Logger:  slog.New(slog.DiscardHandler),
		}
		herd := make([]*follower.Node, 500)
		if testing.Short() {
			herd = herd[:50]
		}
		for i := range herd {
			node, err := follower.Start(cfg)
			if err != nil {
				f.t.Fatal(err)
			}
			defer node.Close()
			herd[i] = node
		}

		timeout := time.After(time.Minute)
		for _, node := range herd {
			select {
			case <-node.Ready():
			case <-timeout:
				f.t.Fatalf("a follower is not ready: %+v", node.Status())
			}
			if verdict := node.Check(before); verdict != rescind.Revoked {
				f.t.Fatalf("a ready follower says %v", verdict)
			}
		}
	})
}
