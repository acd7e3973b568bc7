package guard_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"rescind"
	"rescind/guard"
	"rescind/internal/storage/issuerrow"
	"rescind/token"
)

func TestAGuardThatOnlyWorksForANamedAPIRecordsNoRow(t *testing.T) {
	for name, c := range map[string]struct {
		own      token.TrustedIssuer
		protects bool
		iss      string
		want     issuerrow.Standing
	}{
		"a script with the API's token": {iss: "shop", want: issuerrow.Guest},
		"a script with its own token":   {iss: "office", want: issuerrow.Active},
		"a service":                     {iss: "shop", protects: true, want: issuerrow.Active},
		"a named script":                {iss: "shop", own: token.TrustedIssuer{Issuer: "shop"}, want: issuerrow.Active},
	} {
		withTable(t, c.own, func(t *testing.T, g *guard.Guard, b *tableBackend) {
			b.startAPI(t, "shop")
			if c.protects {
				g.Protect(http.NotFoundHandler())
			}
			show(g, mint(claims{"iss": c.iss}))
			if b.standing != c.want {
				t.Errorf("%s has the standing %v, want %v", name, b.standing, c.want)
			}

			g.Protect(http.NotFoundHandler())
			synctest.Wait()
			if b.standing != issuerrow.Active {
				t.Errorf("after Protect, %s has the standing %v", name, b.standing)
			}
		})
	}
}

func TestAReinstatementLogsABanThatItLeaves(t *testing.T) {
	withTable(t, token.TrustedIssuer{Issuer: "shop"}, func(t *testing.T, api *guard.Guard, b *tableBackend) {
		must(b.node.Suspend(t.Context(), rescind.Suspension{Issuer: guard.DefaultIssuer, Subject: "ada"}, rescind.AckLocal))
		wantErr(t, api.Reinstate(t.Context(), "ada"), nil)
		if !strings.Contains(b.log.String(), `stays suspended under the issuer \"app\"`) {
			t.Errorf("the log is %s", b.log)
		}
	})
}

func TestTheNamesOfAnAdministratorsRequest(t *testing.T) {
	withTable(t, token.TrustedIssuer{}, func(t *testing.T, script *guard.Guard, b *tableBackend) {
		b.startAPI(t, "shop")
		namesOf := script.Verifier().Recorded().NamesOf
		if names := namesOf(guard.DefaultIssuer); len(names.AlsoUnder) != 1 || names.Doubts != nil {
			t.Errorf("the guard's own issuer has the names %+v", names)
		}
		if names := namesOf("blog"); names.AlsoUnder != nil {
			t.Errorf("another issuer has the names %+v", names)
		}

		b.failure = errors.New("down")
		if names := namesOf(guard.DefaultIssuer); len(names.Doubts) != 1 {
			t.Errorf("without the table, the names are %+v", names)
		}
	})
}
