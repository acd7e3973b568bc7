package httpapi_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"rescind/internal/testing/apitest"
)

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
			r, node := apitest.NewSuspensionRig(t)
			send := func(reason string) string {
				body := fmt.Sprintf(`{%s"reason":%q}`, c.fields, reason)
				return r.Do(http.MethodPost, c.path, apitest.AdminToken, c.mediaType, body).Body.String()
			}

			for _, reason := range []string{raw, "seen in /api?token=" + raw + " today", raw[:len(raw)/2]} {
				if answer := send(reason); !strings.Contains(answer, "reason contains a token") {
					t.Errorf("the answer is %s", answer)
				}
			}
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
