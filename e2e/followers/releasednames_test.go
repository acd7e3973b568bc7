package followers_test

// These tests start guards on the lists of an application that was renamed from "former" to "shop".

import (
	"testing"
	"time"

	"rescind/cluster"
	"rescind/guard"
	"rescind/internal/testing/recorded"
	"rescind/token"
)

func guardsOn(t *testing.T, node *cluster.Node) recorded.GuardOpener {
	return func(cfg guard.Config) (*guard.Guard, error) { return guard.New(t.Context(), node, cfg) }
}

// Release 0.14 has stored links between the two names, after a logout or a ban of the user "mallory". The links have no
// effect, and the first token leads to a statement.
func TestReleasedListsWithLinksOpenWhole(t *testing.T) {
	eachRelease(t, func(_ *testing.T, r *recording) {
		if !r.HasLinks {
			return
		}
		for _, dataDir := range []string{"links/logout", "links/ban"} {
			r.withCopyInBubble(r.member(cluster.Config{DataDir: r.Path(dataDir)}), func(t *testing.T, node *cluster.Node) {
				r.wantOnlyMalloryEnded(t, node)
				recorded.WantRefusal(t, guardsOn(t, node), recorded.GuardNamed("shop"), "IssuerAliases")
			})
		}
	})
}

func (r *recording) wantOnlyMalloryEnded(t *testing.T, node *cluster.Node) {
	cfg := recorded.GuardNamed("shop", "former")
	cfg.Lifetime = recorded.Lifetime
	g := must(guard.New(t.Context(), node, cfg))
	defer g.Close()

	issued := r.At.Add(-3*time.Minute - 30*time.Second) // This is before the recorder has started.
	if _, err := g.Check(t.Context(), recorded.ShopToken(t, "ada", issued, recorded.Lifetime)); err != nil {
		t.Errorf("a bystander's token gets %v", err)
	}
	_, err := g.Check(t.Context(), recorded.ShopToken(t, "mallory", issued, recorded.Lifetime))
	if token.Status(err) != 401 {
		t.Errorf("the token of mallory gets %v", err)
	}
}

// .ci/recorder/statement.go describes the lists.
func TestReleasedStatementStillBinds(t *testing.T) {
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

func TestReleasedFirstWindowAppliesToOlderTokens(t *testing.T) {
	eachRelease(t, func(_ *testing.T, r *recording) {
		if !r.HasStatement {
			return
		}
		member := r.member(cluster.Config{DataDir: r.Path("statement/first-window"), MaxLifetime: recorded.StatementLifetime})
		r.withCopyInBubble(member, func(t *testing.T, node *cluster.Node) {
			g := must(guard.New(t.Context(), node, recorded.Shop()))
			defer g.Close()
			idle := recorded.ShopToken(t, "ada", r.At.Add(-20*time.Minute), time.Minute)
			if _, err := g.CheckRefresh(t.Context(), idle); err != nil {
				t.Errorf("the refresh of an expired token that is older than the statement gets %v", err)
			}
		})
	})
}
