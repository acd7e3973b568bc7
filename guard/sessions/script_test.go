package sessions_test

import (
	"fmt"
	"strings"
	"testing"

	"rescind"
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

		wouldCross := &rescind.InvalidError{Field: "guard.Config.Issuer.Issuer"}
		script := appOn(t, shop.node, sessions.Config{})
		script.fileBy(issuertext.Filing{}, wouldCross)
		wantIs(t, script.ForceRefresh(t.Context(), "ada"), wouldCross)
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
		script.fileBy(issuertext.Filing{AlsoUnder: []string{"shop"}}, nil)
		wantNil(t, script.Forget(t.Context(), "bob"))
		if err := script.Forget(t.Context(), "ada"); !strings.Contains(fmt.Sprint(err), "guard.Config.Issuer.Issuer") {
			t.Errorf("got the error %v, want one that names the setting", err)
		}
	})
}
