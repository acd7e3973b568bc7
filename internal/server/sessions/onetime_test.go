package sessions_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/server/sessions"
	"rescind/internal/testing/apitest"
)

func TestConsume(t *testing.T) {
	r := apitest.New(t)
	raw := apitest.AccessToken(t)
	rec := r.Post(apitest.ConsumePath, `{"token":"`+raw+`","mode":"strict"}`)
	apitest.WantStatus(t, rec, http.StatusOK)
	if got := apitest.Decode[sessions.Consumed](t, rec.Body); got.TokenID != "token-1" || got.Subject != "alice" ||
		got.Mode != "strict" || got.ExpiresAt.IsZero() {
		t.Errorf("%+v", got)
	}
	for _, mode := range []string{"strict", "available"} {
		apitest.WantProblem(t, r.Post(apitest.ConsumePath, `{"token":"`+raw+`","mode":"`+mode+`"}`), problem.Consumed, "")
	}
	apitest.WantStatus(t, r.Do("GET", "/v1/check", raw, "", ""), http.StatusUnauthorized)
	if log := r.Log.String(); strings.Count(log, `"one-time token"`) != 1 || strings.Contains(log, raw) {
		t.Errorf("the log: %s", log)
	}
}

func TestConsumeByTheBearer(t *testing.T) {
	raw := apitest.AccessToken(t)
	for name, body := range map[string]string{
		"in the header only": `{"mode":"available"}`,
		"in both":            `{"mode":"available","token":"` + raw + `"}`,
	} {
		t.Run(name, func(t *testing.T) {
			r := apitest.New(t)
			apitest.WantStatus(t, r.Do("POST", apitest.ConsumePath, raw, "application/json", body), http.StatusOK)
			apitest.WantProblem(t, r.Do("POST", apitest.ConsumePath, raw, "application/json", body), problem.Consumed, "")
		})
	}
	r := apitest.New(t)
	other := `{"mode":"available","token":"` + apitest.AccessToken(t, "jti", "of-somebody-else") + `"}`
	apitest.WantProblem(t, r.Do("POST", apitest.ConsumePath, raw, "application/json", other), problem.Admin, "")
	apitest.WantProblem(t, r.Do("POST", apitest.ConsumePath, "", "application/json", other), problem.Admin, "")
	if used := len(r.Node.Records); used != 0 {
		t.Errorf("%d tokens were consumed by a caller who does not hold them", used)
	}
}

func TestConsumeRefuses(t *testing.T) {
	r := apitest.New(t)
	good := apitest.AccessToken(t)
	for _, body := range []string{`{"token":"` + good + `"}`, `{"token":"` + good + `","mode":"both"}`} {
		apitest.WantProblem(t, r.Post(apitest.ConsumePath, body), problem.InvalidField, "mode")
	}
	apitest.WantProblem(t, r.Post(apitest.ConsumePath, `{"token":"`+good+`","mode":"strict","jti":"x"}`),
		problem.InvalidField, "jti")
	for _, raw := range []string{
		"", "a.b.c", apitest.AccessToken(t, "exp", time.Now().Add(-time.Hour).Unix()),
		apitest.AccessToken(t, "iss", "https://other.example"),
	} {
		apitest.WantProblem(t, r.Post(apitest.ConsumePath, `{"token":"`+raw+`","mode":"strict"}`), problem.Token, "")
	}
	r.Node.Records[rescind.Key{Scope: rescind.ScopeSID, Issuer: apitest.Issuer, ID: "session-1"}] = rescind.Record{
		IssuedBefore: rescind.Ever,
	}
	apitest.WantProblem(t, r.Post(apitest.ConsumePath, `{"token":"`+good+`","mode":"strict"}`), problem.Token, "")
	for err, want := range map[error]problem.Kind{
		rescind.ErrUndecided:     problem.Undecided,
		rescind.ErrNotConsumed:   problem.NotConsumed,
		rescind.ErrNotReady:      problem.CannotKnow,
		rescind.ErrStale:         problem.Stale,
		rescind.ErrStrictOff:     problem.StrictOff,
		rescind.ErrUnavailable:   problem.Unstored, // JetStream does not answer
		rescind.ErrFull:          problem.Full,
		rescind.ErrIsolated:      problem.Isolated,
		context.DeadlineExceeded: problem.Timeout,
	} {
		r.Node.Err = err
		apitest.WantProblem(t, r.Post(apitest.ConsumePath, `{"token":"`+apitest.AccessToken(t)+`","mode":"strict"}`), want,
			"")
	}
	if rec := r.Do("POST", apitest.ConsumePath, apitest.AdminToken,
		"application/json", `{"mode":"strict"}`); rec.Code != http.StatusUnauthorized {
		t.Errorf("an admin token that is no one-time token: %d", rec.Code)
	}
}
