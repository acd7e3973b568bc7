package httpapi_test

import (
	"crypto/rand"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/internal/base/problem"
	"rescind/internal/server/admin"
	"rescind/internal/server/httpapi"
	"rescind/internal/server/statuslist"
	"rescind/internal/testing/apitest"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/signing"
)

// replica is an API on a real node that keeps its list in memory. It issues tokens, and accepts those of apitest too.
type replica struct {
	*apitest.Rig
	node   *cluster.Node
	issuer *issuer.Issuer
	keys   *signing.KeySet
}

// withReplica runs test on a virtual clock. Each call of restart replaces the only replica by a new one.
func withReplica(t *testing.T, test func(t *testing.T, restart func(...func(*cluster.Config)) replica)) {
	synctest.Test(t, func(t *testing.T) {
		r := replica{keys: need(signing.Generate())}
		test(t, func(changes ...func(*cluster.Config)) replica {
			if r.node != nil {
				r.node.Close()
			}
			time.Sleep(time.Second)
			cfg := cluster.Config{Memory: &cluster.Memory{}, Logger: slog.New(slog.DiscardHandler)}
			for _, change := range changes {
				change(&cfg)
			}
			cfg.Drivers = drivers.All
			node := need(cluster.Open(t.Context(), cfg))
			t.Cleanup(func() { node.Close() })
			r.node = node
			r.issuer = need(issuer.New(issuer.Config{Issuer: "https://own.example", Keys: r.keys, Checker: node, Revoker: node}))
			verifier := need(token.NewVerifier(t.Context(), token.VerifierConfig{
				Checker: node, Logger: cfg.Logger, Issuers: []token.TrustedIssuer{r.issuer.Trust(), {
					Issuer: apitest.Issuer, Audience: []string{"api"}, Algorithms: []string{"HS256"}, HS256Secret: apitest.Secret,
				}},
			}))
			t.Cleanup(verifier.Close)
			r.Rig = apitest.New(t, func(c *httpapi.Config) { c.Node, c.Verifier, c.Sessions = node, verifier, r.issuer })
			return r
		})
	})
}

func need[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func (r replica) login() issuer.Pair {
	return need(r.issuer.Login(r.T.Context(), "alice", issuer.LoginOptions{}))
}

func wantBody(t *testing.T, rec *httptest.ResponseRecorder, status int, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if rec.Code != status || !strings.Contains(rec.Body.String(), text) {
			t.Errorf("got %d %.3000s, want %d with %q", rec.Code, rec.Body, status, text)
		}
	}
}

func TestPredatedTokenIsRefusedAtEveryEntrance(t *testing.T) {
	withReplica(t, func(t *testing.T, restart func(...func(*cluster.Config)) replica) {
		r := restart()
		old := r.login()
		link := need(r.issuer.OneTime(t.Context(), "alice", issuer.OneTimeOptions{}))
		consume := func() *httptest.ResponseRecorder {
			return r.Do("POST", apitest.ConsumePath, link, "application/json", `{"mode":"available"}`)
		}
		apitest.WantStatus(t, consume(), 200)

		r = restart()
		for _, path := range []string{"/v1/check", "/v1/check?optional=true", "/v1/session/events?timeout=1s"} {
			apitest.WantProblem(t, r.Ask(path, old.AccessToken), problem.Predated, "")
		}
		apitest.WantProblem(t, r.Ask("/v1/check", old.AccessToken, token.MaxStalenessHeader, "1ns"), problem.Predated, "")
		apitest.WantProblem(t, consume(), problem.Predated, "")
		wantBody(t, r.Form("/oauth2/introspect", apitest.AdminToken, "token="+old.AccessToken), 200, `"active":false`)
		wantBody(t, r.Form("/oauth2/token", "", "grant_type=refresh_token&refresh_token="+old.RefreshToken), 400,
			"invalid_grant", "log in again")
		wantBody(t, r.Post("/v1/explain", `{"token":"`+old.AccessToken+`"}`), 200,
			`"result":"predated"`, `"status":401`, `"claim":"iat"`, "start time")
		wantBody(t, r.Ask("/v1/check", apitest.AccessToken(t, "iat", nil)), 401, problem.Predated.Type(), "no iat")
		apitest.WantLines(t, apitest.Scrape(t, r.Rig), `rescind_checks_total{result="predated"} 4`)

		// A login that ends the other sessions spares one-time tokens, but not one whose use may be forgotten.
		fresh := need(r.issuer.Login(t.Context(), "alice", issuer.LoginOptions{Only: issuer.OnePerSubject}))
		apitest.WantStatus(t, consume(), 401)
		r.WantCheck(fresh.AccessToken, 200)
		apitest.WantStatus(t, r.Form("/oauth2/token", "", "grant_type=refresh_token&refresh_token="+fresh.RefreshToken), 200)

		_, err := r.issuer.Login(t.Context(), "bob", issuer.LoginOptions{AuthenticatedAt: time.Now().Add(-time.Minute)})
		if problem.Of(err) != problem.Superseded {
			t.Errorf("a login that was authenticated before the list's start got %v", err)
		}
	})
}

func TestPredatedTokenEndsItsSessionAndNoOther(t *testing.T) {
	type entrance struct {
		send   func(r replica, old issuer.Pair) *httptest.ResponseRecorder
		status int
		text   string
	}
	byBearer := func(path string) func(replica, issuer.Pair) *httptest.ResponseRecorder {
		return func(r replica, old issuer.Pair) *httptest.ResponseRecorder {
			return r.Do("DELETE", path, old.AccessToken, "", "")
		}
	}
	for name, e := range map[string]entrance{
		"session":    {byBearer("/v1/session"), 200, `"scope":"sid"`},
		"everywhere": {byBearer("/v1/sessions"), 401, problem.Predated.Type()},
		"RFC 7009": {func(r replica, old issuer.Pair) *httptest.ResponseRecorder {
			return r.Form("/oauth2/revoke", "", "token="+old.RefreshToken)
		}, 200, ""},
		"others": {func(r replica, old issuer.Pair) *httptest.ResponseRecorder {
			return r.Form("/v1/session/end-others", "", "refresh_token="+old.RefreshToken)
		}, 401, problem.Predated.Type()},
		"password": {func(r replica, old issuer.Pair) *httptest.ResponseRecorder {
			return r.Post("/v1/subjects/alice/password-changed", `{"except":"`+old.RefreshToken+`"}`)
		}, 400, "no other session was ended"},
	} {
		t.Run(name, func(t *testing.T) {
			withReplica(t, func(t *testing.T, restart func(...func(*cluster.Config)) replica) {
				old := restart().login()
				r := restart()
				later := r.login()
				wantBody(t, e.send(r, old), e.status, e.text)
				wantBody(t, r.Ask("/v1/check", old.AccessToken), 401, `"reason":"revoked"`)
				r.WantCheck(later.AccessToken, 200)
				if e.status == 200 {
					return
				}
				// Nothing may look final while the session's logout is unconfirmed.
				r = restart(func(c *cluster.Config) { c.Ack = 2 })
				later = r.login()
				for range 2 {
					wantBody(t, e.send(r, old), 503, problem.NotConfirmed.Detail)
				}
				r.WantCheck(later.AccessToken, 200)
			})
		})
	}
}

func TestReplicaAcceptsNewClientAssertions(t *testing.T) {
	withReplica(t, func(t *testing.T, restart func(...func(*cluster.Config)) replica) {
		r := restart()
		r.Config.Name = apitest.BaseURL
		r.Config.Clients = []httpapi.Client{{ID: "signs", PublicKeys: string(need(r.keys.JWKS())), Introspect: true}}
		if err := r.API.Reconfigure(r.Config); err != nil {
			t.Fatal(err)
		}
		for iat, status := range map[any]int{nil: 200, time.Now().Unix(): 200, time.Now().Unix() - 10: 401} {
			claims := apitest.Claims("iss", "signs", "sub", "signs", "aud", r.issuer.Name(), "jti", rand.Text(), "iat", iat)
			apitest.WantStatus(t, r.FormAs("/oauth2/introspect", "", "token", "x",
				"client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
				"client_assertion", need(r.keys.Signer(rescind.Ever).Sign("JWT", claims))), status)
		}
	})
}

func TestReplicaShowsItsStartTime(t *testing.T) {
	withReplica(t, func(t *testing.T, restart func(...func(*cluster.Config)) replica) {
		status := func(r replica) admin.ClusterStatus {
			return apitest.Decode[admin.ClusterStatus](t, r.Ask("/v1/cluster", apitest.AdminToken).Body)
		}
		r := restart()
		start := r.node.ListStart()
		st := status(r)
		if !st.InMemory || start.IsZero() || !st.ListStart.Equal(start) {
			t.Errorf("in memory: %v, list start: %v, want %v", st.InMemory, st.ListStart, start)
		}
		for _, p := range st.Problems {
			t.Errorf("a healthy replica reports %+v", p)
		}
		metrics := apitest.Scrape(t, r.Rig)
		apitest.WantLines(t, metrics, fmt.Sprintf("rescind_list_start_timestamp_seconds %g", float64(start.Unix())))
		page := r.Page("GET", "/", r.SignIn(apitest.AdminToken), nil)
		wantBody(t, page, 200, "List in memory since", start.UTC().Format("15:04:05"))
		if strings.Contains(metrics, "rescind_store_") || strings.Contains(page.Body.String(), "disk") {
			t.Error("the metrics or the dashboard speak of a disk")
		}

		r = restart(func(c *cluster.Config) { c.Memory.EmptyUntil = time.Now().Add(time.Hour) })
		r.WantCheck(apitest.AccessToken(t), 200)
		wantBody(t, r.Ask("/v1/cluster", apitest.AdminToken), 200, `"name":"empty-until"`, "a total restart undoes logouts")
		apitest.WantLines(t, apitest.Scrape(t, r.Rig), "rescind_list_start_timestamp_seconds 0")
	})
}

func TestReplicaWarnsOfWhatARestartForgets(t *testing.T) {
	const warning = "total restart"
	withReplica(t, func(t *testing.T, restart func(...func(*cluster.Config)) replica) {
		r := restart()
		cookie := r.SignIn(apitest.AdminToken)
		for _, scope := range []string{"client_id", "suspend"} {
			form := url.Values{"scope": {scope}, "id": {"x"}, "ack": {"all"}}
			wantBody(t, r.Page("POST", "/dashboard/revoke", cookie, form), 200, warning)
			wantBody(t, r.RevokeByForm(cookie, form), 200, warning)
		}
		wantBody(t, r.Post("/v1/subjects/bob/suspend", `{}`), 201, warning)
		for _, body := range []string{
			`{"scope":"client_id","id":"c"}`,
			`{"scope":"iss","iss":"https://other.example","withdraw":true}`,
		} {
			wantBody(t, r.Post("/v1/revocations", body), 201, warning)
		}
		if rec := r.Post("/v1/revocations", `{"scope":"sid","id":"s"}`); strings.Contains(rec.Body.String(), warning) {
			t.Errorf("a restart does not undo the logout of a session, but its receipt is %s", rec.Body)
		}
	})
}

func TestReplicaServesNoReadersOfItsList(t *testing.T) {
	withReplica(t, func(t *testing.T, restart func(...func(*cluster.Config)) replica) {
		r := restart()
		wantBody(t, r.Ask("/v1/feed", "any"), 501, "start time")
		if rec := r.Ask("/v1/backup", apitest.AdminToken); rec.Code != 200 {
			t.Errorf("a backup, which only adds revocations where it is restored, got %d", rec.Code)
		}
		r.Config.Name, r.Config.Signer = apitest.BaseURL, r.keys
		r.Config.StatusLists = []statuslist.List{{Name: "idp", Size: 64}}
		if _, err := httpapi.New(r.Config); err == nil || !strings.Contains(err.Error(), "start time") {
			t.Errorf("status lists on a replica: %v", err)
		}
	})
}
