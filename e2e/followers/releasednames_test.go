package followers_test

// These tests start guards on the lists of an application that was renamed from "former" to "shop".

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cluster"
	"rescind/guard"
	"rescind/internal/testing/recorded"
	"rescind/token"
)

func guardNamed(name string, aliases ...string) guard.Config {
	return guard.Config{
		Secret:    recorded.Secret,
		Lifetime:  recorded.Lifetime,
		UserClaim: "uid",
		Issuer:    token.TrustedIssuer{Issuer: name, IssuerAliases: aliases},
		Logger:    quiet,
	}
}

// wantEndedAtShop starts the renamed application. Only the tokens of these users must have ended.
func (r *recording) wantEndedAtShop(t *testing.T, node *cluster.Node, users ...string) {
	g, err := guard.New(t.Context(), node, guardNamed("shop", "former"))
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()

	check := func(user string) error {
		issued := r.At.Add(-3*time.Minute - 30*time.Second) // This is before the recorder has started.
		claims := jwt.MapClaims{
			"iss": "shop", "uid": user, "sid": "phone", "iat": issued.Unix(), "exp": issued.Add(recorded.Lifetime).Unix(),
		}
		_, err := g.Check(t.Context(), must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(recorded.Secret)))
		return err
	}
	if err := check("ada"); err != nil {
		t.Errorf("a bystander's token gets %v", err)
	}
	for _, user := range users {
		if err := check(user); token.Status(err) != 401 {
			t.Errorf("the token of %s gets %v", user, err)
		}
	}
}

func wantRefusal(t *testing.T, node *cluster.Node, cfg guard.Config, cause string) {
	t.Helper()
	g, err := guard.New(t.Context(), node, cfg)
	if err == nil {
		g.Close()
	}
	if !strings.Contains(fmt.Sprint(err), cause) {
		t.Errorf("the start as %q returns %v, want an error with %q", cfg.Issuer.Issuer, err, cause)
	}
}

// .ci/recorder/links.go describes the lists. Their links have no effect, and the first token leads to a statement.
func TestReleasedListsWithLinksOpenWhole(t *testing.T) {
	eachRelease(t, func(_ *testing.T, r *recording) {
		if !r.HasLinks {
			return
		}
		for _, dataDir := range []string{"links/logout", "links/ban"} {
			r.withCopyInBubble(r.member(cluster.Config{DataDir: r.Path(dataDir)}), func(t *testing.T, node *cluster.Node) {
				r.wantEndedAtShop(t, node, "mallory")
				wantRefusal(t, node, guardNamed("shop"), "IssuerAliases")
			})
		}
	})
}

// .ci/recorder/statement.go describes the list. A record does not show its issuer's name, so only the statement can
// refuse these guards.
func TestReleasedStatementStillBinds(t *testing.T) {
	eachRelease(t, func(_ *testing.T, r *recording) {
		if !r.HasStatement {
			return
		}
		r.withCopyInBubble(r.member(cluster.Config{DataDir: r.Path("statement")}), func(t *testing.T, node *cluster.Node) {
			otherClaim := guardNamed("shop", "former")
			otherClaim.UserClaim = "email"
			wantRefusal(t, node, otherClaim, "UserClaim")
			wantRefusal(t, node, guardNamed("other"), "is new")
			wantRefusal(t, node, guardNamed("shop"), "would not look up")
			wantRefusal(t, node, guardNamed("former"), "would not look up")
			r.wantEndedAtShop(t, node, "mallory", "eve")
		})
	})
}
