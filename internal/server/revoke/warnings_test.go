package revoke_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind/internal/logout"
	"rescind/internal/testing/apitest"
)

func TestRevocationsThatMayEndNothingGetWarnings(t *testing.T) {
	t.Parallel()
	r := apitest.New(t)
	r.WantCheck(apitest.AccessToken(t, "sub", nil, "sid", nil, "client_id", "job"), http.StatusOK)
	for body, want := range map[string]string{
		`{"scope":"jti","id":"token-1"}`:      "",
		`{"scope":"sub","id":"alice"}`:        "subject-claim", // Only a machine's token has lacked it.
		`{"scope":"jti","id":"0x1a2b3c4d5e"}`: "pointer",
	} {
		rec := r.Post("/v1/revocations", body)
		apitest.WantStatus(t, rec, http.StatusCreated)
		got := strings.Join(apitest.Decode[logout.Receipt](t, rec.Body).Warnings, " ")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%.40s: warnings %q, want %q", body, got, want)
		}
		bulk := r.Do("POST", "/v1/revocations/bulk", apitest.AdminToken, "application/x-ndjson", body)
		if !strings.Contains(bulk.Body.String(), want) {
			t.Errorf("%.40s: the bulk answer lacks %q: %s", body, want, bulk.Body)
		}
	}
	apitest.WantLines(t, apitest.Scrape(t, r), "rescind_revocation_warnings_total 4")
	if found := r.Findings(); !strings.Contains(found, "subject-claim") {
		t.Errorf("findings: %s", found)
	}
	r.WantCheck(apitest.AccessToken(t, "jti", "token-2", "sub", "bob"), http.StatusOK)
	if found := r.Findings(); strings.Contains(found, "subject-claim") {
		t.Errorf("a finding outlasts its cause: %s", found)
	}
}

func TestWarningsAboutWhatANodeHasSeen(t *testing.T) {
	synctest.Test(t, warningsAboutWhatANodeHasSeen)
}

func warningsAboutWhatANodeHasSeen(t *testing.T) {
	r := apitest.New(t)
	warnings := func() string {
		rec := r.Post("/v1/revocations", `{"scope":"sub","id":"bob"}`)
		return strings.Join(apitest.Decode[logout.Receipt](t, rec.Body).Warnings, "")
	}
	if got := warnings(); !strings.Contains(got, "seen no token") ||
		strings.Contains(r.Findings(), "revocation-warning") {
		t.Errorf("before any token: %q, findings %s", got, r.Findings())
	}
	r.WantCheck(apitest.AccessToken(t), http.StatusOK)
	if got := warnings(); got != "" {
		t.Errorf("after an ordinary token: %q", got)
	}
	r.WantCheck(apitest.AccessToken(t, "iat", time.Now().Add(25*time.Second).Unix()), http.StatusOK)
	if got := warnings(); !strings.Contains(got, "dated in the future") {
		t.Errorf("after a token from the future: %q", got)
	}
}
