package httpapi_test

import (
	"io"
	"log/slog"
	"net/http"
	"testing"
	"testing/synctest"

	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/internal/logout"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
	"rescind/internal/testing/fixtures"
)

var _ httpapi.Node = (*cluster.Node)(nil)

// TestOnARealNode logs out through a node with a disk of its own, alone.
func TestOnARealNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, testOnARealNode)
}

func testOnARealNode(t *testing.T) {
	quiet := slog.New(slog.NewTextHandler(io.Discard, nil))
	node, err := cluster.Open(t.Context(), cluster.Config{
		Drivers: drivers.All,
		Name:    "a", DataDir: t.TempDir(), Logger: quiet,
		EmptyUntil: fixtures.EmptyUntil(),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := node.Close(); err != nil {
			t.Error(err)
		}
	})
	r := apitest.New(t, func(c *httpapi.Config) { c.Node, c.Verifier = node, apitest.NewVerifier(t, node) })
	raw := apitest.AccessToken(t)
	apitest.WantStatus(t, r.Do("GET", "/readyz", "", "", ""), http.StatusOK)
	apitest.WantStatus(t, r.Do("GET", "/v1/check", raw, "", ""), http.StatusOK)
	rec := r.Do("DELETE", "/v1/session?ack=all", raw, "", "")
	apitest.WantStatus(t, rec, http.StatusOK)
	if got := apitest.Decode[logout.Receipt](t, rec.Body); got.Scope != "sid" || got.Version == "" ||
		got.WindowMS != nil {
		t.Errorf("receipt %+v", got)
	}
	apitest.WantStatus(t, r.Do("GET", "/v1/check", raw, "", ""), http.StatusUnauthorized)
	rec = r.Post("/v1/revocations?ack=1&timeout=5s", `{"scope":"jti","id":"x"}`)
	apitest.WantStatus(t, rec, http.StatusAccepted)
	oneTime := apitest.AccessToken(t, "jti", "one-time", "sid", "session-2")
	apitest.WantStatus(t, r.Post("/v1/tokens/consume", `{"mode":"available","token":"`+oneTime+`"}`), http.StatusOK)
	apitest.WantStatus(t, r.Post("/v1/tokens/consume", `{"mode":"available","token":"`+oneTime+`"}`), http.StatusConflict)
	apitest.WantStatus(t, r.Do("GET", "/v1/check", oneTime, "", ""), http.StatusUnauthorized)
	apitest.WantLines(t, apitest.Scrape(t, r), `rescind_tokens_consumed_total 1`,
		`rescind_tokens_consume_refused_total{reason="used"} 1`)
	apitest.WantLines(t, apitest.Scrape(t, r), `rescind_revocations{scope="sid"} 1`,
		`rescind_revocations_accepted_total{scope="sid"} 1`, `rescind_revocations_accepted_total{scope="jti"} 2`,
		`rescind_staleness_bound_seconds 0`)
	apitest.WantStatus(t, r.Do("GET", "/v1/cluster", apitest.AdminToken, "", ""), http.StatusOK)
}
