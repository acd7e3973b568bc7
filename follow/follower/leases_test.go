package follower_test

import (
	"errors"
	"log/slog"
	"net"
	"testing"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/follow"
	"rescind/follow/follower"
	"rescind/follow/stream"
	"rescind/internal/protocol/lease"
	"rescind/internal/replica"
	"rescind/internal/testing/fixtures"
)

// serve starts a parent that offers proofs and sends none. It returns the settings of a follower.
func serve(t *testing.T) (follower.Config, lease.Feed) { return serveWith(t, nil) }

// serveWith is like serve, for a parent that passes requests on to members.
func serveWith(t *testing.T, members stream.Members) (follower.Config, lease.Feed) {
	feed := follow.NewFeed(follow.FeedConfig{
		Set:   filter.New(filter.Options{}),
		State: func() follow.ParentState { return follow.ParentState{Known: true} },
	})
	feed.Log.OfferLeases(replica.SteadyClock, func([]string) {})
	feed.Publish(nil, true)

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	keys := stream.DeriveKeys(make([]byte, 32), "c")
	quiet := slog.New(slog.DiscardHandler)
	server, err := stream.Serve(listener, stream.ServerConfig{
		Feed:    feed,
		Keys:    keys,
		Members: members,
		Steady:  replica.SteadyClock,
		Wall:    func() rescind.Millis { return rescind.MillisOf(time.Now()) },
		Logger:  quiet,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	return follower.Config{Parents: []string{server.Addr().String()}, Key: keys.RelayText(), Logger: quiet}, feed.Log
}

func open(t *testing.T, cfg follower.Config, onSettings func(map[string]string)) *follower.Node {
	cfg.Leases = true
	cfg.OnSettings = onSettings
	node, err := follower.Start(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Close() })
	fixtures.Eventually(t, "the follower is ready", node.KnowsTime)
	return node
}

func TestCheckWaitsForAProofAndThenAnswers(t *testing.T) {
	cfg, _ := serve(t)
	node := open(t, cfg, nil)
	verdict := node.Check(rescind.Token{})
	if verdict != rescind.Valid || node.Status().Waits != 1 || !errors.Is(node.Promise(), lease.ErrOverdue) {
		t.Errorf("a check says %v after %d waits: %v", verdict, node.Status().Waits, node.Promise())
	}
}

func TestStrictFollowerThatIsOfferedNoLeaseRefusesChecks(t *testing.T) {
	cfg, _ := serve(t)
	cfg.Listen = "127.0.0.1:0"
	cfg.Parents = []string{open(t, cfg, nil).FollowAddr()}
	cfg.StrictChecks = true
	node := open(t, cfg, nil)

	verdict := node.Check(rescind.Token{})
	if verdict != rescind.Stale || !node.Status().Ready || !errors.Is(node.Promise(), lease.ErrNotOffered) {
		t.Errorf("a check says %v: %v", verdict, node.Promise())
	}
}

func TestRelayPassesOnSettingsButNoProofs(t *testing.T) {
	cfg, feed := serve(t)
	feed.SetSettings(`{"app":"first"}`)
	cfg.Listen = "127.0.0.1:0"
	cfg.Parents = []string{open(t, cfg, nil).FollowAddr()}

	settings := make(chan string, 2)
	node := open(t, cfg, func(texts map[string]string) { settings <- texts["app"] })
	if len(settings) != 1 || <-settings != "first" {
		t.Fatal("the follower is ready without the member's settings")
	}
	feed.SetSettings(`{"app":"second"}`)
	fixtures.Eventually(t, "the new settings", func() bool { return len(settings) == 1 && <-settings == "second" })

	verdict := node.Check(rescind.Token{})
	if verdict != rescind.Valid || node.Status().Waits != 0 || !errors.Is(node.Promise(), lease.ErrNotOffered) {
		t.Errorf("a check says %v after %d waits: %v", verdict, node.Status().Waits, node.Promise())
	}
}
