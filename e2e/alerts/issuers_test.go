//go:build linux

package alerts_test

// The drills in this file break what a node has with issuers and receivers, which a second cluster plays.

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

func stolenRefreshToken(f *fixture) (fault, fix func()) {
	const issuer = "https://auth.example"
	a := f.alone(object{"issuer.url": issuer, "issuer.keys-file": "issuer.jwks", "issuer.refresh-grace": "1s"})
	login := func() string {
		_, answer := a.post("/v1/sessions", "application/json", `{"sub":"ada"}`)
		return answer
	}
	refresh := func(session string) (int, string) {
		form := "grant_type=refresh_token&refresh_token=" + f.field(session, "refresh_token")
		return send(f.Context(), "POST", a.url("/oauth2/token"), form, "Content-Type", "application/x-www-form-urlencoded")
	}
	fault = func() {
		stolen := login()
		_, next := refresh(stolen)
		refresh(next)
		f.await("the thief to be refused", func() bool { status, _ := refresh(stolen); return status == 400 })
	}
	return fault, func() {
		other := f.field(login(), "access_token")
		a.command("revoke", "--scope", "sub", "--id", "ada", "--iss", issuer)
		a.awaitCheck(other, 401)
	}
}

// provider starts a cluster of one that signs status lists and security events.
func (f *fixture) provider(settings object) *node {
	p := f.add("provider", settings)
	p.job = "provider"
	p.set(object{"oauth.issuer": p.url(""), "oauth.key-file": "oauth.jwks"}).start().awaitReady()
	return p
}

const keysPath = "/.well-known/jwks.json"

func trusting(issuers ...object) object { return object{"tokens.issuers": issuers} }

func wrongKeysURL(f *fixture) (fault, fix func()) {
	p := f.provider(nil)
	keysAt := func(path string) object { return trusting(object{"issuer": "shop", "jwks-url": p.url(path)}) }
	a := f.alone(keysAt(keysPath))
	return func() { a.set(keysAt("/keys")) }, func() { a.set(keysAt(keysPath)) }
}

func statusListAway(f *fixture) (fault, fix func()) {
	secret := rand.Text() + rand.Text()
	f.write("secret", secret)
	p := f.provider(trusting(object{"issuer": "shop", "hs256-secret-file": "secret", "publish-status": "shop"}))
	a := f.alone(trusting(object{
		"issuer": "shop", "hs256-secret-file": "secret",
		"status-lists": p.url("/statuslists/"), "status-jwks-url": p.url(keysPath),
	}))
	a.awaitReady() // A new list refuses older tokens.
	token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
		"iss": "shop", "sub": "ada", "iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix(),
		"status": object{"status_list": object{"idx": 0, "uri": p.url("/statuslists/shop")}},
	}).SignedString([]byte(secret))
	f.must(err)
	return func() { p.Kill(); a.awaitCheck(token, 503) }, func() { p.start(); a.awaitCheck(token, 200) }
}

const pollToken = "the-token-with-which-a-polls"

// polling starts a node that polls a provider's security events, which are for the audience "a".
// expect changes which audience it takes.
func polling(f *fixture) (p, a *node, expect func(audience string)) {
	f.write("poll.token", pollToken)
	f.write("receivers.yaml", fmt.Sprintf("- {name: a, audience: a, sha256: %x}", sha256.Sum256([]byte(pollToken))))
	p, a = f.provider(object{"events.receivers-file": "receivers.yaml"}), f.add("a", nil)
	demo := a.settings["tokens.issuers"].([]object)[0]
	expect = func(audience string) {
		a.set(trusting(demo, object{
			"issuer": p.url(""), "jwks-url": p.url(keysPath), "events-only": true,
			"events-subjects": demoIssuer, "events-audience": audience,
			"events-poll-url": p.url("/v1/security-events/poll"), "events-poll-token-file": "poll.token",
		}))
	}
	expect("a")
	return p, a.start(), expect
}

func wrongPollToken(f *fixture) (fault, fix func()) {
	p, a, _ := polling(f)
	token := f.token()
	return func() {
		f.write("poll.token", "a-token-that-has-expired")
		a.restart() // so that the last answer need not grow ten minutes old
		p.logOut(token)
	}, func() { f.write("poll.token", pollToken); a.awaitCheck(token, 401) }
}

func wrongAudience(f *fixture) (fault, fix func()) {
	p, _, expect := polling(f)
	return func() { expect("b"); p.keepRevoking() }, func() { expect("a") }
}
