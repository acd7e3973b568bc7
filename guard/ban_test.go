package guard_test

import (
	"bytes"
	"errors"
	"net/http"
	"testing"
	"time"

	"rescind"
	"rescind/guard"
	"rescind/internal/testing/fixtures"
	"rescind/rescindtest"
	"rescind/token"
)

func TestCheckUserFollowsABan(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		wantErr(t, g.LogoutUser(t.Context(), "ada"), nil)
		wantErr(t, g.CheckUser("ada"), nil)

		wantErr(t, g.Suspend(t.Context(), "ada"), nil)
		wantErr(t, g.CheckUser("ada"), token.ErrSuspended)
		wantStatus(t, g.CheckUser("ada"), http.StatusUnauthorized)
		wantErr(t, g.CheckUser("bob"), nil)

		wantErr(t, g.Reinstate(t.Context(), "ada"), nil)
		wantErr(t, g.CheckUser("ada"), nil)

		wantErr(t, g.SuspendUntil(t.Context(), "bob", time.Now().Add(time.Minute)), nil)
		wantErr(t, g.CheckUser("bob"), token.ErrSuspended)
		time.Sleep(2 * time.Minute)
		wantErr(t, g.CheckUser("bob"), nil)
	})
}

func TestCheckUserAtEachRole(t *testing.T) {
	atEachRole(t, func(t *testing.T, node guard.Node) {
		g := newGuard(t, node, guard.Config{})
		fixtures.Poll(func() bool { return g.Suspend(t.Context(), "ada") == nil })
		wantErr(t, g.CheckUser("ada"), token.ErrSuspended)
		wantErr(t, g.CheckUser("bob"), nil)
	})
}

func TestCheckUserAgreesWithACheck(t *testing.T) {
	aliased := token.TrustedIssuer{Issuer: "shop", IssuerAliases: []string{"former", "https://shop.example/*"}}
	tenants := token.TrustedIssuer{Issuer: "shop", SubjectPrefixClaim: "tenant"}
	withID := token.TrustedIssuer{Issuer: "shop", SubjectClaim: "id"}
	ada := claims{"iss": "shop", "sub": "ada"}
	adaOfAcme := claims{"iss": "shop", "sub": "ada", "tenant": "acme"}

	for name, c := range map[string]struct {
		issuer         token.TrustedIssuer
		token          claims
		banIss, banned string
		want           error
		needsToken     bool // Only a token has the name of the ban.
	}{
		"the name":       {issuer: aliased, token: ada, banIss: "shop", banned: "ada", want: token.ErrSuspended},
		"an alias":       {issuer: aliased, token: ada, banIss: "former", banned: "ada", want: token.ErrSuspended},
		"another issuer": {issuer: aliased, token: ada, banIss: "other", banned: "ada"},
		"with a prefix":  {issuer: tenants, token: adaOfAcme, banIss: "shop", banned: "acme:ada", want: token.ErrSuspended},
		"every prefix":   {issuer: tenants, token: adaOfAcme, banIss: "shop", banned: "ada", want: token.ErrSuspended},
		"another prefix": {issuer: tenants, token: adaOfAcme, banIss: "shop", banned: "globex:ada"},

		"an iss that no setting names": {
			token: ada, banIss: "shop", banned: "ada", want: token.ErrSuspended, needsToken: true,
		},
		"an iss below an alias": {
			issuer: aliased, token: claims{"iss": "https://shop.example/login", "sub": "ada"},
			banIss: "https://shop.example/login", banned: "ada", want: token.ErrSuspended, needsToken: true,
		},
		"sub beside the user's claim": {
			issuer: withID, token: claims{"iss": "shop", "sub": "ada", "id": 7},
			banIss: "shop", banned: "ada", want: token.ErrSuspended, needsToken: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			withGuard(t, guard.Config{Issuer: c.issuer}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
				raw := mint(c.token)
				user := must(g.Check(t.Context(), raw)).Token.Subject
				if !c.needsToken {
					g = newGuard(t, g.Node(), guard.Config{Issuer: c.issuer})
				}
				wantErr(t, g.CheckUser(user), nil)

				ban := rescind.Suspension{Issuer: c.banIss, Subject: c.banned}
				must(g.Node().Suspend(t.Context(), ban, rescind.AckDefault))
				wantErr(t, g.CheckUser(user), c.want)
				wantErr(t, errOf(g.Check(t.Context(), raw)), c.want)
				wantErr(t, g.CheckUser("bob"), nil)
			})
		})
	}
}

func TestCheckUserCannotDecideInTrouble(t *testing.T) {
	withNode(t, guard.Config{}, func(t *testing.T, g *guard.Guard, node *rescindtest.Node) {
		for _, trouble := range []rescindtest.Trouble{{NotReady: true}, {Stale: true}} {
			node.SetTrouble(trouble)
			wantStatus(t, g.CheckUser("ada"), http.StatusServiceUnavailable)
			_, err := g.UserStatus("ada")
			wantStatus(t, err, http.StatusServiceUnavailable)
		}
		node.SetTrouble(rescindtest.Trouble{})
		wantErr(t, g.CheckUser("ada"), nil)

		wantErr(t, g.Suspend(t.Context(), "ada"), nil)
		wantErr(t, g.CheckUser("ada"), token.ErrSuspended)
	})
}

func TestCheckUserRefusesWhatIsNoUser(t *testing.T) {
	withNode(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		for _, user := range []string{"", mint(claims{"sub": "ada"})} {
			err := g.CheckUser(user)
			if invalid, ok := errors.AsType[*rescind.InvalidError](err); !ok || invalid.Field != "user" {
				t.Errorf("got the error %v, want one about the user", err)
			}
		}
	})
}

func wantStatus(t *testing.T, err error, status int) {
	t.Helper()
	if got := token.Status(err); got != status {
		t.Errorf("the error %v has the status %d, want %d", err, got, status)
	}
}
