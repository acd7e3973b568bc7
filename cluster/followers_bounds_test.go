package cluster

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"rescind"
	"rescind/follow"
)

// All followers together get the share of one issuer. A follower's administrator is exempt from that share.
func TestFollowersGetOneIssuersShare(t *testing.T) { inVirtualTime(t, testFollowersGetOneIssuersShare) }

func testFollowersGetOneIssuersShare(t *testing.T) {
	n := alone(t, func(c *Config) { c.MaxRevocations, c.IssuerShare = 10, 50 })
	write := func(i int, administrator bool) error {
		digest := n.set.Digest(rescind.Key{Scope: rescind.ScopeJTI, Issuer: fmt.Sprint(iss, i), ID: "token"})
		expires := rescind.MillisOf(time.Now().Add(time.Hour))
		record := rescind.Record{Digest: digest, IssuedBefore: rescind.Ever, ExpiresAt: expires}
		return n.followerRequests().Write(t.Context(), &follow.Write{Record: record, Administrator: administrator}).Err()
	}
	for i := range 5 {
		if err := write(i, false); err != nil {
			t.Fatal(err)
		}
	}
	if err := write(5, false); !errors.Is(err, rescind.ErrFull) {
		t.Errorf("beyond the share: %v", err)
	}
	if err := write(5, true); err != nil {
		t.Errorf("for an administrator: %v", err)
	}
}
