package token

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
)

var relativeTime = regexp.MustCompile(`T([+-]\d+)`)

// mint signs claims in which T+60 stands for the time 60 seconds after epoch, and ISS for the test issuer.
func mint(claims string) string { return mintWith(hsHeader, claims) }

func mintWith(header, claims string) string {
	claims = relativeTime.ReplaceAllStringFunc(claims, func(s string) string {
		return fmt.Sprint(epoch.Unix() + int64(must(strconv.Atoi(s[1:]))))
	})
	return signHS(header, "{"+strings.ReplaceAll(claims, "ISS", testIssuer)+"}")
}

// app is a verifier for an application's own tokens, with a clock that the test moves.
type app struct {
	*Verifier
	node *node
	now  time.Time
}

func appIssuer(change func(*TrustedIssuer)) TrustedIssuer {
	issuer := hsIssuer()
	if issuer.Audience = nil; change != nil {
		change(&issuer)
	}
	return issuer
}

func newApp(t *testing.T, change func(*TrustedIssuer)) *app {
	a := &app{now: epoch}
	clock := func() time.Time { return a.now }
	a.node = newNode(clock)
	a.Verifier = newVerifier(t, a.node, func(c *VerifierConfig) { c.Now = clock }, appIssuer(change))
	return a
}

func (a *app) revoke(t *testing.T, r rescind.Revocation) {
	t.Helper()
	r, _ = a.Complete(r)
	if _, err := a.node.Revoke(context.Background(), r, rescind.AckLocal); err != nil {
		t.Fatal(err)
	}
}

func (a *app) want(t *testing.T, raw string, want error) *Verified {
	t.Helper()
	verified, err := a.Verify(raw)
	wantError(t, err, want)
	return verified
}

func noIss(i *TrustedIssuer)   { i.AllowNoIss = true }
func lenient(i *TrustedIssuer) { i.LenientClaims = true }

func TestSettingsAcceptWhatTheRefusalNames(t *testing.T) {
	const standard = `"iss":"ISS","exp":T+60,`
	for _, c := range []struct {
		token, claim, found, setting string
		cure                         func(*TrustedIssuer)
		subject                      string
	}{
		{mint(`"sub":"a","exp":T+60`), "iss", "missing", "allow-no-iss", noIss, "a"},
		{mint(`"sub":"a","exp":T+60,"nonce":"n"`), "iss", "missing", "allow-no-iss", noIss, "a"},
		{mint(`"iss":"old","exp":T+60`), "iss", `"old"`, "issuer-aliases",
			func(i *TrustedIssuer) { i.IssuerAliases = []string{"old"} }, ""},
		{mint(`"iss":"https://app.test/api/login","exp":T+60`), "iss", "/api/login", "issuer-aliases",
			func(i *TrustedIssuer) { i.IssuerAliases = []string{"https://app.test/*"} }, ""},
		{mint(standard + `"sub":7`), "sub", "7", "lenient-claims", lenient, "7"},
		{mint(standard + `"sub":18446744073709551615`), "sub", "1844", "lenient-claims", lenient, "18446744073709551615"},
		{mint(standard + `"sub":null`), "sub", "null", "lenient-claims", lenient, ""},
		{mint(standard + `"sid":""`), "sid", `""`, "lenient-claims", lenient, ""},
		{mint(standard + `"jti":12`), "jti", "12", "lenient-claims", lenient, ""},
		{mint(standard + `"aud":null`), "aud", "null", "lenient-claims", lenient, ""},
		{mint(standard + `"aud":["a",2]`), "aud", "2", "lenient-claims",
			func(i *TrustedIssuer) { i.LenientClaims, i.Audience = true, []string{"a"} }, ""},
		{mint(standard + `"nbf":null`), "nbf", "null", "lenient-claims", lenient, ""},
		{mint(standard + `"iat":"T-1"`), "iat", `"1`, "lenient-claims", lenient, ""},
		{mint(standard + `"iat":T-1e0`), "iat", "e0", "lenient-claims", lenient, ""},
		{mintWith(`{"alg":"http://www.w3.org/2001/04/xmldsig-more#hmac-sha256"}`, standard+`"sub":"a"`),
			"alg", "xmldsig", "lenient-claims", lenient, "a"},
		{mint(standard + `"sub":{"id":7}`), "sub", `{"id":7}`, "subject-claim",
			func(i *TrustedIssuer) { i.SubjectClaim = "sub.id" }, "7"},
		{mint(`"iss":"ISS","iat":T-1`), "exp", "missing", "allow-no-exp",
			func(i *TrustedIssuer) { i.AllowNoExp = true }, ""},
		{mintWith(`{"alg":"HS256","typ":"app+jwt"}`, standard+`"sub":"a"`), "header typ", "app+jwt", "types",
			func(i *TrustedIssuer) { i.Types = []string{"app+jwt"} }, "a"},
	} {
		t.Run(c.claim+" "+c.found, func(t *testing.T) {
			d := newApp(t, nil).Report().Explain(c.token).Diagnosis
			if d.Claim != c.claim || !strings.Contains(d.Found, c.found) || !strings.Contains(d.Advice, c.setting) {
				t.Errorf("by default: %+v; want %s, %s and %s", d, c.claim, c.found, c.setting)
			}
			got := newApp(t, c.cure).want(t, c.token, nil).Token
			if got.Issuer != testIssuer || got.Subject != c.subject {
				t.Errorf("with the setting: %+v", got)
			}
		})
	}
}

func everySetting(i *TrustedIssuer) {
	i.AllowNoIss, i.LenientClaims, i.AllowShortSecret = true, true, true
	i.IssuerAliases = []string{"old", "https://app.test/*"}
	i.SubjectPrefixClaim, i.IssuedAtClaim = "prv", "orig_iat"
	i.AccessLifetime, i.RefreshWindow = time.Hour, 24*time.Hour
}

func TestNoSettingAccepts(t *testing.T) {
	a := newApp(t, func(i *TrustedIssuer) { everySetting(i); i.Audience = []string{"api"} })
	const good = `"aud":"api","exp":T+60,`
	for _, c := range []struct {
		token        string
		want         error
		claim, found string
	}{
		{mint(good + `"sub":7.5`), ErrClaims, "sub", "7.5"},
		{mint(good + `"sub":7e0`), ErrClaims, "sub", "7e0"},
		{mint(good + `"sub":true`), ErrClaims, "sub", "true"},
		{mint(good + `"sub":["7"]`), ErrClaims, "sub", `["7"]`},
		{mint(good + `"sub":"a\u0000"`), ErrClaims, "sub", `u0000`},
		{mint(good + `"sub":"a","sub":"b"`), ErrClaims, "sub", "twice"},
		{mint(good + `"sub":"a","Sub":"a"`), ErrClaims, "Sub", "letter case"},
		{mint(good + `"sub":"a","prv":{}`), ErrClaims, "prv", "{}"},
		{mint(good + `"iat":T-1000000`), nil, "", ""},
		{mint(good + `"iat":1700000000000`), ErrClaims, "iat", "1700000000000"},
		{mint(good + `"iat":-1`), ErrClaims, "iat", "-1"},
		{mint(good + `"orig_iat":"today"`), ErrClaims, "orig_iat", "today"},
		{mint(good + `"orig_iat":T+50`), ErrIssuedInFuture, "orig_iat", "Z)"},
		{mint(good + `"nbf":T+50`), ErrNotYetValid, "nbf", "Z)"},
		{mint(good + `"iss":"https://app.test.evil/"`), ErrUnknownIssuer, "iss", "evil"},
		{mint(good + `"iss":"https://app.test"`), ErrUnknownIssuer, "iss", "app.test"},
		{mint(good + `"iss":"OLD"`), ErrUnknownIssuer, "iss", "OLD"},
		{mint(`"aud":null,"exp":T+60`), ErrAudience, "aud", "null"},
		{mint(`"aud":"api","exp":null`), ErrClaims, "exp", "null"},
		{mint(`"aud":"api","exp":"0"`), ErrClaims, "exp", `"0"`},
		{mint(`"aud":"api","exp":"T-60"`), ErrExpired, "exp", "Z)"},
		{mint(`"aud":"api","exp":T+7200`), ErrLifetime, "exp", "Z)"},
		{mint(`"aud":"api","iat":T+0,"exp":T+2592000`), ErrLifetime, "exp", "Z)"},
		{mintWith(`{"alg":"none"}`, good+`"sub":"a"`), ErrAlgorithm, "alg", "none"},
		{mintWith(`{"alg":"HS256","kid":7}`, good+`"sub":"a"`), ErrMalformed, "kid", "7"},
		{mintWith(`{"alg":"HS512"}`, good+`"sub":"a"`), ErrAlgorithm, "alg", "HS512"},
	} {
		a.want(t, c.token, c.want)
		d := a.Report().Explain(c.token).Diagnosis
		if d.Claim != c.claim || !strings.Contains(d.Found, c.found) || (d.Advice == "") != (c.want == nil) {
			t.Errorf("%+v; want %s and %s", d, c.claim, c.found)
		}
	}
}

func TestMessagesNeedAnExactIssuer(t *testing.T) {
	a := newApp(t, everySetting)
	for iss, want := range map[string]error{
		`"iss":"ISS",`: nil, `"iss":"old",`: nil, `"iss":"https://app.test/x",`: ErrUnknownIssuer, ``: ErrUnknownIssuer,
	} {
		for _, typ := range []string{TypeLogout, TypeEvent, TypeGlobalRevocation} {
			raw := mintWith(`{"alg":"HS256","typ":"`+typ+`"}`, iss+`"sub":"a","iat":T+0,"exp":T+60`)
			_, err := a.VerifyToRevoke(raw, Inspection{Types: []string{typ}})
			wantError(t, err, want)
		}
	}
}

func TestIssuerSettingsThatAreRefused(t *testing.T) {
	aliases := func(aliases ...string) func(*TrustedIssuer) {
		return func(i *TrustedIssuer) { i.IssuerAliases = aliases }
	}
	other := appIssuer(func(i *TrustedIssuer) {
		i.Issuer, i.AllowNoIss, i.IssuerAliases = "https://other.test/a", true, []string{"b", "https://third.test/c/*"}
	})
	for _, c := range []struct {
		change func(*TrustedIssuer)
		want   string
	}{
		{noIss, "at most one"},
		{aliases("b"), "overlaps"},
		{aliases("https://other.test/a"), "overlaps"},
		{aliases("https://other.test/*"), "overlaps"},
		{aliases("https://third.test/*"), "overlaps"},
		{aliases("https://third.test/c/d/*"), "overlaps"},
		{aliases("https://third.test/c/d"), "overlaps"},
		{aliases("https://*"), "URL with a host"},
		{aliases("/*"), "URL with a host"},
		{aliases("https://app.test*"), "asterisk"},
		{aliases("https://*.test/*"), "asterisk"},
		{aliases(""), "must not be empty"},
		{func(i *TrustedIssuer) {
			*i = TrustedIssuer{Issuer: testIssuer, Algorithms: []string{"ES256"}, IssuerAliases: []string{"https://a.test/*"}}
		}, "remote key set"},
		{func(i *TrustedIssuer) { i.RefreshWindow = DefaultMaxLifetime }, "refresh-window"},
		{func(i *TrustedIssuer) { i.RefreshWindow, i.AccessLifetime = time.Hour, DefaultMaxLifetime }, "access-lifetime"},
		{func(i *TrustedIssuer) { i.IssuedAtOffset = 2 * time.Hour }, "issued-at-offset"},
		{func(i *TrustedIssuer) { i.RequireClaims = []string{""} }, "require-claims"},
		{func(i *TrustedIssuer) { i.HS256SecretEncoding = "hex" }, "hexadecimal"},
		{func(i *TrustedIssuer) { i.HS256SecretEncoding = "rot13" }, "raw, base64 or hex"},
	} {
		changed := appIssuer(c.change)
		for _, issuers := range [][]TrustedIssuer{{changed, other}, {other, changed}} {
			if err := newApp(t, nil).SetIssuers(issuers); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%+v: %v; want %s", changed.IssuerAliases, err, c.want)
			}
		}
	}
}

func TestErrorTextWithAdvice(t *testing.T) {
	for claim, want := range map[string]string{"": "(do this)", "exp": "(exp: do this)"} {
		got := refuseClaim(ErrClaims, "claims", claim, "reason", "do this").Error()
		if got != "token refused: claims: reason "+want {
			t.Errorf("with the claim %q: %s", claim, got)
		}
	}
}

func TestSecretsAsApplicationsStoreThem(t *testing.T) {
	raw := mint(`"iss":"ISS","exp":T+60`)
	std := base64.StdEncoding.EncodeToString([]byte(testSecret))
	for stored, encoding := range map[string]string{
		std: "base64", std[:20] + "\r\n" + std[20:] + "\n": "base64", b64([]byte(testSecret)): "base64",
		strings.ToUpper(hex.EncodeToString([]byte(testSecret))): "hex",
	} {
		a := newApp(t, func(i *TrustedIssuer) { i.HS256Secret = []byte(stored) })
		if d := a.Report().Explain(raw).Diagnosis; !strings.Contains(d.Advice, "hs256-secret-encoding") {
			t.Errorf("without the setting: %+v", d)
		}
		newApp(t, func(i *TrustedIssuer) { i.HS256Secret, i.HS256SecretEncoding = []byte(stored), encoding }).
			want(t, raw, nil)
	}

	const fastAPI = "09d25e094faa6ca2556c818166b7a9563b93f7099f6f0f4caa6cf63b88e8d3e7"
	for _, c := range []struct {
		secret, encoding string
		short            bool
		want             string
	}{
		{"Zq8mW3vXc1LpT7yBn0RkdA==", "", false, "allow-short-secret"},
		{"Zq8mW3vXc1LpT7yBn0RkdA==", "", true, ""},
		{"Zq8mW3vXc1LpT7yBn0RkdA==", "base64", true, ""},
		{"3f9a09f3a93c0f7c", "", true, ""},
		{"Zq8mW3vXc1LpT7y", "", true, "at least 16"},
		{"your-256-bit-secret", "", true, "easy to guess"},
		{"1234567890123456", "", true, "easy to guess"},
		{"abcdefghijklmnop", "", true, "easy to guess"},
		{"hunter2!hunter2!", "", true, "easy to guess"},
		{"aaaaaaaaaaaaaaaaaaaaaaaa", "", true, "easy to guess"},
		{fastAPI, "", false, "well-known"},
		{fastAPI + "\n", "", true, "well-known"},
		{`"` + fastAPI + `"`, "", false, "well-known"},
		{"\uFEFF" + fastAPI + "\r\n", "", false, "well-known"},
		{fastAPI, "hex", true, "well-known"},
		{fastAPI, "base64", false, "well-known"},
	} {
		err := newApp(t, nil).SetIssuers([]TrustedIssuer{appIssuer(func(i *TrustedIssuer) {
			i.HS256Secret, i.HS256SecretEncoding, i.AllowShortSecret = []byte(c.secret), c.encoding, c.short
		})})
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestLogoutEverywhereThenLogIn(t *testing.T) {
	for name, c := range map[string]struct {
		change        func(*TrustedIssuer)
		before, after string // claims of tokens that are minted before and after the logout
		advice        string // for the later token, without the setting
	}{
		"orig_iat": {func(i *TrustedIssuer) { i.IssuedAtClaim = "orig_iat" },
			`"orig_iat":T-5,"exp":T+600`, `"orig_iat":T+2,"exp":T+600`, "issued-at-claim"},
		"no iat": {func(i *TrustedIssuer) { i.AccessLifetime = 10 * time.Minute },
			`"exp":T+595`, `"exp":T+602`, "access-lifetime"},
		"iat beside access-lifetime": {func(i *TrustedIssuer) { i.AccessLifetime = time.Minute },
			`"iat":T-5,"exp":T+600`, `"iat":T+2,"exp":T+600`, ""},
		"backdated": {func(i *TrustedIssuer) { i.IssuedAtOffset = 5 * time.Minute },
			`"iat":T-305,"nbf":T-305,"exp":T+600`, `"iat":T-298,"nbf":T-298,"exp":T+600`, "issued-at-offset"},
	} {
		t.Run(name, func(t *testing.T) {
			before, after := mint(`"iss":"ISS","sub":"a",`+c.before), mint(`"iss":"ISS","sub":"a",`+c.after)
			a := newApp(t, nil)
			a.revoke(t, must(a.VerifyToEndSubject(before)).Subject())
			a.now = epoch.Add(2 * time.Second)
			if d := a.Report().Explain(after).Diagnosis; !strings.Contains(d.Advice, c.advice) {
				t.Errorf("without the setting: %+v", d)
			}
			if err := a.SetIssuers([]TrustedIssuer{appIssuer(c.change)}); err != nil {
				t.Fatal(err)
			}
			a.want(t, before, ErrRevoked)
			a.want(t, after, nil)
		})
	}
}

func TestMisdatedTokensAreReportedAndCanBeRevoked(t *testing.T) {
	for setting, claims := range map[string]string{
		"access-lifetime": `"exp":T+3600`, "issued-at-offset": `"iat":T+0,"exp":T+3600`,
	} {
		a := newApp(t, func(i *TrustedIssuer) { i.AccessLifetime, i.IssuedAtOffset = 10*time.Minute, 5*time.Minute })
		raw := mint(`"iss":"ISS",` + claims)
		if e := a.Report().Explain(raw); e.Err == nil || !strings.Contains(e.Diagnosis.Advice, setting) {
			t.Errorf("%v, %+v", e.Err, e.Diagnosis)
		}
		a.revoke(t, must(a.VerifyToEndSession(raw)).Session())
		if status, _ := a.Report().Issuer(testIssuer); status.Misdated != setting || status.Ahead != 0 {
			t.Errorf("%+v", status)
		}
		a.now = epoch.Add(55 * time.Minute)
		a.want(t, raw, ErrRevoked)
	}
}

func TestSubjectPrefix(t *testing.T) {
	a := newApp(t, everySetting)
	of := func(claims string) string { return mint(claims + `,"iat":T-1,"exp":T+60`) }
	user, admin := of(`"prv":"user","sub":7`), of(`"prv":"admin","sub":7`)
	a.revoke(t, a.want(t, user, nil).Subject())
	a.want(t, user, ErrRevoked)
	a.want(t, admin, nil)
	bare, whole := a.Report().SubjectWarnings(testIssuer, "7"), a.Report().SubjectWarnings(testIssuer, "user:7")
	if len(bare) != 1 ||
		len(whole) != 0 || !strings.Contains(bare[0], "lookup") {
		t.Errorf("warnings without the prefix: %q; with it: %q", bare, whole)
	}
	for claims, want := range map[string]string{
		`"prv":"a:b","sub":"c"`: "a%3Ab:c", `"prv":"a","sub":"b:c"`: "a:b:c", `"prv":"a%3Ab","sub":"c"`: "a%253Ab:c",
		`"prv":1,"sub":"c"`: "1:c", `"sub":"c"`: "c", `"prv":"a"`: "",
	} {
		if got := a.want(t, of(claims), nil).Token.Subject; got != want {
			t.Errorf("%s: the subject is %q; want %q", claims, got, want)
		}
	}
}

func TestTurningSettingsOnRevivesNoToken(t *testing.T) {
	const own = "https://app.test/login"
	raw := mint(`"iss":"` + own + `","jti":"j","sid":"s","sub":"a","id":"b","prv":"p","iat":T-9,"orig_iat":T+9,"exp":T+60`)
	for _, iss := range []string{own, testIssuer} {
		for _, key := range []rescind.Key{
			{Scope: rescind.ScopeJTI, ID: "j"}, {Scope: rescind.ScopeSID, ID: "s"}, {Scope: rescind.ScopeIss},
			{Scope: rescind.ScopeSub, ID: "a"}, {Scope: rescind.ScopeSub, ID: "b"},
			{Scope: rescind.ScopeSub, ID: "p:a"}, {Scope: rescind.ScopeSub, ID: "p:b"},
		} {
			a := newApp(t, func(i *TrustedIssuer) { everySetting(i); i.SubjectClaim = "id" })
			a.want(t, raw, nil)
			key.Issuer = iss
			must(a.node.Revoke(t.Context(), rescind.Revocation{Key: key}, rescind.AckLocal))
			a.want(t, raw, ErrRevoked)
			if d := a.Report().Explain(raw).Diagnosis; !strings.HasPrefix(d.Claim, key.Scope.String()) {
				t.Errorf("%+v: %+v", key, d)
			}
		}
	}
}

func TestResolve(t *testing.T) {
	a := newApp(t, everySetting)
	for _, iss := range []string{testIssuer, "old", "https://app.test/refresh"} {
		got := a.Planner().Resolve(rescind.Revocation{Scope: rescind.ScopeIss, Issuer: iss, ID: iss})
		if got.Issuer != testIssuer || got.ID != testIssuer || !got.ExpiresAt.IsZero() {
			t.Errorf("%s: %+v", iss, got)
		}
	}
	const day, most = 24 * time.Hour, DefaultMaxLifetime
	client := rescind.Key{Scope: rescind.ScopeClientID, Issuer: "old"}
	for exp, want := range map[time.Duration]time.Duration{
		-time.Hour: day - time.Hour, time.Hour: day + time.Hour, most - time.Hour: most, 2 * most: 2 * most,
	} {
		got := a.Planner().Resolve(rescind.Revocation{Key: client, ExpiresAt: epoch.Add(exp)})
		if got.ExpiresAt.Sub(epoch) != want {
			t.Errorf("exp in %v: the revocation lasts %v; want %v", exp, got.ExpiresAt.Sub(epoch), want)
		}
	}
	for _, iss := range []string{"", "other"} {
		if r := (rescind.Revocation{Issuer: iss, ExpiresAt: epoch}); a.Planner().Resolve(r) != r {
			t.Errorf("%q was resolved", iss)
		}
	}
}

func TestRequireClaims(t *testing.T) {
	a := newApp(t, func(i *TrustedIssuer) { i.RequireClaims = []string{"user.id", "https://app.test/role:a:b"} })
	for claims, want := range map[string]error{
		`"user":{"id":0},"https://app.test/role":"a:b"`:       nil,
		`"user":{"id":0},"https://app.test/role":["c","a:b"]`: nil,
		`"user":{"id":0},"https://app.test/role":"a"`:         ErrType,
		`"user":{"id":null},"https://app.test/role":"a:b"`:    ErrType,
		`"email":"a@app.test"`:                                ErrType,
	} {
		raw := mint(`"iss":"ISS","exp":T+60,` + claims)
		a.want(t, raw, want)
		_, err := a.VerifyToEndSession(raw)
		wantError(t, err, want)
		if d := a.Report().Explain(raw).Diagnosis; want != nil && !strings.Contains(d.Advice, "require-claims") {
			t.Errorf("%s: %+v", claims, d)
		}
	}
}

func TestParseWithClaimsDecodesAsGolangJWTDoes(t *testing.T) {
	type own struct {
		UserID int
		TTL    time.Duration `json:"ttl"`
		Big    int64         `json:"big,string"`
		jwt.RegisteredClaims
	}
	raw := mint(`"userid":7,"ttl":5,"big":"9","exp":T+60,"aud":null`)
	var theirs, ours own
	must(jwt.ParseWithClaims(raw, &theirs, func(*jwt.Token) (any, error) { return []byte(testSecret), nil },
		jwt.WithTimeFunc(atEpoch)))
	must(newApp(t, everySetting).ParseWithClaims(raw, &ours))
	if fmt.Sprint(ours) != fmt.Sprint(theirs) || ours.UserID != 7 {
		t.Errorf("decoded %+v; golang-jwt has %+v", ours, theirs)
	}
	if _, err := newApp(t, nil).ParseWithClaims(raw, &ours); !errors.Is(err, jwt.ErrTokenInvalidClaims) {
		t.Errorf("without the settings: %v", err)
	}
}
