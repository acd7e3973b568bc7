package httpapi_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
)

// graceToken belongs to a named administrator, so the node does not know its length.
const graceToken = "Z3JhY2U+dG9rZW4/MDEyMzQ1Njc4OQ=="

// withGraceAndBackend adds that administrator, and a client that may manage users.
func withGraceAndBackend(t *testing.T) func(*httpapi.Config) {
	return func(c *httpapi.Config) {
		c.Admins = []httpapi.Admin{{Name: "grace", SHA256: apitest.Digest(graceToken)}}
		c.Clients = []httpapi.Client{{ID: "backend", SecretHash: apitest.SecretHash(t, apitest.AppSecret), Issue: true}}
	}
}

func TestATokenAsTheReasonIsRefused(t *testing.T) {
	t.Parallel()
	raw := apitest.AccessToken(t)
	claims := strings.Split(raw, ".")[1][:20]
	for _, c := range []struct{ path, mediaType, fields string }{
		{path: "/v1/revocations", mediaType: "application/json", fields: `"scope":"sub","id":"ada",`},
		{path: "/v1/revocations/bulk", mediaType: "application/x-ndjson", fields: `"scope":"sub","id":"ada",`},
		{path: "/v1/subjects/ada/suspend", mediaType: "application/json"},
		{path: "/v1/subjects/ada/reinstate", mediaType: "application/json"},
		{path: "/v1/subjects/ada/password-changed", mediaType: "application/json"},
	} {
		t.Run(c.path, func(t *testing.T) {
			r, node := apitest.NewSuspensionRig(t, withGraceAndBackend(t))
			send := func(reason string) string {
				body := fmt.Sprintf(`{%s"reason":%q}`, c.fields, reason)
				return r.Do(http.MethodPost, c.path, apitest.AdminToken, c.mediaType, body).Body.String()
			}

			for _, reason := range []string{raw, "seen in /api?token=" + raw + " today", raw[:len(raw)/2]} {
				if answer := send(reason); !strings.Contains(answer, "reason contains a token") {
					t.Errorf("the answer is %s", answer)
				}
			}
			for _, reason := range []string{apitest.AdminToken, "spam" + apitest.AdminToken + ".", "see " + graceToken} {
				if answer := send(reason); !strings.Contains(answer, "reason contains an admin token") {
					t.Errorf("the answer is %s", answer)
				}
			}
			wantNoAdminToken(t, r.Log.String())
			if total := node.Status().Total; total != 0 {
				t.Errorf("the node holds %d records", total)
			}

			send("see surveyJanuary.pdf")
			if log := r.Log.String(); strings.Contains(log, claims) || !strings.Contains(log, "surveyJanuary.pdf") {
				t.Errorf("want only the harmless reason in the log:\n%s", log)
			}
		})
	}
}

func TestATokenAsTheUserIsNotExplained(t *testing.T) {
	t.Parallel()
	r, _ := apitest.NewSuspensionRig(t)
	answer := r.Post("/v1/explain", fmt.Sprintf(`{"sub":%q}`, apitest.AccessToken(t))).Body.String()
	if !strings.Contains(answer, "sub is a token") || strings.Contains(answer, "eyJ") {
		t.Errorf("the answer is %s", answer)
	}
}

func wantNoAdminToken(t *testing.T, text string) {
	t.Helper()
	wantOnPage(t, text, "!"+apitest.AdminToken, "!"+graceToken)
}

func TestAnAdminTokenAsANameIsRefused(t *testing.T) {
	t.Parallel()
	r, node := apitest.NewSuspensionRig(t)
	for _, request := range []struct{ path, body string }{
		{path: "/v1/revocations", body: `{"scope":"sub","id":"TOKEN"}`},
		{path: "/v1/revocations", body: `{"scope":"iss","iss":"TOKEN","withdraw":true}`},
		{path: "/v1/subjects/TOKEN/suspend"},
		{path: "/v1/subjects/ada/reinstate", body: `{"iss":"TOKEN"}`},
		{path: "/v1/subjects/TOKEN/password-changed", body: `{}`},
		{path: "/v1/explain", body: `{"sub":"TOKEN"}`},
		{path: "/v1/explain", body: `{"sub":"ada","iss":"TOKEN"}`},
		{path: "/v1/members/TOKEN/forget"},
	} {
		paste := strings.NewReplacer("TOKEN", apitest.AdminToken).Replace
		answer := r.Post(paste(request.path), paste(request.body))
		apitest.WantStatus(t, answer, http.StatusBadRequest)
		wantOnPage(t, answer.Body.String(), "contains an admin token", "!"+apitest.AdminToken)
	}

	wantNoAdminToken(t, r.Log.String())
	if records := node.Status().Total; records != 0 {
		t.Errorf("the node holds %d revocations", records)
	}
}

func TestNoFormRepeatsAnAdminToken(t *testing.T) {
	t.Parallel()
	r, _ := apitest.NewSuspensionRig(t, withGraceAndBackend(t))
	cookie := r.SignIn(apitest.AdminToken)
	for page, fields := range map[string][]string{
		"revoke": {"id", "iss", "reason", "until", "token"}, "user": {"sub", "iss"}, "check": {"token"},
	} {
		for _, field := range fields {
			for _, pasted := range []string{apitest.AdminToken, "Bearer " + graceToken} {
				form := url.Values{"scope": {"suspend"}, "sub": {"ada"}}
				form.Set(field, pasted)
				answer := r.Page("POST", "/dashboard/"+page, cookie, form).Body.String()
				wantNoAdminToken(t, answer)
				if field != "token" {
					wantOnPage(t, answer, "contains an admin token")
				}
			}
		}
	}
	wantNoAdminToken(t, r.Log.String())
}

// A caller who is no administrator gets the same answer for the admin token as for a wrong guess.
func TestOnlyAnAdministratorLearnsThatATextHasAnAdminToken(t *testing.T) {
	t.Parallel()
	r, _ := apitest.NewSuspensionRig(t, withGraceAndBackend(t))
	for authorization, want := range map[string]int{
		apitest.BasicAuth("backend", apitest.AppSecret): http.StatusCreated,
		"Bearer not-the-admin-token-at-all":             http.StatusUnauthorized,
	} {
		for _, guess := range []string{apitest.AdminToken, graceToken, "a-wrong-guess-0123456789"} {
			path := "/v1/subjects/" + url.PathEscape(guess) + "/suspend"
			request := apitest.NewRequest(t, "POST", path, fmt.Sprintf(`{"reason":%q}`, guess), "application/json")
			request.Header.Set("Authorization", authorization)
			answer := r.Send(request)
			apitest.WantStatus(t, answer, want)
			wantOnPage(t, answer.Body.String(), "!contains an admin token")
		}
	}

	wantNoAdminToken(t, r.Log.String())
	wantOnPage(t, r.Log.String(), "withheld", "a-wrong-guess")
}
