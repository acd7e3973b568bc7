package client

import (
	"cmp"
	"encoding/base64"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
	"rescind/internal/tokens/preset"
	"rescind/internal/wiring/config"
	"rescind/token"
)

var now = time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)

// These values identify the user, so no output may contain them.
const user, session = "424242", "session-of-the-user"

func mint(t *testing.T, s fixtures.PresetSample, issuer string) string {
	return s.Mint(t, s.Access, fixtures.PresetLogin{Issuer: issuer, User: user, Session: session, At: now}, s.Lifetime)
}

func wantPrivate(t *testing.T, output, raw string) {
	t.Helper()
	for _, secret := range append(strings.Split(raw, "."), user, session) {
		if len(secret) > 5 && strings.Contains(output, secret) {
			t.Errorf("the output contains %q:\n%s", secret, output)
		}
	}
}

// follow does what the entry's comments ask for, loads the entry as a node does, and verifies raw.
func follow(t *testing.T, entry string, s fixtures.PresetSample, raw string) *token.Verified {
	t.Helper()
	switch {
	case s.Base64:
		entry = strings.Replace(entry, "# hs256-secret-encoding:", "hs256-secret-encoding:", 1)
	case s.SecretBytes == 0:
		entry = strings.Replace(entry, "# jwks-file:", "jwks-file:", 1)
	}
	entry = strings.Replace(entry, "# allow-missing: [sub]", "allow-missing: [sub]", 1)
	entry = regexp.MustCompile(`/etc/rescind/\S+`).ReplaceAllLiteralString(entry, s.KeyFile(t))
	path := filepath.Join(t.TempDir(), "issuers.yaml")
	if err := os.WriteFile(path, []byte(entry), 0o600); err != nil {
		t.Fatal(err)
	}
	args := []string{"--tokens.issuers", path}
	if match := regexp.MustCompile(`tokens.max-lifetime: (\S+)`).FindStringSubmatch(entry); match != nil {
		args = append(args, "--tokens.max-lifetime", match[1])
	}
	settings, err := config.Loader{Args: args}.Load()
	if err != nil {
		t.Fatalf("%v\n%s", err, entry)
	}
	verifier, err := token.NewVerifier(t.Context(), token.VerifierConfig{
		Issuers:     []token.TrustedIssuer{settings.Tokens.Issuers[0].TrustedIssuer},
		MaxLifetime: settings.Tokens.MaxLifetime, DangerouslyIgnoreRevocations: true,
		Now: func() time.Time { return now }, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatalf("%v\n%s", err, entry)
	}
	defer verifier.Close()
	verified, err := verifier.Verify(raw)
	if err != nil {
		t.Fatalf("%v\n%s", err, entry)
	}
	return verified
}

func TestEntryAcceptsEveryPresetsSample(t *testing.T) {
	for _, row := range preset.All() {
		t.Run(row.Name, func(t *testing.T) {
			sample := fixtures.PresetSamples[row.Name]
			raw := mint(t, sample, row.Issuer)
			entry, err := suggestEntry(t.Context(), raw, now.Add(2*time.Second))
			if err != nil {
				t.Fatal(err)
			}
			wantPrivate(t, entry, raw)
			got := follow(t, entry, sample, raw).Token
			if strings.Contains(got.Subject, user) != row.NamesUser || (got.Session == session) != row.NamesSession {
				t.Errorf("the token is read as %+v\n%s", got, entry)
			}
			if !got.IssuedAt.Time().Equal(now) {
				t.Errorf("the token counts as issued at %v\n%s", got.IssuedAt.Time(), entry)
			}
			for text, want := range map[string]bool{
				"(preset: " + row.Name + ")": len(row.Marks) > 0,
				"(preset: ":                  len(row.Marks) > 0,
				"Add sub":                    !row.NamesUser,
				"Add sid":                    !row.NamesSession,
				"\n  allow-missing: [sid]":   !row.NamesSession && len(row.Marks) > 0,
				"Add iat":                    row.Fields.AccessLifetime != 0,
			} {
				if strings.Contains(strings.ReplaceAll(entry, "\n# ", " "), text) != want {
					t.Errorf("the entry has %q: want %v\n%s", text, want, entry)
				}
			}
		})
	}
}

func odd(header, claims string, lifetime time.Duration) fixtures.PresetSample {
	return fixtures.PresetSample{
		Header: cmp.Or(header, `{"alg":"HS256"}`), Access: claims, Lifetime: cmp.Or(lifetime, time.Hour), SecretBytes: 64,
	}
}

func TestEntryAcceptsOddTokens(t *testing.T) {
	const times, year = `"iat":$iat,"exp":$exp`, 365 * 24 * time.Hour
	for name, c := range map[string]struct {
		header, claims string
		lifetime       time.Duration
		want           string
	}{
		"nested user":     {claims: `{"data":{"user":{"id":"$user"}},` + times + `}`, want: "subject-claim: data.user.id"},
		"object in sub":   {claims: `{"sub":{"id":$user},` + times + `}`, want: "subject-claim: sub.id"},
		"null sub":        {claims: `{"sub":null,"email":"$user@a.test",` + times + `}`, want: "subject-claim: email"},
		"a word in sub":   {claims: `{"sub":"access","user_id":$user,` + times + `}`, want: "  subject-claim: user_id"},
		"a second ID":     {claims: `{"sub":"$user","uid":5,` + times + `}`, want: "# subject-claim: uid"},
		"times in quotes": {claims: `{"sub":"$user","iat":"$iat","exp":"$exp"}`, want: "lenient-claims: true"},
		"fractions":       {claims: `{"sub":"$user","iat":$iat.25,"exp":$exp.25}`},
		"only nbf":        {claims: `{"nameid":"$user","nbf":$iat,"exp":$exp}`, want: "issued-at-claim: nbf"},
		"only orig_iat":   {claims: `{"id":"$user","orig_iat":$iat}`, want: "allow-no-exp: true"},
		"a year":          {claims: `{"sub":"$user",` + times + `}`, lifetime: year, want: "max-lifetime: 8760h"},
		"a year, no iat":  {claims: `{"sub":"$user","exp":$exp}`, lifetime: year, want: "access-lifetime: 8760h"},
		"a tenant":        {claims: `{"sub":"$user","tenant":"t",` + times + `}`, want: "# subject-prefix-claim: tenant"},
		"the user in aud": {claims: `{"uid":"$user","aud":["$user","api"],` + times + `}`, want: "audience: [api]"},
		"empty aud":       {claims: `{"sub":"$user","aud":[],` + times + `}`},
		"YAML in iss":     {claims: `{"iss":"a: [b] #c\n- \"é","aud":"null","sub":"$user",` + times + `}`},
		"a route in iss": {
			claims: `{"iss":"http://a.test:8000/users/$user/login","sub":"$user",` + times + `}`,
			want:   `issuer-aliases: ["http://a.test:8000/*"]`,
		},
		"a sliding token": {
			claims: `{"token_type":"sliding","user_id":"$user",` + times + `}`, want: "subject-claim: user_id",
		},
		"a session of Strapi": {
			claims: `{"userId":"$user","sessionId":"$session","type":"access",` + times + `}`,
			want:   "session-claim: sessionId",
		},
		"Azure AD B2C": {
			claims: `{"iss":"b2c","sub":"$user","nonce":"n",` + times + `}`, want: "\n  allow-id-tokens: true",
		},
		"Dex":             {claims: `{"sub":$user,"at_hash":"h",` + times + `}`, want: "\n  allow-id-tokens: true"},
		"concerts":        {claims: `{"sub":"$user","events":["c"],` + times + `}`, want: "\n  allow-id-tokens: true"},
		"Gitea":           {claims: `{"sub":"$user","tt":0,` + times + `}`, want: `  refuse-claims: ["tt:1"]`},
		"no known marks":  {claims: `{"sub":"$user",` + times + `}`, want: "# refuse-claims: [CLAIM]"},
		"the user in Sid": {claims: `{"Sid":"$user",` + times + `}`, want: "  subject-claim: Sid"},
		"a typ of its own": {
			header: `{"alg":"HS512","typ":"JWS"}`, claims: `{"sub":"$user",` + times + `}`, want: "types: [JWS]",
		},
		"the XML name of HS256": {
			header: `{"alg":"http://www.w3.org/2001/04/xmldsig-more#hmac-sha256"}`,
			claims: `{"sub":"$user",` + times + `}`, want: "algorithms: [HS256]",
		},
	} {
		t.Run(name, func(t *testing.T) {
			sample := odd(c.header, c.claims, c.lifetime)
			raw := mint(t, sample, "")
			entry, err := suggestEntry(t.Context(), raw, now)
			if err != nil || !strings.Contains(entry, c.want) {
				t.Fatalf("want %q; got %v\n%s", c.want, err, entry)
			}
			wantPrivate(t, entry, raw)
			if subject := follow(t, entry, sample, raw).Token.Subject; !strings.Contains(subject, user) {
				t.Errorf("the subject is %q\n%s", subject, entry)
			}
		})
	}
}

func TestHintsAboutSub(t *testing.T) {
	for claims, want := range map[string]bool{
		`"sub":"Auth"`: true, `"sub":"author"`: false, `"sub":"$user","user_id":$user,"email":"a@b.test"`: false,
	} {
		raw := mint(t, odd("", `{`+claims+`,"iat":$iat,"exp":$exp}`, 0), "")
		entry, err := suggestEntry(t.Context(), raw, now)
		if err != nil || strings.Contains(entry, "subject-claim") != want {
			t.Errorf("%s: want a hint: %v; got %v\n%s", claims, want, err, entry)
		}
	}
}

func TestPastedAndExpiredSamples(t *testing.T) {
	raw := mint(t, fixtures.PresetSamples["simplejwt"], "")
	want, err := suggestEntry(t.Context(), raw, now)
	if err != nil {
		t.Fatal(err)
	}
	for _, pasted := range []string{
		raw, "Bearer " + raw, "Authorization: JWT " + raw, `"` + raw + `"`, "\uFEFF" + raw, raw[:76] + "\r\n" + raw[76:],
	} {
		if got, err := suggestEntry(t.Context(), pasted, now.AddDate(1, 0, 0)); got != want {
			t.Errorf("%.20s: %v\n%s", pasted, err, got)
		}
	}
}

func TestIssuerThatIsTheUserIsNotPrinted(t *testing.T) {
	raw := mint(t, odd("", `{"iss":"$user@a.test","sub":"$user@a.test","iat":$iat,"exp":$exp}`, 0), "")
	entry, err := suggestEntry(t.Context(), raw, now)
	if err != nil || !strings.Contains(entry, "- issuer: ISS") {
		t.Errorf("%v\n%s", err, entry)
	}
	wantPrivate(t, entry, raw)
}

func TestSamplesThatNoEntryAccepts(t *testing.T) {
	with := func(header, claims string) string { return mint(t, odd(header, claims, 0), "") }
	part := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"HS256"}`))
	for _, c := range []struct{ raw, want string }{
		{"an-opaque-token", "not a JWT"},
		{part + ".bnVsbA.c2ln", "not a JWT"},
		{part + "..aXY.Y2lwaGVy.dGFn", "encrypted"},
		{with(`{"alg":"none"}`, `{"sub":"$user","iat":$iat}`), "alg"},
		{with("", `{"sub":"$user"}`), "neither exp nor iat"},
		{with("", `{"sub":"$user","iat":$iat,"exp":$exp000}`), "in seconds"},
		{with("", `{"sub":"$user","iat":$iat000}`), "iat"},
		{with("", `{"sub":["$user","$user"],"iat":$iat}`), "sub"},
		{with("", `{"user_id":$user,"token_type":"refresh","iat":$iat,"exp":$exp}`), "give an access token"},
		{with("", `{"sub":"$user","token_use":"id","iat":$iat,"exp":$exp}`), "give an access token"},
		{with("", `{"sub":"$user","tt":1,"iat":$iat,"exp":$exp}`), "give an access token"},
		{with("", `{"iss":"a","sub":"$user","events":{"urn:a":{}},"iat":$iat,"exp":$exp}`), "give an access token"},
		{with(`{"alg":"HS256","typ":"Refresh"}`, `{"sub":"$user","iat":$iat,"exp":$exp}`), "give an access token"},
		{with(`{"alg":"HS256","typ":"rt+jwt"}`, `{"sub":"$user","iat":$iat,"exp":$exp}`), "give an access token"},
		{with(`{"alg":"HS256","typ":"id_token+jwt"}`, `{"sub":"$user","iat":$iat,"exp":$exp}`), "give an access token"},
	} {
		entry, err := suggestEntry(t.Context(), c.raw, now)
		if err = cmp.Or(err, errors.New("")); entry != "" || !strings.Contains(err.Error(), c.want) {
			t.Errorf("want an error with %q; got %q\n%s", c.want, err, entry)
		}
		wantPrivate(t, err.Error(), c.raw)
	}
}

// A recognized library's entry must refuse what its preset refuses.
func TestEntryRefusesALibrarysOtherTokens(t *testing.T) {
	for _, row := range preset.All() {
		entry, err := suggestEntry(t.Context(), mint(t, fixtures.PresetSamples[row.Name], row.Issuer), now)
		if err != nil {
			t.Fatal(err)
		}
		for _, claim := range slices.Concat(row.Fields.RequireClaims, row.Fields.RefuseClaims) {
			if len(row.Marks) > 0 && !regexp.MustCompile(`\n  re\w+-claims: .*`+claim).MatchString(entry) {
				t.Errorf("%s: the entry lacks %s\n%s", row.Name, claim, entry)
			}
		}
		if row.Name == "cognito" && !strings.Contains(entry, "issuer-aliases: [\"https://issuer-cognito-idp.") {
			t.Errorf("the entry lacks the pool's other URL\n%s", entry)
		}
	}
}
