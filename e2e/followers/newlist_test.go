package followers_test

import (
	"errors"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/internal/testing/fixtures"
)

func TestFollowerTakesTheStartTimeOfANewList(t *testing.T) {
	t.Parallel()
	cfg := cluster.Config{
		Key: secret, DataDir: t.TempDir(), Logger: quiet, Followers: &cluster.Followers{Listen: "127.0.0.1:0"},
	}
	older := rescind.Token{Issuer: "app", ID: "older", IssuedAt: rescind.MillisOf(time.Now().Add(-time.Second))}
	cfg.Drivers = drivers.All
	member := must(cluster.Start(cfg))
	t.Cleanup(func() { member.Close() })

	// The follower connects while the member still waits for its start time.
	n := open(t, nil, member.FollowAddr())
	now := time.Now().Truncate(time.Second)
	link := rescind.Token{
		Issuer: "app", ID: "link", IssuedAt: rescind.MillisOf(now), ExpiresAt: rescind.MillisOf(now.Add(time.Hour)),
	}
	if v := n.Check(older); v != rescind.Predated {
		t.Errorf("an older token is %v", v)
	}
	if err := n.Consume(patient(t), link, rescind.Available); err != nil {
		t.Errorf("the use of a new one-time token returns %v", err)
	}
	link.ID, link.IssuedAt = "older link", older.IssuedAt
	if err := n.Consume(patient(t), link, rescind.Available); !errors.Is(err, rescind.ErrPredated) {
		t.Errorf("the use of an older one-time token returns %v", err)
	}

	cfg.Followers.Listen, cfg.EmptyUntil = member.FollowAddr(), fixtures.EmptyUntil()
	member.Close()
	fixtures.Eventually(t, "the member has its port again", func() bool {
		restarted, err := cluster.Start(cfg)
		if err == nil {
			member = restarted
		}
		return err == nil
	})
	fixtures.Eventually(t, "the older token passes", func() bool { return n.Check(older) == rescind.Valid })
}
