package apitest

import (
	"net/http"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
)

// Scrape returns the page at /metrics, after linting it.
func Scrape(t *testing.T, r *Rig) string {
	t.Helper()
	rec := r.Do("GET", "/metrics", "", "", "")
	WantStatus(t, rec, http.StatusOK)
	problems, err := promlint.New(strings.NewReader(rec.Body.String())).Lint()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range problems {
		t.Errorf("%s: %s", p.Metric, p.Text)
	}
	return rec.Body.String()
}

// WantLines asserts that text has each of the lines.
func WantLines(t *testing.T, text string, lines ...string) {
	t.Helper()
	for _, line := range lines {
		if !strings.Contains("\n"+text, "\n"+line+"\n") {
			t.Errorf("there is no line %s", line)
		}
	}
}
