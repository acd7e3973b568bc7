package revoke_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/logout"
	"rescind/internal/testing/apitest"
)

// TestMutationsSendTheVersion: as a header, so that nobody has to parse.
func TestMutationsSendTheVersion(t *testing.T) {
	t.Parallel()
	r := apitest.New(t)
	for name, rec := range map[string]*httptest.ResponseRecorder{
		"session":     r.Do("DELETE", "/v1/session", apitest.AccessToken(t, "sid", "1"), "", ""),
		"sessions":    r.Do("DELETE", "/v1/sessions", apitest.AccessToken(t, "sub", "2", "sid", "2"), "", ""),
		"revocations": r.Post("/v1/revocations", `{"scope":"jti","id":"x"}`),
		"oauth":       r.Form("/oauth2/revoke", "", "token="+apitest.AccessToken(t, "sub", "3")),
	} {
		if got := rec.Header().Get("Rescind-Version"); got != "1-1" {
			t.Errorf("%s: version %q", name, got)
		}
	}
	r.Node.Err = rescind.ErrFull
	if rec := r.Post("/v1/revocations", `{"scope":"jti","id":"x"}`); rec.Header()["Rescind-Version"] != nil {
		t.Error("a revocation that was not accepted has a version")
	}
}

func TestAckAndTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for query, want := range map[string]apitest.Call{
			"":                           {Ack: rescind.AckDefault, Timeout: 2 * time.Second},
			"?ack=local":                 {Ack: rescind.AckLocal, Timeout: logout.LocalWait},
			"?ack=all":                   {Ack: rescind.AckAll, Timeout: 2 * time.Second},
			"?ack=majority&timeout=1.5":  {Ack: rescind.AckMajority, Timeout: 1500 * time.Millisecond},
			"?ack=2&timeout=2250ms":      {Ack: 2, Timeout: 2250 * time.Millisecond},
			"?timeout=60":                {Ack: rescind.AckDefault, Timeout: time.Minute},
			"?timeout=1m":                {Ack: rescind.AckDefault, Timeout: time.Minute},
			"?ack=local&timeout=3s":      {Ack: rescind.AckLocal, Timeout: 3 * time.Second},
			"?%61ck=all&timeout=%31%30s": {Ack: rescind.AckAll, Timeout: 10 * time.Second},
		} {
			r := apitest.New(t)
			apitest.WantStatus(t, r.Do("DELETE", "/v1/session"+query, apitest.AccessToken(t), "", ""), http.StatusOK)
			calls := r.Node.Calls()
			if len(calls) != 1 || calls[0].Ack != want.Ack || calls[0].Timeout != want.Timeout {
				t.Errorf("%q: %+v, want %+v", query, calls, want)
			}
		}
	})
}

func TestBadAckAndTimeout(t *testing.T) {
	for query, field := range map[string]string{
		"ack=some":                 "ack",
		"ack=":                     "ack",
		"ack=1.5":                  "ack",
		"ack=99999999999999999999": "ack",
		"timeout=9999999999999h":   "timeout",
		"ack=-1":                   "ack",
		"ack=10001":                "ack",
		"ack=all&ack=local":        "ack",
		"timeout=":                 "timeout",
		"timeout=0":                "timeout",
		"timeout=-1s":              "timeout",
		"timeout=61":               "timeout",
		"timeout=NaN":              "timeout",
		"timeout=Inf":              "timeout",
		"timeout=1e3":              "timeout",
		"timeout=1..2":             "timeout",
		"akc=all":                  "akc",
		"%00%ff=1":                 "(unnamed)",
		"ack=%zz":                  "query",
		"a;b=1":                    "query",
	} {
		r := apitest.New(t)
		apitest.WantProblem(t, r.Do("DELETE", "/v1/session?"+query, apitest.AccessToken(t), "", ""), problem.InvalidField,
			field)
		apitest.WantProblem(t, r.Post("/v1/revocations?"+query, `{"scope":"jti","id":"x"}`), problem.InvalidField, field)
		if len(r.Node.Calls()) != 0 {
			t.Errorf("%q revoked something", query)
		}
	}
}

func TestLogoutThatIsNotConfirmedInTimeIs202(t *testing.T) {
	r := apitest.New(t)
	r.Node.Hang, r.Node.Missing = true, []string{"c"}
	rec := r.Do("DELETE", "/v1/session?ack=all&timeout=10ms", apitest.AccessToken(t), "", "")
	apitest.WantStatus(t, rec, http.StatusAccepted)
	got := apitest.Decode[logout.Receipt](t, rec.Body)
	if got.Confirmed || len(got.Missing) != 1 || !strings.Contains(got.Note, "is propagating") {
		t.Errorf("receipt %+v", got)
	}
}

func TestLogoutSurvivesTheClientsHangingUp(t *testing.T) {
	r := apitest.New(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	req := httptest.NewRequestWithContext(ctx, "DELETE", "/v1/session?ack=all", nil)
	req.Header.Set("Authorization", "Bearer "+apitest.AccessToken(t))
	apitest.WantStatus(t, r.Send(req), http.StatusOK)
}

func TestNodeFailuresBecomeProblems(t *testing.T) {
	for err, want := range map[error]problem.Kind{
		rescind.ErrFull:                     problem.Full,
		rescind.ErrNotReady:                 problem.NotReady,
		rescind.ErrClosed:                   problem.Closing,
		rescind.ErrIsolated:                 problem.Isolated,
		rescind.ErrUnavailable:              problem.Unstored,
		context.DeadlineExceeded:            problem.Timeout,
		errors.New("disk: no space, token"): problem.Unexpected,
	} {
		r := apitest.New(t)
		r.Node.Err = err
		apitest.WantProblem(t, r.Do("DELETE", "/v1/session", apitest.AccessToken(t), "", ""), want, "")
		apitest.WantProblem(t, r.Post("/v1/revocations", `{"scope":"jti","id":"x"}`), want, "")
		if rec := r.Form("/oauth2/revoke", "", "token="+apitest.AccessToken(t)); rec.Code != http.StatusServiceUnavailable {
			t.Errorf("%v at /oauth2/revoke: %d", err, rec.Code)
		}
		if !strings.Contains(r.Log.String(), "revocation not accepted") {
			t.Errorf("%v is not in the log", err)
		}
	}
}

func TestReceiptWithoutAcknowledgementsClaimsNoWindow(t *testing.T) {
	r := apitest.New(t)
	r.Node.Acks = nil
	rec := r.Do("DELETE", "/v1/session", apitest.AccessToken(t), "", "")
	if body := rec.Body.String(); !strings.Contains(body, `"window_ms":null`) ||
		!strings.Contains(body, `"acknowledged":[]`) || !strings.Contains(body, `"missing":[]`) ||
		!strings.Contains(body, `"issued_before":null`) {
		t.Error(body)
	}
}
