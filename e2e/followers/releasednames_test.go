package followers_test

// These tests start guards on the revocation lists that earlier releases wrote for an application that was renamed from
// "former" to "shop".
//
// Since release 0.15, a list holds the recorded issuers: the names, user claim and refresh window of each issuer whose
// tokens a guard has checked. A guard whose settings would miss the list's revocations must refuse to start. The
// recordings and their helpers call the recorded issuers the "statement".

import (
	"testing"
	"time"

	"rescind/cluster"
	"rescind/guard"
	"rescind/internal/testing/recorded"
	"rescind/token"
)

// guardsOn returns a function that starts guards on node.
func guardsOn(t *testing.T, node *cluster.Node) recorded.GuardOpener {
	return func(cfg guard.Config) (*guard.Guard, error) { return guard.New(t.Context(), node, cfg) }
}

// Release 0.14 stored links between the two names after a logout or a ban of the user "mallory". The links must revoke
// no other user's token. The first checked token records the issuer, so a guard without the alias is then refused.
func TestReleasedIssuerLinksRevokeNoOtherUser(t *testing.T) {
	eachRelease(t, func(_ *testing.T, r *recording) {
		if !r.HasLinks {
			return
		}
		for _, dataDir := range []string{"links/logout", "links/ban"} {
			member := r.member(cluster.Config{DataDir: r.Path(dataDir)})
			r.withCopyInBubble(member, func(t *testing.T, node *cluster.Node) {
				r.wantOnlyMalloryRefused(t, node)
				recorded.WantRefusal(t, guardsOn(t, node), recorded.GuardNamed("shop"), "IssuerAliases")
			})
		}
	})
}

func (r *recording) wantOnlyMalloryRefused(t *testing.T, node *cluster.Node) {
	cfg := recorded.GuardNamed("shop", "former")
	cfg.Lifetime = recorded.Lifetime
	g := must(guard.New(t.Context(), node, cfg))
	defer g.Close()

	issued := r.At.Add(-3*time.Minute - 30*time.Second) // This is before the recorder has started.
	if _, err := g.Check(t.Context(), recorded.ShopToken(t, "ada", issued, recorded.Lifetime)); err != nil {
		t.Errorf("a bystander's token gets %v, want no error", err)
	}
	_, err := g.Check(t.Context(), recorded.ShopToken(t, "mallory", issued, recorded.Lifetime))
	if token.Status(err) != 401 {
		t.Errorf("the token of mallory gets %v, want a refusal with status 401", err)
	}
}

// The issuers that a release has recorded still decide which guards may start, and since when the refresh window
// applies. .ci/recorder/statement.go describes the lists.
func TestReleasedRecordedIssuersStillApply(t *testing.T) {
	eachRelease(t, func(_ *testing.T, r *recording) {
		if !r.HasStatement {
			return
		}
		for store, cfg := range map[string]cluster.Config{
			"data":       {DataDir: r.Path("statement/data")},
			"shared-log": r.sharedLog("statement/shared-log"),
		} {
			cfg.MaxLifetime = recorded.StatementLifetime
			r.withCopyInBubble(r.member(cfg), func(t *testing.T, node *cluster.Node) {
				r.WantStatement(t, guardsOn(t, node), store)
			})
		}
	})
}

// If an application has always had its refresh window, the window also covers the tokens that were issued before the
// issuer was recorded.
func TestReleasedFirstWindowAppliesToOlderTokens(t *testing.T) {
	eachRelease(t, func(_ *testing.T, r *recording) {
		if !r.HasStatement {
			return
		}
		member := r.member(cluster.Config{
			DataDir:     r.Path("statement/first-window"),
			MaxLifetime: recorded.StatementLifetime,
		})
		r.withCopyInBubble(member, func(t *testing.T, node *cluster.Node) {
			g := must(guard.New(t.Context(), node, recorded.Shop()))
			defer g.Close()

			expired := recorded.ShopToken(t, "ada", r.At.Add(-20*time.Minute), time.Minute)
			if _, err := g.CheckRefresh(t.Context(), expired); err != nil {
				t.Errorf("the refresh of an expired token from before the issuer was recorded gets %v", err)
			}
		})
	})
}
