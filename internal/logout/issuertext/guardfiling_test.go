package issuertext

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"rescind/internal/storage/issuerrow"
	"rescind/token"
)

var onlySecret = token.TrustedIssuer{Issuer: "app", AllowAnyIss: true, AllowNoIss: true}

// knownRows are the rows of the tests below. The guard has the fingerprint 1, and a question mark means tentative.
var knownRows = map[string]issuerrow.Row{
	"app":           {Issuer: "app", Fingerprints: 1, Claims: `{"allow_any_iss":true,"session_claim":"device"}`},
	"app?":          {Issuer: "app", Fingerprints: 1, Claims: `{"allow_any_iss":true,"tentative":true}`},
	"foreign-app":   {Issuer: "app", Fingerprints: 2, Claims: `{"allow_any_iss":true}`},
	"named-app":     {Issuer: "app", Fingerprints: 1, Claims: `{}`},
	"shop":          {Issuer: "shop", Fingerprints: 1, Claims: `{"session_claim":"login"}`},
	"shop?":         {Issuer: "shop", Fingerprints: 1, Claims: `{"tentative":true}`},
	"foreign-shop":  {Issuer: "shop", Fingerprints: 2, Claims: `{}`},
	"served-shop":   {Issuer: "shop", Claims: Texts(token.TrustedIssuer{Issuer: "shop", HS256SecretFile: "f"})["shop"]},
	"store":         {Issuer: "store", Fingerprints: 1, Claims: `{"aliases":["shop"]}`},
	"blog":          {Issuer: "blog", Fingerprints: 1, Claims: `{"allow_no_iss":true}`},
	"blog?":         {Issuer: "blog", Fingerprints: 1, Claims: `{"tentative":true}`},
	"foreign-blog?": {Issuer: "blog", Fingerprints: 2, Claims: `{"tentative":true}`},
	"former-app":    {Issuer: "wiki", Fingerprints: 2, Claims: `{"aliases":["app"]}`},
	"renamed-wiki":  {Issuer: "docs", Fingerprints: 1, Claims: `{"aliases":["app","wiki"]}`},
	"provider":      {Issuer: "provider", Claims: `{}`},
	"damaged":       {Issuer: "damaged", Fingerprints: 1, Claims: `{`},
}

func tableWith(rows string) Table {
	read := &issuerrow.Snapshot{Fingerprints: 1}
	for name := range strings.FieldsSeq(rows) {
		read.Rows = append(read.Rows, knownRows[name])
	}
	return TableOf(read)
}

func TestFile(t *testing.T) {
	const fails = "an error"
	shop := token.TrustedIssuer{Issuer: "shop"}
	withAudience := onlySecret
	withAudience.Audience = []string{"staff"}

	script := Logout{Own: onlySecret}
	namedScript := Logout{Own: shop}
	after := func(own token.TrustedIssuer, iss string) Logout {
		return Logout{Own: own, HasSeenToken: true, Iss: iss}
	}
	ofToken := func(iss string) Logout {
		return Logout{Own: onlySecret, HasSeenToken: true, Proof: VerifiedToken, Iss: iss}
	}
	vouched := func(iss string) Logout {
		logout := ofToken(iss)
		logout.Proof = VouchedClaims
		return logout
	}

	for name, c := range map[string]struct {
		logout          Logout
		rows, alsoUnder string
	}{
		"no rows":                            {script, "", ""},
		"only its own row":                   {script, "app?", ""},
		"an unnamed API":                     {script, "app", ""},
		"a named API":                        {script, "shop", "shop"},
		"a damaged row":                      {script, "damaged shop", "shop"},
		"a new API and a back office":        {script, "app shop?", "shop"},
		"a renamed API":                      {script, "shop store", "shop store"},
		"two applications":                   {script, "blog shop", fails},
		"two, of which one is new":           {script, "blog? shop", fails},
		"two, of which one is called app":    {script, "named-app shop", fails},
		"two with different secrets":         {script, "blog foreign-shop", "blog"},
		"the wrong secret":                   {script, "foreign-shop", fails},
		"the wrong secret for a new API":     {script, "foreign-blog?", fails},
		"the wrong secret and a back office": {script, "foreign-app foreign-shop", fails},
		"a secret in a file":                 {script, "app served-shop", fails},
		"a provider beside the API":          {script, "app provider", ""},

		"a back office with its own logins": {after(onlySecret, "staff"), "app shop", "shop"},
		"a back office of two applications": {after(onlySecret, "shop"), "blog shop", fails},
		"a worker with a server's token":    {after(onlySecret, "shop"), "served-shop", "shop"},
		"an API with another secret":        {after(onlySecret, "shop"), "foreign-shop", ""},
		"an API and a misspelt script":      {after(onlySecret, "shop"), "app blog? shop?", "shop"},

		"an audience":                     {Logout{Own: withAudience}, "shop", fails},
		"an audience and its own token":   {after(withAudience, ""), "shop", ""},
		"an audience and the API's token": {after(withAudience, "shop"), "shop", "shop"},

		"a token of one application": {ofToken("shop"), "blog shop", "shop"},
		"a token without iss":        {ofToken(""), "blog shop", "blog"},
		"a token of neither":         {ofToken("staff"), "blog shop", ""},

		"claims without iss":        {vouched(""), "shop", "shop"},
		"claims of one application": {vouched("shop"), "blog shop", "shop"},
		"claims of neither":         {vouched("staff"), "blog shop", fails},

		"the right name":                {namedScript, "app blog shop", ""},
		"an alias":                      {namedScript, "shop? store", ""},
		"a new application":             {namedScript, "shop?", ""},
		"two new ones with two secrets": {namedScript, "foreign-blog? shop?", ""},
		"the iss of an unnamed API":     {namedScript, "app shop?", "app"},
		"the same with another secret":  {namedScript, "foreign-app shop?", fails},
		"the same beside a named API":   {namedScript, "app blog shop?", fails},
		"an application called app":     {namedScript, "named-app shop?", fails},
		"a misspelt name":               {namedScript, "blog shop?", fails},
		"the same beside a new API":     {namedScript, "blog? shop?", fails},
		"a name that a token confirms":  {after(shop, "shop"), "app shop?", ""},
	} {
		filing, err := File(c.logout, tableWith(c.rows))
		got := strings.Join(filing.AlsoUnder, " ")
		if err != nil && strings.Contains(err.Error(), "guard.Config.Issuer.Issuer") {
			got += fails
		}
		if got != c.alsoUnder {
			t.Errorf("%s: got %q, want %q; the error is %v", name, got, c.alsoUnder, err)
		}
	}
}

func TestFileKeepsTheDefaultNameFromASecondApplication(t *testing.T) {
	script := Logout{Own: onlySecret}
	ofToken := Logout{Own: onlySecret, HasSeenToken: true, Proof: VerifiedToken, Iss: "shop"}
	unnamedAPI := Logout{Own: onlySecret, HasSeenToken: true}
	namedScript := Logout{Own: token.TrustedIssuer{Issuer: "shop"}}

	for name, c := range map[string]struct {
		logout    Logout
		rows      string
		isRefused bool
	}{
		"a script":                        {logout: script, rows: "former-app shop", isRefused: true},
		"a back office":                   {logout: unnamedAPI, rows: "app former-app shop", isRefused: true},
		"a named script":                  {logout: namedScript, rows: "former-app shop"},
		"the logout of a token":           {logout: ofToken, rows: "former-app shop"},
		"an unnamed API and its script":   {logout: unnamedAPI, rows: "app former-app shop?"},
		"a former name and secret":        {logout: script, rows: "former-app renamed-wiki"},
		"a row with the former secret":    {logout: script, rows: "foreign-app shop"},
		"an application without an alias": {logout: script, rows: "blog foreign-shop"},
	} {
		_, err := File(c.logout, tableWith(c.rows))
		if errors.Is(err, ErrWouldCross) != c.isRefused {
			t.Errorf("%s: the error is %v", name, err)
		}
	}
}

func TestFileFindsTheSessionClaims(t *testing.T) {
	logout := Logout{Own: token.TrustedIssuer{Issuer: "shop"}, HasSeenToken: true, Proof: VerifiedToken, Iss: "shop"}
	filing, _ := File(logout, tableWith("app blog shop"))

	var got []string
	for _, reader := range filing.Readers {
		got = append(got, reader.SessionClaim+" under "+reader.Issuer)
	}
	if want := []string{"device under shop", "login under shop"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFileSaysWhereABanIsLifted(t *testing.T) {
	if filing, _ := File(Logout{Own: onlySecret}, tableWith("store")); !slices.Equal(filing.LiftUnder, []string{"shop"}) {
		t.Errorf("a script lifts bans under the former names %q", filing.LiftUnder)
	}

	for _, c := range []struct{ name, rows, want string }{
		{name: "shop", rows: "blog shop store", want: "store"},
		{name: "app", rows: "former-app", want: ""},
	} {
		filing, _ := File(Logout{Own: token.TrustedIssuer{Issuer: c.name}}, tableWith(c.rows))
		if got := strings.Join(filing.LiftUnder, " "); got != c.want {
			t.Errorf("a script with the former name %s lifts bans under %q", c.name, got)
		}
	}
}

func TestAFollowerPrefersTheRowsThatAreNotTentative(t *testing.T) {
	texts := map[string]string{"app": knownRows["app?"].Claims}
	if got := withoutTentative(texts); !maps.Equal(got, texts) {
		t.Errorf("of one tentative row, %v is left", got)
	}
	texts["shop"] = "{}"
	if got := withoutTentative(texts); len(got) != 1 || got["shop"] == "" {
		t.Errorf("beside another row, %v is left", got)
	}
}
