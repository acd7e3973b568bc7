package sqlstore

import (
	"errors"
	"strings"
	"testing"

	"rescind/cmd/node/internal/client"
	"rescind/guard/sqlguard"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

// byDefault is an application that sets no variable.
var byDefault = program{open: sqlguard.Open, refusesOlder: true}

func (a app) wantPredated(t *testing.T, raw string) {
	t.Helper()
	if _, err := a.Check(t.Context(), raw); !errors.Is(err, token.ErrPredated) {
		t.Errorf("a token from before the list returns %v", err)
	}
}

func (a app) awaitPassing(t *testing.T, raw string) {
	t.Helper()
	fixtures.Eventually(t, "the token passes", func() bool {
		_, err := a.Check(t.Context(), raw)
		return err == nil
	})
}

func TestLostListRevivesNoLogout(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		p := byDefault
		a := p.start(t, d)
		for _, lose := range []func(){
			func() { admin(t, d, "TRUNCATE rescind_log; TRUNCATE rescind_settings") },
			func() { admin(t, d, "DROP TABLE rescind_clusters, rescind_log, rescind_keys, rescind_settings") },
			func() { p = p.with("RESCIND_CLUSTER_NAME=renamed") },
		} {
			ended := tokenFor(t, "ann")
			a.wantPassing(t, ended)
			repeatUntilStored(t, a.LogoutUser, "ann")
			a.Close()

			lose()
			a = p.start(t, d)
			a.wantPredated(t, ended)
			a.wantLogged(t, "only for a first deployment", true)
		}
	})
}

// A script has created the list, and the team sets the variable only after the API has started too.
func TestEmptyUntilMayComeLate(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		existing, banned := tokenFor(t, "ann"), tokenFor(t, "eve")
		script := byDefault.start(t, d)
		repeatUntilStored(t, script.Suspend, "eve")
		script.Close()
		early := byDefault.start(t, d)
		early.wantPredated(t, existing)

		late := byDefault.with("RESCIND_STORE_EMPTY_UNTIL="+fixtures.EmptyUntilText()).start(t, d)
		late.wantPassing(t, existing)
		early.awaitPassing(t, existing)
		late.wantRefused(t, banned)
	})
}

func TestGapFailsTheStartUntilAllTokensHaveEnded(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		a := byDefault.start(t, d)
		ended := tokenFor(t, "ann")
		lastRow := func() string { return admin(t, d, "SELECT max(seq) FROM rescind_log") }
		before := lastRow()
		repeatUntilStored(t, a.LogoutUser, "ann")
		after := lastRow()
		repeatUntilStored(t, a.Suspend, "eve")
		a.Close()
		admin(t, d, "DELETE FROM rescind_log WHERE seq > "+before+" AND seq <= "+after)

		o := operatorOf(d.URL())
		o.succeeds(t, "revoke --scope iss --issued-before 2020-01-01T00:00:00Z --expires-in 10m")
		byDefault.fails(t, d, "rows were deleted", "rescind revoke --scope iss")

		o.succeeds(t, "revoke --scope iss")
		next, banned := tokenFor(t, "ann"), tokenFor(t, "eve")
		a = byDefault.start(t, d)
		a.wantRefused(t, ended, banned)
		a.wantPassing(t, next)
	})
}

func TestEmptiedLogFailsTheStartUntilAllTokensHaveEnded(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		neighbour := byDefault.with("RESCIND_CLUSTER_NAME=neighbour")
		o := operatorOf(d.URL())
		a := byDefault.start(t, d)
		for _, loss := range []string{
			"TRUNCATE rescind_log",
			"DROP TABLE rescind_log",
			"DELETE FROM rescind_log WHERE cluster = 'rescind'",
		} {
			banned := tokenFor(t, "eve")
			repeatUntilStored(t, a.Suspend, "eve")
			a.Close()
			admin(t, d, loss)

			byDefault.fails(t, d, "all rows of this list were deleted from rescind_log", "rescind revoke --scope iss")
			o.fails(t, "suspend bob", client.ExitRefused, "all rows of this list were deleted")
			if rows := admin(t, d, "SELECT COUNT(*) FROM rescind_log"); rows != "0" {
				t.Errorf("after %s, the refused programs leave %s rows", loss, rows)
			}

			if advice := o.succeeds(t, "revoke --scope iss").stderr.String(); !strings.Contains(advice, "suspensions") {
				t.Errorf("the command does not mention the lost suspensions: %s", advice)
			}
			a = byDefault.start(t, d)
			a.wantRefused(t, banned)
			a.wantPassing(t, tokenFor(t, "ann"))
		}

		// Each list in the tables has its own rows and settings.
		neighbour.start(t, d).Close()
		admin(t, d, "DELETE FROM rescind_log WHERE cluster = 'neighbour'")
		neighbour.with("RESCIND_STORE_EMPTY_UNTIL="+fixtures.EmptyUntilText()).fails(t, d, "all rows of this list")
		byDefault.start(t, d)
	})
}
