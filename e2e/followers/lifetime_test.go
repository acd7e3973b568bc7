package followers_test

import (
	"context"
	"math"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/follow/follower"
	"rescind/internal/testing/fixtures"
)

// forever is the longest duration, which programs write for "no limit".
const forever = time.Duration(math.MaxInt64)

func TestLongestDurationsWorkInEveryRole(t *testing.T) {
	t.Parallel()
	for _, lifetime := range []time.Duration{149 * day, 297 * day, rescind.MaxLifetimeLimit} {
		t.Run(lifetime.String(), func(t *testing.T) {
			t.Parallel()
			member := loneMember(t, func(c *cluster.Config) {
				c.MaxLifetime = lifetime
				c.MaxStaleness = rescind.MaxLifetimeLimit
				c.Followers.MaxAge = forever
			})
			withoutLimits := func(c *follower.Config) {
				c.MaxStaleness = forever
				c.VersionWait = forever
				c.Limits.MaxAge = forever
			}
			relay := open(t, func(c *follower.Config) { withoutLimits(c); asRelay(c) }, member.FollowAddr())
			leaf := open(t, withoutLimits, relay.FollowAddr())

			ctx, cancel := context.WithTimeout(t.Context(), forever)
			defer cancel()
			for role, n := range map[string]writer{"member": member, "relay": relay, "follower": leaf} {
				for _, token := range writeEveryKind(ctx, t, n, role, lifetime) {
					for _, at := range []checker{member, relay, leaf} {
						fixtures.Eventually(t, token.ID+" is refused", func() bool { return at.Check(token) == rescind.Revoked })
					}
				}
				lasts(t, member, role+"-open", lifetime)
			}
		})
	}
}

type writer interface {
	Revoke(context.Context, rescind.Revocation, rescind.Ack) (rescind.Receipt, error)
	Suspend(context.Context, rescind.Suspension, rescind.Ack) (rescind.Receipt, error)
	Consume(context.Context, rescind.Token, rescind.Mode) error
	WaitFor(ctx context.Context, version string) error
}

// writeEveryKind ends one token of the given lifetime by each kind of write, and returns those tokens.
func writeEveryKind(ctx context.Context, t *testing.T, n writer, role string, lifetime time.Duration) []rescind.Token {
	t.Helper()
	var ended []rescind.Token
	next := func(kind string) rescind.Token {
		token := tokenOf(role + "-" + kind)
		token.Subject = token.ID
		token.ExpiresAt = token.IssuedAt.Add(lifetime)
		ended = append(ended, token)
		return token
	}

	dated := next("dated")
	for _, rev := range []rescind.Revocation{
		revocation(next("open").ID),
		{Key: scoped(rescind.ScopeJTI, dated.ID), ExpiresAt: dated.ExpiresAt.Time()},
		{Key: scoped(rescind.ScopeSID, next("session").Session)},
		{Key: scoped(rescind.ScopeSub, next("user").Subject)},
	} {
		receipt, err := n.Revoke(ctx, rev, rescind.AckLocal)
		if err == nil {
			err = n.WaitFor(ctx, receipt.Version)
		}
		if err != nil {
			t.Fatalf("revoke %s: %v", rev.ID, err)
		}
	}
	if _, err := n.Suspend(ctx, rescind.Suspension{Issuer: "iss", Subject: next("ban").Subject}, 0); err != nil {
		t.Fatalf("suspend at the %s: %v", role, err)
	}
	if err := n.Consume(ctx, next("once"), rescind.Available); err != nil {
		t.Fatalf("consume at the %s: %v", role, err)
	}
	return ended
}
