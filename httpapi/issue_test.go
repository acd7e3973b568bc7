package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/httpapi/sessions"
	"rescind/internal/problem"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/signing"
)

// newIssuingRig returns an API that issues, and accepts what it issues. Client backend may
// have tokens issued.
func newIssuingRig(t *testing.T, only issuer.Only, changes ...func(*issuer.Config)) *rig {
	t.Helper()
	keys, err := signing.Generate()
	if err != nil {
		t.Fatal(err)
	}
	return newRig(t, withClients(t), func(c *Config) {
		cfg := issuer.Config{Issuer: "https://own.example", Keys: keys, Checker: c.Node, Revoker: c.Node, Logger: c.Logger}
		for _, change := range changes {
			change(&cfg)
		}
		i, err := issuer.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		c.Sessions, c.OnlySession = i, only
		c.Clients = append(c.Clients, Client{ID: "backend", SecretHash: hashed(t, appSecret), Issue: true})
		if c.Verifier, err = token.NewVerifier(t.Context(),
			token.VerifierConfig{Issuers: []token.TrustedIssuer{i.Trust()}, Checker: c.Node}); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Verifier.Close)
	})
}

// json sends a JSON body with an Authorization header.
func (r *rig) json(target, authorization, body string) *httptest.ResponseRecorder {
	r.t.Helper()
	req := httptest.NewRequest(http.MethodPost, target, strings.NewReader(body))
	req.Header.Set("Content-Type", "application/json")
	if authorization != "" {
		req.Header.Set("Authorization", authorization)
	}
	return r.send(req)
}

type begun struct {
	tokens
	Session string `json:"session_id"`
}

// TestSessionInAnyLanguage: a backend logs a user in, the token is accepted with what the
// backend said of the user, it refreshes, and logging out ends it.
func TestSessionInAnyLanguage(t *testing.T) {
	r := newIssuingRig(t, issuer.AnyNumber)
	rec := r.json("/v1/sessions", basic("backend", appSecret), `{"sub":"alice","client_id":"mobile","device":"phone",`+
		`"scope":"read write","claims":{"roles":["editor"]},"amr":["pwd"]}`)
	wantStatus(t, rec, http.StatusOK)
	got := decode[begun](t, rec.Body)
	if got.Session == "" || got.Type != "Bearer" || got.Refresh == "" {
		t.Fatalf("%+v", got)
	}
	check := r.do("GET", "/v1/check?require_scope=write", got.Access, "", "")
	wantStatus(t, check, http.StatusOK)
	if h := check.Header(); h.Get("X-Auth-Subject") != "alice" || h.Get("X-Auth-Session") != got.Session {
		t.Errorf("%v", h)
	}
	next := r.refresh("", got.Refresh, "client_id", "mobile")
	wantStatus(t, next, http.StatusOK)
	fresh := decode[tokens](t, next.Body)
	wantStatus(t, r.do("GET", "/v1/check?require_claim=device:phone", fresh.Access, "", ""), http.StatusOK)
	wantStatus(t, r.do("DELETE", "/v1/session", fresh.Access, "", ""), http.StatusOK)
	wantStatus(t, r.do("GET", "/v1/check", fresh.Access, "", ""), http.StatusUnauthorized)
}

// TestLogoutsOfWhoLogsInOften: sessions that end others are dated a little ahead, each later than
// the one before. Whoever revokes the subject ends the last one all the same.
func TestLogoutsOfWhoLogsInOften(t *testing.T) {
	r := newIssuingRig(t, issuer.OnePerSubject)
	for range 2 {
		var thief begun
		for range 30 {
			rec := r.json("/v1/sessions", "Bearer "+testAdmin, `{"sub":"alice"}`)
			wantStatus(t, rec, http.StatusOK)
			thief = decode[begun](t, rec.Body)
		}
		wantStatus(t, r.do("GET", "/v1/check", thief.Access, "", ""), http.StatusOK)
		wantStatus(t, r.json("/v1/revocations", "Bearer "+testAdmin,
			`{"scope":"sub","iss":"https://own.example","id":"alice"}`), http.StatusCreated)
		wantStatus(t, r.do("GET", "/v1/check", thief.Access, "", ""), http.StatusUnauthorized)
	}
}

// TestWhoMayIssue: only who may log in as anybody else.
func TestWhoMayIssue(t *testing.T) {
	r := newIssuingRig(t, issuer.AnyNumber)
	const body = `{"sub":"alice"}`
	for _, path := range []string{"/v1/sessions", "/v1/one-time-tokens"} {
		wantStatus(t, r.json(path, "Bearer "+testAdmin, body), http.StatusOK)
		wantStatus(t, r.json(path, basic("backend", appSecret), body), http.StatusOK)
		wantProblem(t, r.json(path, "", body), problem.Admin, "")
		wantProblem(t, r.json(path, basic("backend", "a wrong secret"), body), problem.InvalidClient, "")
		wantProblem(t, r.json(path, basic("app", appSecret), body), problem.MayNot, "")
		wantProblem(t, r.json(path, basic("mobile", ""), body), problem.MayNot, "")
	}
	none := newRig(t)
	wantProblem(t, none.json("/v1/sessions", "Bearer "+testAdmin, body), problem.NotFound, "")
}

func TestSessionsThatDoNotBegin(t *testing.T) {
	r := newIssuingRig(t, issuer.AnyNumber)
	for body, field := range map[string]string{
		`{}`:         "sub",
		`{"sub":""}`: "sub",
		`{"sub":"a","claims":{"iss":"https://other.example"}}`:                                "iss",
		`{"sub":"a","claims":{"sid":"1"}}`:                                                    "sid",
		`{"sub":"a","claims":[]}`:                                                             "claims",
		`{"sub":"a","scope":"x","claims":{"scope":"y"}}`:                                      "scope",
		`{"sub":"a","claims":{"x":"` + strings.Repeat("x", sessions.DefaultMaxClaims) + `"}}`: "claims",
		`{"sub":"a","auth_time":4000000000}`:                                                  "auth_time",
		`{"sub":"a","auth_time":1000}`:                                                        "auth_time",
		`{"sub":"a","password":"x"}`:                                                          "password",
	} {
		wantProblem(t, r.json("/v1/sessions", "Bearer "+testAdmin, body), problem.InvalidField, field)
	}
}

// TestPasswordChangedDuringTheLogin: a login that began with the old password opens no
// session once everything of the subject was logged out.
func TestPasswordChangedDuringTheLogin(t *testing.T) {
	for _, only := range []issuer.Only{issuer.AnyNumber, issuer.OnePerSubject} {
		passwordChanged(t, newIssuingRig(t, only))
	}
}

func passwordChanged(t *testing.T, r *rig) {
	t.Helper()
	authenticated := time.Now().Add(-time.Minute).UTC().Format(time.RFC3339)
	body := `{"sub":"alice","auth_time":"` + authenticated + `"}`
	rec := r.json("/v1/sessions", "Bearer "+testAdmin, body)
	wantStatus(t, rec, http.StatusOK)
	wantStatus(t, r.do("GET", "/v1/check", decode[begun](t, rec.Body).Access, "", ""), http.StatusOK)
	if _, err := r.node.Revoke(t.Context(), rescind.Revocation{
		Key: rescind.Key{Scope: rescind.ScopeSub, Issuer: "https://own.example", ID: "alice"}, IssuedBefore: time.Now(),
	}, rescind.AckDefault); err != nil {
		t.Fatal(err)
	}
	wantProblem(t, r.json("/v1/sessions", "Bearer "+testAdmin, body), problem.Superseded, "")
	wantStatus(t, r.json("/v1/sessions", "Bearer "+testAdmin, `{"sub":"alice"}`), http.StatusOK)
}

// TestOneTimeTokenHasAPurpose: a link for one thing does no other, and is not used up by
// the attempt.
func TestOneTimeTokenHasAPurpose(t *testing.T) {
	r := newIssuingRig(t, issuer.AnyNumber)
	rec := r.json(
		"/v1/one-time-tokens",
		"Bearer "+testAdmin,
		`{"sub":"alice","purpose":"password-reset","lifetime":"5m","claims":{"mail":"a@example.org"}}`,
	)
	wantStatus(t, rec, http.StatusOK)
	link := decode[sessions.OneTimeToken](t, rec.Body)
	if link.ExpiresIn != 300 {
		t.Errorf("%d s", link.ExpiresIn)
	}
	use := func(purpose string) *httptest.ResponseRecorder {
		return r.json("/v1/tokens/consume", "Bearer "+link.Token, `{"mode":"available"`+purpose+`}`)
	}
	wantProblem(t, use(""), problem.OtherClaim, "purpose")
	wantProblem(t, use(`,"purpose":"download"`), problem.OtherClaim, "purpose")
	first := use(`,"purpose":"password-reset"`)
	wantStatus(t, first, http.StatusOK)
	if used := decode[struct {
		Claims struct {
			Mail string `json:"mail"`
		} `json:"claims"`
	}](t, first.Body); used.Claims.Mail != "a@example.org" {
		t.Errorf("%+v", used)
	}
	wantProblem(t, use(`,"purpose":"password-reset"`), problem.Consumed, "")
}

// TestLogoutAtANodeThatDoesNotIssue ends sessions that are dated ahead of the clock, too.
func TestLogoutAtANodeThatDoesNotIssue(t *testing.T) { synctest.Test(t, logoutWhileTheClockStands) }

func logoutWhileTheClockStands(t *testing.T) {
	issues := newIssuingRig(t, issuer.OnePerSubject)
	trusts := newRig(t, func(c *Config) { c.Node, c.Verifier = issues.node, issues.api.cfg.Verifier })
	var last tokens
	for range 100 {
		last = decode[tokens](t, issues.post("/v1/sessions", `{"sub":"ada"}`).Body)
	}
	wantStatus(t, trusts.ask("/v1/check", last.Access), 200)
	wantStatus(t, trusts.post("/v1/revocations", `{"scope":"sub","iss":"https://own.example","id":"ada"}`), 201)
	wantStatus(t, trusts.ask("/v1/check", last.Access), 401)
}

// TestConsumeAskedAgain: only the request that has consumed a token gets its answer again.
func TestConsumeAskedAgain(t *testing.T) {
	const key, other = "8e03978e-40d5-43e8", "0000000000000000"
	r, caller := checkingRig(t, ""), testAdmin
	consume := func(raw, key string, want int) {
		t.Helper()
		req := newReq(t, "POST", "/v1/tokens/consume", `{"mode":"available","token":"`+raw+`"}`, "application/json")
		req.Header.Set("Authorization", "Bearer "+caller)
		req.Header.Set("Idempotency-Key", key)
		wantStatus(t, r.send(req), want)
	}
	link, second := accessToken(t), accessToken(t, "jti", "second")
	consume(link, "1", 400)
	consume(link, key, 200)
	consume(link, key, 200)
	consume(link, "", 409)
	consume(link, other, 409)
	consume(link, other, 409)
	consume(second, "", 200)
	consume(second, key, 409)
	caller = accessToken(t, "jti", "by its holder")
	consume(caller, key, 200)
	consume(caller, key, 409)
	caller = testAdmin
	wantStatus(t, r.post("/v1/revocations", `{"scope":"sid","id":"session-1"}`), 201)
	consume(link, key, 401)
}
