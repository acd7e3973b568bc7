package sessions_test

import (
	"fmt"
	"strings"
	"testing"

	"rescind/guard"
	"rescind/guard/internal/host"
	"rescind/guard/sessions"
	"rescind/internal/issuertext"
)

// fileBy makes the replica file its logouts as if the recorded settings had this result.
func (a app) fileBy(filing issuertext.Filing, err error) {
	host.Of(a.guard).Filing = func() (issuertext.Filing, error) { return filing, err }
}

func TestForceRefreshStoresNothingThatWouldReachASecondApplication(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		shop := newApp(t, sessions.Config{}, func(c *guard.Config) {
			c.Issuer.Issuer = "shop"
			c.Issuer.IssuerAliases = []string{guard.DefaultIssuer}
		})
		tokens := shop.login("ada")

		script := appOn(t, shop.node, sessions.Config{})
		script.fileBy(issuertext.Filing{}, issuertext.ErrWouldCross)
		wantIs(t, script.ForceRefresh(t.Context(), "ada"), issuertext.ErrWouldCross)
		wantNil(t, shop.check(tokens))
	})
}

func TestForgetReportsTheRowsThatAScriptLeaves(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		shop := newApp(t, sessions.Config{}, func(c *guard.Config) { c.Issuer.Issuer = "shop" })
		shop.login("ada")

		other := appOn(t, shop.node, sessions.Config{})
		wantNil(t, other.Forget(t.Context(), "ada")) // The rows are those of a separate application.

		script := appOn(t, shop.node, sessions.Config{})
		ofShop := issuertext.Filing{AlsoUnder: []string{"shop"}}
		ofRenamedShop := issuertext.Filing{AlsoUnder: []string{"store"}, LiftUnder: []string{"shop"}}
		for _, filing := range []issuertext.Filing{ofShop, ofRenamedShop} {
			script.fileBy(filing, nil)
			wantNil(t, script.Forget(t.Context(), "bob"))
			if err := script.Forget(t.Context(), "ada"); !strings.Contains(fmt.Sprint(err), "guard.Config.Issuer.Issuer") {
				t.Errorf("with %+v, got the error %v, want one that names the setting", filing, err)
			}
		}
	})
}
