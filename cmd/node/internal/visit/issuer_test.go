package visit

import (
	"strings"
	"testing"

	"rescind/internal/storage/sqllog"
)

func TestWhichIssuerACommandImplies(t *testing.T) {
	const tentative = `{"tentative":true}`
	shop := sqllog.Settings{Issuer: "shop", Fingerprints: 1, Claims: "{}"}
	for name, c := range map[string]struct {
		other     sqllog.Settings
		isImplied bool
	}{
		"an early script":                    {sqllog.Settings{Issuer: "app", Fingerprints: 1, Claims: tentative}, true},
		"an application without a token":     {sqllog.Settings{Issuer: "blog", Fingerprints: 1, Claims: tentative}, false},
		"an unnamed one with its own secret": {sqllog.Settings{Issuer: "app", Fingerprints: 2, Claims: tentative}, false},
		"an unnamed one with a token":        {sqllog.Settings{Issuer: "app", Fingerprints: 1, Claims: "{}"}, false},
	} {
		chosen, err := chooseIssuer(t.Context(), []sqllog.Settings{c.other, shop}, "")
		demandsName := err != nil && strings.Contains(err.Error(), "--iss")
		if (chosen == shop) != c.isImplied || demandsName == c.isImplied {
			t.Errorf("beside %s: got the issuer %q and the error %v", name, chosen.Issuer, err)
		}
	}
}
