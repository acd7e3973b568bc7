package sessions_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/internal/logout/issuertext"
	"rescind/internal/storage/sessionstore"
	"rescind/internal/tokens/issuernames"
	"rescind/token"
)

// fileBy makes the replica file its logouts as if the recorded settings had this result.
func (a app) fileBy(filing issuertext.Filing, err error) {
	a.guard.Host().Filing = func() (issuertext.Filing, error) { return filing, err }
}

// filingsOfShop are those of a script of the application "shop", before and after that is renamed to "store".
var filingsOfShop = []issuertext.Filing{
	{Names: issuernames.Names{AlsoUnder: []string{"shop"}}},
	{Names: issuernames.Names{AlsoUnder: []string{"store"}, LiftUnder: []string{"shop"}}},
}

func TestAScriptsForceRefreshReachesTheNamedAPI(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		shop := newApp(t, sessions.Config{}, named("shop"))
		tokens := shop.login("ada")

		script := appOn(t, shop.node, sessions.Config{})
		script.fileBy(filingsOfShop[0], nil)
		wantNil(t, script.ForceRefresh(t.Context(), "ada"))
		wantIs(t, shop.check(tokens), token.ErrExpired)
		wantNil(t, shop.check(shop.refresh(tokens)))
	})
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
		for _, filing := range filingsOfShop {
			script.fileBy(filing, nil)
			wantNil(t, script.Forget(t.Context(), "bob"))
			if err := script.Forget(t.Context(), "ada"); !strings.Contains(fmt.Sprint(err), "guard.Config.Issuer.Issuer") {
				t.Errorf("with %+v, got the error %v, want one that names the setting", filing, err)
			}
		}
	})
}

// storeWithSettings is a database in which every issuer has recorded the default settings.
type storeWithSettings struct{ sessionstore.Store }

func (storeWithSettings) IssuerSettings(context.Context, string) (string, error) { return "{}", nil }

func TestEndOthersReportsTheSessionsThatAScriptLeaves(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		node := nodeWithRows(storeWithSettings{sessionstore.NewMemory()})
		shop := appOn(t, node, sessions.Config{}, func(c *guard.Config) { c.Issuer.Issuer = "shop" })
		kept := shop.login("ada").SessionID
		shop.login("ada")

		script := appOn(t, node, sessions.Config{})
		wantNil(t, script.EndOthers(t.Context(), "ada", kept)) // The rows are those of a separate application.

		for _, filing := range filingsOfShop {
			script.fileBy(filing, nil)
			err := script.EndOthers(t.Context(), "ada", kept)
			if !strings.Contains(fmt.Sprint(err), "guard.Config.Issuer.Issuer") {
				t.Errorf("with %+v, got the error %v, want one that names the setting", filing, err)
			}
		}
	})
}

// A named guard's filing has an error until that guard has seen a token.
func TestANamedGuardEndsSessionsBesideASeparateApplication(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		node := nodeWithRows(storeWithSettings{sessionstore.NewMemory()})
		shop := appOn(t, node, sessions.Config{}, named("shop"))
		staff := appOn(t, node, sessions.Config{}, named("staff"))
		inShop := shop.login("ada")
		kept, other := staff.login("ada"), staff.login("ada")

		staff.fileBy(issuertext.Filing{}, errors.New("the issuer's name is unproven"))
		wantNil(t, staff.EndOthers(t.Context(), "ada", kept.SessionID))
		staff.wantEnded(other)
		shop.wantLive(inShop)
	})
}
