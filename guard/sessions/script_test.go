package sessions_test

import (
	"context"
	"testing"

	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/internal/logout/issuertext"
	"rescind/internal/storage/issuerrow"
	"rescind/internal/storage/sessionstore"
	"rescind/internal/tokens/filing"
	"rescind/token"
)

// scriptOfShop returns a guard with only the secret, which has adopted the name "shop" after sessions.New.
func scriptOfShop(t *testing.T, node guard.Node) app {
	script := appOn(t, node, sessions.Config{})
	shop := issuerrow.Row{Issuer: "shop", Fingerprints: 1, Claims: "{}"}
	table := issuertext.TableOf(&issuerrow.Snapshot{Rows: []issuerrow.Row{shop}, Fingerprints: 1})
	script.guard.Verifier().Inherit(table.Adoption(filing.Of(nil), issuertext.Entry{}, false))
	return script
}

func TestAScriptActsOnTheSessionsOfTheNamedAPI(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		shop := newApp(t, sessions.Config{}, named("shop"))
		kept, other, bob := shop.login("ada"), shop.login("ada"), shop.login("bob")
		script := scriptOfShop(t, shop.node)

		wantNil(t, script.ForceRefresh(t.Context(), "ada"))
		wantIs(t, shop.check(kept), token.ErrExpired)
		kept = shop.refresh(kept)

		wantNil(t, script.EndOthers(t.Context(), "ada", kept.SessionID))
		shop.wantEnded(other)
		wantNil(t, shop.check(kept))

		wantNil(t, script.Forget(t.Context(), "bob"))
		shop.wantEnded(bob)
	})
}

// storeWithSettings is a database in which every issuer has recorded the default settings.
type storeWithSettings struct{ sessionstore.Store }

func (storeWithSettings) IssuerSettings(context.Context, string) (string, error) { return "{}", nil }

func TestANamedGuardEndsSessionsBesideASeparateApplication(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		node := nodeWithRows(storeWithSettings{sessionstore.NewMemory()})
		shop := appOn(t, node, sessions.Config{}, named("shop"))
		staff := appOn(t, node, sessions.Config{}, named("staff"))
		inShop := shop.login("ada")
		kept, other := staff.login("ada"), staff.login("ada")

		wantNil(t, staff.EndOthers(t.Context(), "ada", kept.SessionID))
		staff.wantEnded(other)
		shop.wantLive(inShop)
	})
}
