package token

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"rescind"
)

func TestRefreshTokensAreNotAccessTokens(t *testing.T) {
	a := newApp(t, nil)
	const base = `"iss":"ISS","sub":"a","iat":T-1,"exp":T+60`
	isRefresh := map[string]bool{
		mintWith(`{"alg":"HS256","typ":"refresh"}`, base):                    true,
		mintWith(`{"alg":"HS256","typ":"rt+jwt"}`, base):                     true,
		mintWith(`{"alg":"HS256","typ":"at+jwt"}`, base+`,"type":"refresh"`): true,
	}
	for _, claim := range []string{
		`"token_type":"refresh"`, `"type":"refresh"`, `"typ":"refresh"`, `"typ":"Offline"`, `"token_use":"refresh"`,
		`"tokenType":"REFRESH_TOKEN"`, `"purpose":"refresh-token"`, `"refresh":true`, `"isRefreshToken":true`,
		`"scope":"refresh_token"`, `"type":"refr\u0065sh"`, `"type":"refresh","token_type":"access"`,
	} {
		isRefresh[mint(base+","+claim)] = true
	}
	for _, claim := range []string{
		`"token_type":"access"`, `"token_type":"sliding"`, `"refresh":false`, `"fresh":true`, `"name":"refresh"`,
		`"grant_type":"refresh_token"`, `"scope":"api refresh_token"`, `"type":7`, `"user":{"type":"refresh"}`,
	} {
		isRefresh[mint(base+","+claim)] = false
	}
	route := Middleware(a.Verifier, RequireRefreshToken())(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	for raw, refresh := range isRefresh {
		_, asAccess := a.Verify(raw)
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/refresh", nil)
		r.Header.Set("Authorization", "Bearer "+raw)
		route.ServeHTTP(w, r)
		if (asAccess != nil) != refresh || (w.Code == http.StatusOK) != refresh {
			t.Errorf("%s: as an access token %v; at the refresh route %d",
				a.Report().Explain(raw).Verified.Claims(), asAccess, w.Code)
		}
	}
}

func TestRevokingARefreshTokenEndsItsSession(t *testing.T) {
	const session = `"iss":"ISS","sub":"a","iat":T-1,"exp":T+60,"device":`
	access, refresh := mint(session+`1,"token_type":"access"`), mint(session+`1,"token_type":"refresh"`)
	for _, logOut := range []func(a *app){
		func(a *app) {
			r, _ := must(a.VerifyToRevoke(refresh, Inspection{Types: []string{TypeRefresh}})).Revocation()
			a.revoke(t, r)
		},
		func(a *app) { a.revoke(t, must(a.VerifyToEndSession(refresh)).Session()) },
		func(a *app) { a.revoke(t, must(a.VerifyToEndSession(access)).Session()) },
	} {
		a := newApp(t, func(i *TrustedIssuer) { i.SessionClaim = "device" })
		logOut(a)
		a.want(t, access, ErrRevoked)
		a.want(t, mint(session+`2`), nil)
		_, err := a.ForRefresh().Verify(refresh)
		wantError(t, err, ErrRevoked)
	}
}

func TestAccessLifetimeDatesNoRefreshToken(t *testing.T) {
	a := newApp(t, everySetting)
	verified := must(a.ForRefresh().Verify(mint(`"sub":"a","type":"refresh","exp":T+86400`)))
	if verified.Token.IssuedAt != 0 {
		t.Errorf("issued at %v", verified.Token.IssuedAt)
	}
}

func TestRefreshWindow(t *testing.T) {
	const window = 14 * 24 * time.Hour
	raw := mint(`"iss":"ISS","sub":"a","jti":"j","iat":T-60,"exp":T+60`)
	end, kept := epoch.Add(time.Minute+window), epoch.Add(DefaultMaxLifetime-time.Minute)
	for _, at := range []time.Time{epoch, epoch.Add(time.Hour), end.Add(-time.Second)} {
		for _, everywhere := range []bool{false, true} {
			a := newApp(t, func(i *TrustedIssuer) { i.RefreshWindow = window })
			a.now = at
			if _, err := a.Verify(raw); (err == nil) != at.Equal(epoch) {
				t.Errorf("at %v as an access token: %v", at, err)
			}
			byRoute, byLogout := must(a.ForRefresh().Verify(raw)).This(), must(a.VerifyToEndSession(raw)).Session()
			if !byRoute.ExpiresAt.Equal(kept) || !byLogout.ExpiresAt.Equal(kept) {
				t.Errorf("at %v: revoked until %v and %v; want %v", at, byRoute.ExpiresAt, byLogout.ExpiresAt, kept)
			}
			if everywhere {
				byLogout = must(a.VerifyToEndSubject(raw)).Subject()
			}
			a.revoke(t, byLogout)
			_, err := a.ForRefresh().Verify(raw)
			wantError(t, err, ErrRevoked)

			a.now = end.Add(time.Minute)
			_, err = a.ForRefresh().Verify(raw)
			wantError(t, err, ErrExpired)
		}
	}
}

func TestRaisingTheRefreshWindowRevivesNothing(t *testing.T) {
	const short, long = time.Hour, DefaultMaxLifetime - time.Hour
	withWindow := func(window time.Duration) func(*TrustedIssuer) {
		return func(i *TrustedIssuer) { i.RefreshWindow = window }
	}
	logOut := func(a *app, raw string) { a.revoke(t, must(a.VerifyToEndSession(raw)).Session()) }
	for name, end := range map[string]func(a *app, raw string){
		"a logout": logOut,
		"a logout after the window": func(a *app, raw string) {
			a.now = epoch.Add(2 * short)
			logOut(a, raw)
		},
		"a use": func(a *app, raw string) {
			must(a.Consume(t.Context(), expiryConsumer{a.node}, raw, rescind.Available))
		},
		"an import": func(a *app, _ string) {
			key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: testIssuer, ID: "j"}
			a.revoke(t, a.Planner().Resolve(rescind.Revocation{Key: key, ExpiresAt: epoch.Add(time.Minute)}))
		},
	} {
		for _, iat := range []string{`"iat":T-60,`, `"iat":T-60,"auth_time":T-864000,`, ``} {
			a := newApp(t, withWindow(short))
			rest := iat + `"iss":"ISS","sub":"a","exp":T+60`
			ended, other := mint(`"jti":"j",`+rest), mint(`"jti":"k",`+rest)
			end(a, ended)

			if err := a.SetIssuers([]TrustedIssuer{appIssuer(withWindow(long))}); err != nil {
				t.Fatal(err)
			}
			a.now = epoch.Add(long)
			a.node.Lapse()
			if _, err := a.ForRefresh().Verify(ended); !errors.Is(err, ErrRevoked) {
				t.Errorf("after %s, the token with %s gets %v", name, rest, err)
			}
			if _, err := a.ForRefresh().Verify(other); err != nil {
				t.Errorf("after %s, another token with %s gets %v", name, rest, err)
			}
		}
	}
}

// expiryConsumer records a use as a node does: until the ExpiresAt of the token that it is given.
type expiryConsumer struct{ *node }

func (c expiryConsumer) Consume(ctx context.Context, t rescind.Token, _ rescind.Mode) error {
	key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: t.Issuer, ID: t.ID}
	_, err := c.Revoke(ctx, rescind.Revocation{Key: key, ExpiresAt: t.ExpiresAt.Time()}, rescind.AckLocal)
	return err
}

func TestConsumedTokenCannotBeRefreshed(t *testing.T) {
	const window = 14 * 24 * time.Hour
	a := newApp(t, func(i *TrustedIssuer) { i.RefreshWindow = window })
	raw := mint(`"iss":"ISS","sub":"a","jti":"j","iat":T-60,"exp":T+60`)
	exp := epoch.Add(time.Minute)
	verified := must(a.Consume(t.Context(), expiryConsumer{a.node}, raw, rescind.Available))
	if got := verified.Token.ExpiresAt.Time(); !got.Equal(exp) {
		t.Errorf("the caller is told that the token expires at %v; want %v", got, exp)
	}
	for _, a.now = range []time.Time{epoch, exp.Add(time.Hour), exp.Add(window - time.Second)} {
		a.node.Lapse()
		_, err := a.ForRefresh().Verify(raw)
		wantError(t, err, ErrRevoked)
	}
}
