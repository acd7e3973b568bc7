package token

import (
	"strings"
	"testing"
	"testing/synctest"
)

func allowIDTokens(i *TrustedIssuer) { i.AllowIDTokens = true }

// mintUser signs a token of the user 7 that has these claims too.
func mintUser(claims string) string {
	return mint(`"iss":"ISS","sub":"7","iat":T+0,"exp":T+60,` + claims)
}

func TestAllowIDTokens(t *testing.T) {
	byDefault, allowing := newApp(t, nil), newApp(t, allowIDTokens)
	for name, c := range map[string]struct{ claims, mark string }{
		"Azure AD B2C":           {`"nonce":"defaultNonce","scp":"read","tfp":"B2C_1_signin"`, "nonce"},
		"Dex":                    {`"at_hash":"h","email_verified":true`, "at_hash"},
		"a hybrid flow":          {`"c_hash":"h"`, "c_hash"},
		"Cognito's ID token":     {`"token_use":"id"`, "token_use"},
		"Keycloak's ID token":    {`"typ":"ID","nonce":"n"`, "typ"},
		"a list of concerts":     {`"events":["concert-12"]`, "events"},
		"links to concerts":      {`"events":["https://app.test/concerts/12"]`, "events"},
		"seats by concert":       {`"events":{"concert-12":{"seat":4},"concert:13":"standing"}`, "events"},
		"no concerts":            {`"events":{}`, "events"},
		"the number of concerts": {`"events":2`, "events"},
	} {
		t.Run(name, func(t *testing.T) {
			raw := mintUser(`"jti":"` + name + `",` + c.claims)
			byDefault.want(t, raw, ErrType)
			if d := byDefault.Report().Explain(raw).Diagnosis; d.Claim != c.mark ||
				!strings.Contains(d.Advice, "allow-id-tokens") {
				t.Errorf("the refusal does not name %s and the setting: %+v", c.mark, d)
			}
			allowing.revoke(t, allowing.want(t, raw, nil).This())
			allowing.want(t, raw, ErrRevoked)
		})
	}

	withoutIss := mint(`"exp":T+60,"events":["concert-12"]`)
	if d := newApp(t, noIss).Report().Explain(withoutIss).Diagnosis; !strings.Contains(d.Advice, "allow-id-tokens") {
		t.Errorf("without iss: %+v", d)
	}
	forAPI := newApp(t, func(i *TrustedIssuer) { i.AllowIDTokens, i.Audience = true, []string{"api"} })
	forAPI.want(t, mintUser(`"nonce":"n","aud":"api"`), nil)
	forAPI.want(t, mintUser(`"nonce":"n","aud":"web"`), ErrAudience)
}

// The order of the claims must not matter, so each mark is tried before and after each harmless claim.
func TestAllowIDTokensAdmitsNoOtherKind(t *testing.T) {
	const logout = `"http://schemas.openid.net/event/backchannel-logout"`
	byDefault, allowing := newApp(t, nil), newApp(t, allowIDTokens)
	for _, mark := range []string{
		`"events":{` + logout + `:{}}`, `"events":{"concert-12":1,` + logout + `:true}`, `"events":[` + logout + `]`,
		`"events":{"urn:example:event:locked":{}}`, `"events":{"https://idp.test/events/locked":{"reason":"x"}}`,
		`"typ":"Logout"`, `"typ":"Offline"`, `"token_type":"refresh"`, `"refresh":true`, `"scope":"refresh"`,
	} {
		for _, harmless := range []string{`"nonce":"n"`, `"at_hash":"h"`, `"token_use":"id"`} {
			for _, claims := range []string{mark + "," + harmless, harmless + "," + mark} {
				allowing.want(t, mintUser(claims), ErrType)
				if d := byDefault.Report().Explain(mintUser(claims)).Diagnosis; strings.Contains(d.Advice, "allow-id-tokens") {
					t.Errorf("%s: the refusal names a setting that does not help: %+v", claims, d)
				}
			}
		}
	}
	for _, typ := range []string{TypeLogout, TypeEvent, TypeRefresh} {
		allowing.want(t, mintWith(`{"alg":"HS256","typ":"`+typ+`"}`, `"iss":"ISS","exp":T+60,"nonce":"n"`), ErrType)
	}
}

func TestLaterClaimsDoNotHideARefreshToken(t *testing.T) {
	a := newApp(t, nil)
	for _, header := range []string{hsHeader, `{"alg":"HS256","typ":"at+jwt"}`} {
		for _, later := range []string{`"at_hash":"h"`, `"events":["concert-12"]`, `"token_use":"id"`} {
			raw := mintWith(header, `"iss":"ISS","exp":T+60,"type":"refresh",`+later)
			a.want(t, raw, ErrType)
			_, err := a.ForRefresh().Verify(raw)
			wantError(t, err, nil)
		}
	}
}

func TestRefuseClaims(t *testing.T) {
	a := newApp(t, func(i *TrustedIssuer) {
		i.RefuseClaims = []string{"tt:1", "reset_for", "ext.use:invite", "https://app.test/kind:a:b", "type:refresh"}
		i.AllowIDTokens, i.RequireClaims, i.RefreshWindow = true, []string{"sub"}, DefaultMaxLifetime/2
	})
	for claims, entry := range map[string]string{
		`"tt":0`:                        "",
		`"tt":10`:                       "",
		`"reset_for":null`:              "",
		`"ext":{"use":"api"}`:           "",
		`"tt":1`:                        "tt:1",
		`"tt":"1","nonce":"n"`:          "tt:1",
		`"t\u0074":[0,1]`:               "tt:1",
		`"reset_for":"7","typ":"JWT"`:   "reset_for",
		`"ext":{"use":"invite"}`:        "ext.use:invite",
		`"https://app.test/kind":"a:b"`: "https://app.test/kind:a:b",
	} {
		for _, header := range []string{hsHeader, `{"alg":"HS256","typ":"at+jwt"}`} {
			raw := mintWith(header, `"iss":"ISS","sub":"7","exp":T+60,`+claims)
			if entry == "" {
				a.want(t, raw, nil)
				continue
			}
			a.want(t, raw, ErrType)
			_, err := a.ForRefresh().Verify(raw)
			wantError(t, err, ErrType)
			_, err = a.VerifyToEndSubject(raw)
			wantError(t, err, ErrType)
			if d := a.Report().Explain(raw).Diagnosis; d.Claim != entry || d.Found == "missing" ||
				!strings.Contains(d.Advice, "refuse-claims") {
				t.Errorf("%s: %+v", claims, d)
			}
		}
	}
	_, err := a.ForRefresh().Verify(mintUser(`"type":"refresh"`))
	wantError(t, err, nil) // the setting concerns access tokens only

	for _, entry := range []string{"", " ", ":1", "tt or ", "tt or :1"} {
		err := a.SetIssuers([]TrustedIssuer{appIssuer(func(i *TrustedIssuer) { i.RefuseClaims = []string{entry} })})
		if err == nil || !strings.Contains(err.Error(), "refuse-claims") {
			t.Errorf("the entry %q: %v", entry, err)
		}
	}
}

func TestReloadReclassifiesCachedTokensAndStreams(t *testing.T) {
	for name, tighten := range map[string]func(*TrustedIssuer){
		"allow-id-tokens": nil,
		"refuse-claims":   func(i *TrustedIssuer) { i.AllowIDTokens, i.RefuseClaims = true, []string{"tt:1"} },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v, _ := streamVerifier(t, appIssuer(allowIDTokens))
				raw := mintUser(`"nonce":"n","tt":1`)
				verified, err := v.Verify(raw)
				if err != nil {
					t.Fatal(err)
				}
				stream, other := openStream(t, verified), openStream(t, must(v.Verify(mintUser(`"tt":0`))))
				wantStream(t, stream, nil)
				wantError(t, v.SetIssuers([]TrustedIssuer{appIssuer(tighten)}), nil)
				_, err = v.Verify(raw)
				wantError(t, err, ErrType)
				wantStream(t, stream, ErrType)
				wantStream(t, other, nil)
			})
		})
	}
}

func TestClaimsInAnotherLetterCase(t *testing.T) {
	a := newApp(t, nil)
	phone := mintUser(`"jti":"phone","Sid":"7","Client_ID":5,"NBF":"never","Aud":{}`)
	laptop := mintUser(`"jti":"laptop","Sid":"7"`)
	verified := a.want(t, phone, nil)
	if got := verified.Token; got.Session != "" || got.ClientID != "" || string(verified.Claim("Sid")) != `"7"` {
		t.Errorf("the application's claims were read as registered ones: %+v", got)
	}
	a.revoke(t, verified.Session())
	a.want(t, phone, ErrRevoked)
	a.want(t, laptop, nil)
	a.want(t, mint(`"iss":"ISS","EXP":T+60`), ErrClaims)
	a.want(t, mint(`"Iss":"ISS","exp":T+60`), ErrUnknownIssuer)

	byAccount := newApp(t, func(i *TrustedIssuer) { i.SubjectClaim = "Sid" })
	if got := byAccount.want(t, mint(`"iss":"ISS","exp":T+60,"Sid":"7"`), nil).Token; got.Subject != "7" {
		t.Errorf("with subject-claim: %+v", got)
	}

	for claims, second := range map[string]string{
		`"Sid":"7","sid":"s"`: "sid", `"sid":"s","Sid":"7"`: "Sid", `"Azp":"a","Sid":"7","SID":"7"`: "SID",
	} {
		a.want(t, mintUser(claims), ErrClaims)
		if d := a.Report().Explain(mintUser(claims)).Diagnosis; d.Claim != second ||
			!strings.Contains(d.Found, "second spelling") {
			t.Errorf("%s: %+v", claims, d)
		}
	}
}

func TestAlternativeClaims(t *testing.T) {
	a := newApp(t, func(i *TrustedIssuer) {
		i.RequireClaims, i.RefuseClaims = []string{"typ:Bearer or app.id"}, []string{"tt:1 or reset_for"}
		i.SubjectClaim = "id or user.id"
	})
	for claims, subject := range map[string]string{
		`"typ":"Bearer"`:                             "7",
		`"app":{"id":1},"id":8,"user":{"id":9}`:      "8",
		`"typ":"Bearer","id":null,"user":{"id":"9"}`: "9",
		`"typ":"Basic"`:                              "",
		`"typ":"Bearer","tt":1`:                      "",
		`"typ":"Bearer","reset_for":7`:               "",
	} {
		if subject == "" {
			a.want(t, mintUser(claims), ErrType)
		} else if got := a.want(t, mintUser(claims), nil).Token.Subject; got != subject {
			t.Errorf("%s: the subject is %q; want %s", claims, got, subject)
		}
	}
}
