package httpapi_test

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/internal/server/httpapi"
	"rescind/internal/server/oauth"
	"rescind/internal/server/provider"
	"rescind/internal/testing/apitest"
	"rescind/internal/testing/fixtures"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/signing"
)

// recordsRig is an API on a real node, with every entrance that needs no admin token.
type recordsRig struct {
	*apitest.Rig
	node       *cluster.Node
	clientKeys *signing.KeySet // the keys of the client "signs"
	session    issuer.Pair     // the latest tokens of one session of Rescind's own issuer
}

// smallList is the capacity of a recordsRig's node.
const smallList = 100

func newRecordsRig(t *testing.T, only issuer.Only, clientRate float64) *recordsRig {
	t.Helper()
	quiet := slog.New(slog.DiscardHandler)
	node := must(cluster.Open(t.Context(),
		cluster.Config{
			Drivers: apitest.BlankDisks,
			DataDir: t.TempDir(), Logger: quiet, MaxRevocations: smallList,
			EmptyUntil: fixtures.EmptyUntil(),
		}))
	t.Cleanup(func() { node.Close() })
	keys := must(signing.Generate())
	own := must(issuer.New(
		issuer.Config{Issuer: apitest.BaseURL, Keys: keys, Checker: node, Revoker: node, Logger: quiet}))
	verifier := must(token.NewVerifier(t.Context(), token.VerifierConfig{Checker: node, Issuers: []token.TrustedIssuer{
		own.Trust(),
		{
			Issuer: apitest.Issuer, Audience: []string{"api"}, Algorithms: []string{"HS256"}, HS256Secret: apitest.Secret,
			SenderConstrained: token.BoundCheck,
		},
	}}))
	t.Cleanup(verifier.Close)
	r := &recordsRig{node: node, clientKeys: must(signing.Generate())}
	r.session = must(own.Login(t.Context(), "bob", issuer.LoginOptions{}))
	r.Rig = apitest.New(t, func(c *httpapi.Config) {
		c.Node, c.Verifier, c.Sessions, c.OnlySession, c.Name = node, verifier, own, only, apitest.BaseURL
		c.ClientRate = clientRate
		c.Clients = []httpapi.Client{
			{ID: "backend", SecretHash: apitest.SecretHash(t, apitest.AppSecret), Issue: true},
			{ID: "signs", PublicKeys: string(must(r.clientKeys.JWKS())), Introspect: true},
			{ID: "app"},
		}
		c.Providers = map[string]provider.Settings{apitest.Issuer: {
			LogoutAudience: []string{apitest.RelyingParty}, EventAudience: []string{apitest.EventAudience},
			EventsSuspend: true,
		}}
	})
	return r
}

// must returns the value of a call that sets up a test.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// asBackend sends JSON as the client that may issue tokens.
func (r *recordsRig) asBackend(method, target, body string) *httptest.ResponseRecorder {
	req := apitest.NewRequest(r.T, method, target, body, "application/json")
	req.Header.Set("Authorization", apitest.BasicAuth("backend", apitest.AppSecret))
	return r.Send(req)
}

// refresh exchanges the session's refresh token.
func (r *recordsRig) refresh() *httptest.ResponseRecorder {
	rec := r.FormAs("/oauth2/token", "", "grant_type", "refresh_token", "refresh_token", r.session.RefreshToken)
	r.session = apitest.Decode[issuer.Pair](r.T, rec.Body)
	return rec
}

// checkWithProof checks a bound token with a new DPoP proof.
func (r *recordsRig) checkWithProof(_ string) *httptest.ResponseRecorder {
	holder := fixtures.NewProofClient()
	raw := apitest.AccessToken(r.T, "cnf", holder.Confirmation())
	req := requestOf("GET", "/v1/check", "DPoP "+raw)
	req.Header.Set("DPoP", holder.Proof(fixtures.ProofClaims("GET", "https://api.example/", raw, time.Now())))
	req.Header.Set("X-Forwarded-Method", "GET")
	req.Header.Set("X-Forwarded-Uri", "/")
	req.Header.Set("X-Forwarded-Host", "api.example")
	return r.Send(req)
}

// refreshAndRevoke refreshes the session, and revokes the new access token.
func (r *recordsRig) refreshAndRevoke(_ string) *httptest.ResponseRecorder {
	r.refresh()
	return r.FormAs("/oauth2/revoke", "", "token", r.session.AccessToken)
}

// consume consumes a new token.
func (r *recordsRig) consume(id string) *httptest.ResponseRecorder {
	raw := apitest.AccessToken(r.T, "jti", id)
	return r.Do("POST", apitest.ConsumePath, raw, "application/json", `{"mode":"available"}`)
}

// introspectWithAssertion authenticates with a new client assertion.
func (r *recordsRig) introspectWithAssertion(id string) *httptest.ResponseRecorder {
	claims := apitest.Claims("iss", "signs", "sub", "signs", "aud", apitest.BaseURL, "jti", id)
	return r.FormAs("/oauth2/introspect", "", "token", r.session.AccessToken,
		"client_assertion", must(r.clientKeys.Signer(rescind.Ever).Sign("JWT", claims)),
		"client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer")
}

// TestRecordsThatAClientCanAdd checks the section of that name in docs/reference/bounds.md. It repeats each request
// with new tokens or messages of one user, and counts the records.
func TestRecordsThatAClientCanAdd(t *testing.T) {
	t.Parallel()
	const rounds = 5
	type answer = *httptest.ResponseRecorder
	for name, c := range map[string]struct {
		only       issuer.Only
		once, each int // the records for all rounds together, and for each round
		send       func(r *recordsRig, id string) answer
	}{
		"check": {send: func(r *recordsRig, id string) answer {
			return r.Ask("/v1/check", apitest.AccessToken(r.T, "jti", id))
		}},
		"check with DPoP": {each: 1, send: (*recordsRig).checkWithProof},
		"logout of one session": {once: 1, send: func(r *recordsRig, id string) answer {
			return r.Do("DELETE", "/v1/session", apitest.AccessToken(r.T, "jti", id), "", "")
		}},
		"logout of a token without a session": {each: 3, send: func(r *recordsRig, id string) answer {
			return r.Do("DELETE", "/v1/session", apitest.AccessToken(r.T, "jti", id, "sid", nil), "", "")
		}},
		"logout everywhere": {once: 1, send: func(r *recordsRig, id string) answer {
			return r.Do("DELETE", "/v1/sessions", apitest.AccessToken(r.T, "jti", id, "sid", id), "", "")
		}},
		"logout everywhere at the own issuer": {once: 2, send: func(r *recordsRig, _ string) answer {
			return r.Do("DELETE", "/v1/sessions", r.session.AccessToken, "", "")
		}},
		"logout with a refresh token": {each: 6, send: func(r *recordsRig, id string) answer {
			refresh := apitest.RefreshToken(r.T, "jti", "refresh-"+id, "sid", nil)
			return r.Do("DELETE", "/v1/session", apitest.AccessToken(r.T, "jti", id, "sid", nil), "application/json",
				`{"refresh_token":"`+refresh+`"}`)
		}},
		"refresh": {once: 1, send: func(r *recordsRig, _ string) answer {
			return r.refresh()
		}},
		"refresh, and revoke the access token": {once: 1, each: 1, send: (*recordsRig).refreshAndRevoke},
		"end other sessions": {once: 2, send: func(r *recordsRig, _ string) answer {
			rec := r.FormAs("/v1/session/end-others", "", "refresh_token", r.session.RefreshToken)
			r.session = apitest.Decode[struct {
				Tokens issuer.Pair `json:"tokens"`
			}](r.T, rec.Body).Tokens
			return rec
		}},
		"one-time token":   {each: 1, send: (*recordsRig).consume},
		"client assertion": {each: 1, send: (*recordsRig).introspectWithAssertion},
		"login": {send: func(r *recordsRig, _ string) answer {
			return r.asBackend("POST", "/v1/sessions", `{"sub":"alice"}`)
		}},
		"login, one for each user": {only: issuer.OnePerSubject, once: 2, send: func(r *recordsRig, _ string) answer {
			return r.asBackend("POST", "/v1/sessions", `{"sub":"alice"}`)
		}},
		"login, one for each client": {only: issuer.OnePerClient, once: 2, send: func(r *recordsRig, _ string) answer {
			return r.asBackend("POST", "/v1/sessions", `{"sub":"alice","client_id":"app"}`)
		}},
		"backend ends a session": {each: 1, send: func(r *recordsRig, id string) answer {
			return r.asBackend("DELETE", "/v1/sessions/"+id, "")
		}},
		"password change": {once: 2, send: func(r *recordsRig, _ string) answer {
			return r.asBackend("POST", "/v1/subjects/bob/password-changed", "{}")
		}},
		"password change that spares a session": {once: 34, send: func(r *recordsRig, _ string) answer {
			return r.asBackend("POST", "/v1/subjects/bob/password-changed", `{"except":"`+r.session.SessionID+`"}`)
		}},
		"suspend and reinstate": {once: 2, send: func(r *recordsRig, _ string) answer {
			apitest.WantStatus(r.T, r.asBackend("POST", "/v1/subjects/bob/suspend", "{}"), http.StatusCreated)
			return r.asBackend("POST", "/v1/subjects/bob/reinstate", "{}")
		}},
		"back-channel logout": {once: 2, each: 1, send: func(r *recordsRig, id string) answer {
			raw := apitest.Sign(r.T, "logout+jwt", apitest.LogoutClaims("jti", id))
			return r.Form("/v1/backchannel-logout", "", "logout_token="+raw)
		}},
		"global revocation": {once: 1, each: 1, send: func(r *recordsRig, id string) answer {
			raw := apitest.Sign(r.T, token.TypeGlobalRevocation, apitest.LogoutClaims("jti", id, "sid", nil, "events", nil,
				"sub", apitest.RelyingParty, "aud", apitest.BaseURL+oauth.GlobalRevocationPath))
			return r.Do("POST", oauth.GlobalRevocationPath, raw, "application/json",
				`{"sub_id":{"format":"opaque","id":"alice"}}`)
		}},
		"security event": {once: 2, send: func(r *recordsRig, id string) answer {
			return r.Pushed(apitest.Event(apitest.SessionRevoked, apitest.BySession, "jti", id))
		}},
		"account event": {once: 3, each: 1, send: func(r *recordsRig, id string) answer {
			return r.Pushed(apitest.Event(apitest.AccountDisabled, apitest.BySub, "jti", id))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRecordsRig(t, c.only, 0)
			for i := range rounds {
				// The holder of a token that is refused already may get 401.
				rec := c.send(r, fmt.Sprint("id-", i))
				if rec.Code >= 300 && (i == 0 || rec.Code != http.StatusUnauthorized) {
					t.Fatalf("round %d: %d %s", i, rec.Code, rec.Body)
				}
			}
			if got, want := r.node.Status().Records, c.once+rounds*c.each; got != want {
				t.Errorf("%d rounds have added %d records, want %d", rounds, got, want)
			}
		})
	}
}

// TestOneClientCannotFillTheList repeats a request that adds a record each time, until the node refuses it.
func TestOneClientCannotFillTheList(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		send             func(r *recordsRig, id string) *httptest.ResponseRecorder
		accepted, status int
	}{
		"DPoP proofs":        {(*recordsRig).checkWithProof, 90, http.StatusServiceUnavailable},
		"client assertions":  {(*recordsRig).introspectWithAssertion, 90, http.StatusServiceUnavailable},
		"one-time tokens":    {(*recordsRig).consume, 90, http.StatusServiceUnavailable},
		"refresh and revoke": {(*recordsRig).refreshAndRevoke, 64, http.StatusTooManyRequests},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRecordsRig(t, 0, 0)
			accepted, rec := 0, c.send(r, "first")
			for ; rec.Code == http.StatusOK && accepted <= smallList; accepted++ {
				rec = c.send(r, fmt.Sprint("id-", accepted))
			}
			if accepted != c.accepted || rec.Code != c.status {
				t.Errorf("%d after %d requests, want %d after %d: %s",
					rec.Code, accepted, c.status, c.accepted, rec.Body)
			}
			eve := apitest.AccessToken(t, "sub", "eve", "sid", "eve")
			for user, rec := range map[string]*httptest.ResponseRecorder{
				"another user":  r.Do("DELETE", "/v1/session", eve, "", ""),
				"another token": r.FormAs("/oauth2/revoke", "", "token", apitest.AccessToken(t, "jti", "other")),
				"the session":   r.FormAs("/oauth2/revoke", "", "token", r.session.RefreshToken),
			} {
				if rec.Code != http.StatusOK {
					t.Errorf("the logout of %s: %d %s", user, rec.Code, rec.Body)
				}
			}
		})
	}
}

func TestClientRateLimitsABackendThatAddsRecords(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		only               issuer.Only
		method, path, body string
		limited            bool
	}{
		"login":                    {0, "POST", "/v1/sessions", `{"sub":"ID"}`, false},
		"login that ends sessions": {issuer.OnePerSubject, "POST", "/v1/sessions", `{"sub":"ID"}`, true},
		"password change":          {0, "POST", "/v1/subjects/ID/password-changed", "{}", true},
		"end of a session":         {0, "DELETE", "/v1/sessions/ID", "", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRecordsRig(t, c.only, 0.001) // one request, and the next after 1,000 s
			for i := range 3 {
				named := strings.NewReplacer("ID", fmt.Sprint("id-", i))
				rec := r.asBackend(c.method, named.Replace(c.path), named.Replace(c.body))
				if refused := c.limited && i > 0; refused && rec.Code != http.StatusTooManyRequests ||
					!refused && rec.Code >= 300 {
					t.Fatalf("request %d: %d %s", i, rec.Code, rec.Body)
				}
			}
		})
	}
}

func TestHolderEndsNoOtherUsersTokenWithTheSameID(t *testing.T) {
	t.Parallel()
	r := newRecordsRig(t, 0, 0)
	of := func(user string) string { return apitest.AccessToken(t, "jti", "shared", "sub", user, "sid", nil) }
	ada, bob, eve := of("ada"), of("bob"), of("eve")
	apitest.WantStatus(t, r.Do("DELETE", "/v1/session", ada, "", ""), 200)
	apitest.WantStatus(t, r.FormAs("/oauth2/revoke", "", "token", bob), 200)
	for raw, status := range map[string]int{ada: 401, bob: 401, eve: 200} {
		apitest.WantStatus(t, r.Do("GET", "/v1/check", raw, "", ""), status)
	}
}
