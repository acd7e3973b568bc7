package admin_test

import (
	"fmt"
	"net/http"
	"testing"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/testing/apitest"
)

// A higher revocations.max does not allow more withdrawn issuers, so a withdrawal must not get that advice.
func TestWithdrawalAtItsLimitGetsTheNodesReason(t *testing.T) {
	r := apitest.New(t)
	r.Node.Err = fmt.Errorf("%w: too many issuers are withdrawn", rescind.ErrFull)
	for body, want := range map[string]string{
		`{"scope":"iss","iss":"https://other.example","withdraw":true}`: r.Node.Err.Error(),
		`{"scope":"iss"}`: problem.Full.Detail,
	} {
		rec := r.Post("/v1/revocations", body)
		apitest.WantStatus(t, rec, http.StatusServiceUnavailable)
		results, _ := bulkLines(t, r, body)
		for _, got := range []problem.Body{apitest.Decode[problem.Body](t, rec.Body), *results[0].Problem} {
			if got.Type != problem.Full.Type() || got.Detail != want {
				t.Errorf("%s: got %s, %q; want the detail %q", body, got.Type, got.Detail, want)
			}
		}
	}
}
