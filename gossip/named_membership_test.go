package gossip

import (
	"testing"
	"time"
)

// TestStaticMemberAnnouncesOnlyStoredState bootstraps a cluster of one, and watches the member between commits.
func TestStaticMemberAnnouncesOnlyStoredState(t *testing.T) {
	members := &Membership{Names: []string{"a"}, Fresh: ClusterID{1}}
	c := New(Config{Origin: 9, Epoch: 5, Name: "a", ForgetAfter: time.Hour, Members: members}, 0, 0)
	var stored MemberConfigState
	for now := time.Duration(0); !c.Synced(); now += TickWithin {
		if now > time.Second {
			t.Fatal("the member did not bootstrap its cluster")
		}
		c.Tick(now, 0)
		commit := c.Ready(now).Commit
		if r := c.membership.config(); r.Intact != stored.Intact || r.Vote != stored.Vote || r.List != stored.List {
			t.Fatalf("the member announces %+v, but has stored %+v", r, stored)
		}
		if commit != nil && commit.MemberConfig != nil {
			stored = *commit.MemberConfig
		}
		c.Advance()
	}
}
