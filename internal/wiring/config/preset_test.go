package config

import (
	"reflect"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"rescind/token"
)

func TestPresetFillsInWhatIsNotWritten(t *testing.T) {
	c := mustLoad(t, nil, nil, `
tokens:
  issuers:
    - {issuer: a, preset: simplejwt, hs256-secret-file: s, subject-claim: ~}
    - {issuer: b, allow-no-iss: false, preset: Django, jwks-file: f, algorithms: RS512, subject-claim: "",
       require-claims: []}
    - {issuer: "https://c.test", preset: tymon/jwt-auth, hs256-secret-file: s, refresh-window: 0s,
       require-claims: [token_type:sliding]}
`)
	want := []token.TrustedIssuer{{
		Issuer: "a", HS256SecretFile: "s", Algorithms: []string{"HS256"}, AllowNoIss: true, LenientClaims: true,
		SubjectClaim: "user_id", RequireClaims: []string{"token_type:access"},
	}, {
		Issuer: "b", JWKSFile: "f", Algorithms: []string{"RS512"}, LenientClaims: true,
	}, {
		Issuer: "https://c.test", HS256SecretFile: "s", Algorithms: []string{"HS256"}, LenientClaims: true,
		IssuerAliases: []string{"https://c.test/*"}, SubjectPrefixClaim: "prv",
		RequireClaims: []string{"token_type:sliding"},
	}}
	for k, got := range c.Tokens.Issuers {
		if len(got.RequireClaims) == 0 {
			got.RequireClaims = nil
		}
		want[k].RefuseMissing = []string{"sub", "iat", "refresh iat"}
		if !reflect.DeepEqual(got.TrustedIssuer, want[k]) {
			t.Errorf("entry %d is\n%+v; want\n%+v", k, got.TrustedIssuer, want[k])
		}
		// "config print" leaves out false, so a printed preset would turn allow-no-iss on again.
		if printed, _ := yaml.Marshal(shown(got, issuerFields)); strings.Contains(string(printed), "preset") {
			t.Errorf("entry %d is printed with its preset:\n%s", k, printed)
		}
	}
}

func TestUnknownPreset(t *testing.T) {
	path := write(t, "issuers.yaml", "- issuer: a\n  preset: larvel\n  hs256-secret-file: s\n")
	_, err := Loader{Args: []string{"--tokens.issuers", path}}.Load()
	for _, want := range []string{`tokens.issuers[0].preset is "larvel"`, "issuers.yaml:2", "laravel, lexik, simplejwt"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q in the error: %v", want, err)
		}
	}
}

func TestFieldsThatChooseWhichTokensCount(t *testing.T) {
	const entry = "- {issuer: a, hs256-secret-file: s, allow-id-tokens: true, refuse-claims: [tt:1, reset_for]}\n"
	path := write(t, "issuers.yaml", entry)
	for name, loader := range map[string]Loader{
		"file":     {Args: []string{"--config", write(t, "node.yaml", "tokens:\n  issuers:\n    "+entry)}},
		"flag":     {Args: []string{"--tokens.issuers", path}},
		"variable": {Environ: []string{"RESCIND_TOKENS_ISSUERS=" + path}},
	} {
		c, err := loader.Load()
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got := c.Tokens.Issuers[0]
		if !got.AllowIDTokens || !reflect.DeepEqual(got.RefuseClaims, []string{"tt:1", "reset_for"}) {
			t.Errorf("%s: %+v", name, got.TrustedIssuer)
		}
	}
}

func TestAllowMissingTakesOnlyStandardNames(t *testing.T) {
	path := write(t, "issuers.yaml", "- {issuer: a, hs256-secret-file: s, allow-missing: [user_id]}\n")
	_, err := Loader{Args: []string{"--tokens.issuers", path}}.Load()
	if err == nil || !strings.Contains(err.Error(), "use only sub, iat and sid") {
		t.Errorf("got %v, want an error that lists the claims", err)
	}
}

func TestTheClaimsThatAnEntryNeeds(t *testing.T) {
	for fields, want := range map[string]string{
		"allow-missing: [iat]":                      "sub, sid",
		"allow-missing: [sub, iat, sid]":            "",
		"access-lifetime: 1h":                       "sub, sid, refresh iat",
		"preset: fastapi":                           "sub, refresh iat",
		"preset: simplejwt, allow-missing: []":      "sub, iat, sid, refresh iat",
		"preset: supabase, audience: authenticated": "sub, iat, sid, refresh iat",
	} {
		c := mustLoad(t, nil, nil, "tokens: {issuers: [{issuer: a, hs256-secret-file: s, "+fields+"}]}")
		printed := mustLoad(t, nil, nil, print(t, c))
		for _, entry := range []Issuer{c.Tokens.Issuers[0], printed.Tokens.Issuers[0]} {
			if got := strings.Join(entry.RefuseMissing, ", "); got != want || entry.RefuseMissing == nil {
				t.Errorf("%s needs %q, want %q", fields, got, want)
			}
		}
	}
}
