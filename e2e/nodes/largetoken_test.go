package nodes

import (
	"cmp"
	"crypto/rand"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
)

// sizedEntrance is a way to hand a token to a node.
type sizedEntrance struct {
	typ    string     // of the token; empty means an access token
	claims jsonObject // beyond those of an access token
	ends   bool       // the session's access token must be refused afterwards
	send   func(raw string) answer

	onlyRefuses bool // The entrance takes only the node's own tokens, which are never this large.
}

// sendUntilAnswered repeats a request that has run out of time, as a client must. On a busy machine, a logout can take
// longer than the two seconds for which a node waits.
func (e sizedEntrance) sendUntilAnswered(raw string) (got answer) {
	fixtures.Poll(func() bool {
		got = e.send(raw)
		return !got.is(replyUnconfirmed | replyUnavailable)
	})
	return got
}

func sizedEntrances(tr *trial) map[string]sizedEntrance {
	type sender = func(raw string) answer
	n := tr.entry
	judge := func(got httpAnswer) answer {
		a := answer{seen: got.String()}
		switch {
		case got.status == http.StatusServiceUnavailable:
			a.reply = replyUnavailable
		case strings.Contains(got.body, `"confirmed":false`):
			a.reply = replyUnconfirmed
		case got.status/100 == 2:
			a.reply = replyDone
		case got.status/100 != 4:
			tr.t.Errorf("neither a success nor a 4xx: %v", got)
		}
		return a
	}
	bearer := func(method, path string) sender {
		return func(raw string) answer { return judge(n.send(method, path, asBearer(raw), nil)) }
	}
	form := func(path, field string, as credential) sender {
		return func(raw string) answer {
			return judge(n.send(http.MethodPost, path, as, url.Values{field: {raw}, "grant_type": {"refresh_token"}}))
		}
	}
	command := func(args ...string) sender {
		return func(raw string) answer { return tr.command(raw+"\n", args...) }
	}
	return map[string]sizedEntrance{
		"check":             {send: bearer(http.MethodGet, "/v1/check")},
		"stream":            {send: bearer(http.MethodGet, "/v1/session/events?timeout=1ms")},
		"logout":            {ends: true, send: bearer(http.MethodDelete, "/v1/session")},
		"logout everywhere": {ends: true, send: bearer(http.MethodDelete, "/v1/sessions")},
		"OAuth revocation":  {ends: true, send: form("/oauth2/revoke", "token", nil)},
		"introspection":     {send: form("/oauth2/introspect", "token", asAdmin)},
		"refresh":           {onlyRefuses: true, send: form("/oauth2/token", "refresh_token", nil)},
		"end others":        {onlyRefuses: true, send: form("/v1/session/end-others", "refresh_token", nil)},
		"rescind check":     {send: command("check")},
		"rescind explain":   {send: command("check", "--explain")},
		"rescind revoke":    {ends: true, send: command("revoke", "--token=-")},
		"import":            {ends: true, send: command("revoke", "--file=-")},
		"dashboard": {ends: true, send: func(raw string) answer {
			form := url.Values{"scope": {"sid"}, "token": {raw}}
			if got := n.revokeInDashboard(form); got.is(replyDone | replyUnconfirmed | replyUnavailable) {
				return got
			}
			browser := *n.client
			browser.Jar, _ = cookiejar.New(nil)
			n.sendBy(&browser, http.MethodPost, "/dashboard/sign-in", nil, url.Values{"token": {logoutAdminToken}})
			return judge(n.sendBy(&browser, http.MethodPost, "/dashboard/revoke", nil, form))
		}},
		"back-channel logout": {
			typ: "logout+jwt", ends: true, send: form("/v1/backchannel-logout", "logout_token", nil),
			claims: jsonObject{"events": jsonObject{"http://schemas.openid.net/event/backchannel-logout": jsonObject{}}},
		},
		"pushed event": {
			typ: "secevent+jwt", send: func(raw string) answer {
				return judge(n.send(http.MethodPost, "/v1/security-events", nil, typedBody{"application/secevent+jwt", raw}))
			},
			claims: jsonObject{
				"sub": nil, "exp": nil, "sub_id": jsonObject{"format": "iss_sub", "iss": providerIssuer, "sub": "bob"},
				"events": jsonObject{"https://schemas.openid.net/secevent/caep/event-type/session-revoked": jsonObject{}},
			},
		},
	}
}

// TestLargestTokenAtEveryEntrance sends the tokens to a follower, and looks for their effect at a member.
func TestLargestTokenAtEveryEntrance(t *testing.T) {
	t.Parallel()
	c := startLogoutCluster(t, atFollower, logoutCondition{})
	for name, e := range sizedEntrances(&trial{logoutCluster: c}) {
		now := time.Now().Unix()
		session := jsonObject{
			"sub": rand.Text(), "sid": rand.Text(), "aud": providerAudience, "auth_time": now, "iat": now, "exp": now + 300,
		}
		largest, tooLarge := fixtures.LargestToken(func(filler string) string {
			claims := jsonObject{"groups": filler}
			maps.Copy(claims, session)
			maps.Copy(claims, e.claims)
			maps.DeleteFunc(claims, func(_ string, value any) bool { return value == nil })
			return c.provider.message(cmp.Or(e.typ, "at+jwt"), claims)
		})
		if got := e.send(tooLarge); got.is(replyDone|replyUnconfirmed|replyUnavailable) ||
			!strings.Contains(got.seen, "too large") {
			t.Errorf("%s of a token that is too large: %.300s", name, got.seen)
		}
		if e.onlyRefuses {
			continue
		}
		if got := e.sendUntilAnswered(largest); !got.is(replyDone) || strings.Contains(got.seen, `"active":false`) {
			t.Errorf("%s of the largest token: %.300s", name, got.seen)
		}
		if e.typ != "" {
			largest = c.provider.message("at+jwt", session)
		}
		if got := c.members[0].check(largest); (got.status == http.StatusUnauthorized) != e.ends {
			t.Errorf("after the %s, a check gets %v", name, got)
		}
	}
}
