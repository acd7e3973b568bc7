package ssf_test

import (
	"net/http"
	"strings"
	"testing"

	"rescind/internal/testing/apitest"
)

// FuzzPollRequest sends what a receiver may: its polls are answered, or refused.
func FuzzPollRequest(f *testing.F) {
	for _, seed := range []string{
		`{"returnImmediately":true}`, `{"returnImmediately":true,"maxEvents":0,"ack":["x"],"setErrs":{"y":{"err":"e",` +
			`"description":"\u001b[2J"}}}`,
		`{"maxEvents":-1}`, `{"ack":null}`, `{"ack":["x","x"],"ack":[]}`, `[]`,
		`{"returnImmediately":true,"maxEvents":1e300}`,
	} {
		f.Add(seed)
	}
	r := apitest.NewTransmittingRig(f)
	f.Fuzz(func(t *testing.T, body string) {
		if !strings.Contains(body, `"returnImmediately":true`) {
			return // would wait, as it should
		}
		r := r.For(t)
		if rec := pollAs(r, apitest.ReceiverToken, body); rec.Code != http.StatusOK && rec.Code != http.StatusAccepted &&
			rec.Code != http.StatusBadRequest && rec.Code != http.StatusRequestEntityTooLarge {
			t.Fatalf("%q: %d %s", body, rec.Code, rec.Body)
		}
	})
}
