package ssf_test

import (
	"bufio"
	"encoding/json/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind/internal/base/problem"
	"rescind/internal/server/httpapi"
	"rescind/internal/server/provider"
	"rescind/internal/server/ssf"
	"rescind/internal/server/wire"
	"rescind/internal/testing/apitest"
	"rescind/internal/testing/fixtures"
	"rescind/token"
)

func pollAs(r *apitest.Rig, raw, request string) *httptest.ResponseRecorder {
	r.T.Helper()
	return r.Do("POST", ssf.PollPath, raw, "application/json", request)
}

// offered polls until n events wait, and returns them.
func offered(r *apitest.Rig, n int) map[string]string {
	r.T.Helper()
	var sets map[string]string
	fixtures.Eventually(r.T, "the events are offered", func() bool {
		rec := pollAs(r, apitest.ReceiverToken, `{}`) // waits for the first
		apitest.WantStatus(r.T, rec, http.StatusOK)
		sets = apitest.Decode[struct {
			Sets map[string]string `json:"sets"`
		}](r.T, rec.Body).Sets
		return len(sets) >= n
	})
	return sets
}

// TestWhatIsRevokedIsTold, by whatever way, and can be verified with our keys.
func TestWhatIsRevokedIsTold(t *testing.T) {
	t.Parallel()
	r := apitest.NewTransmittingRig(t)
	apitest.WantStatus(t, r.Do("DELETE", "/v1/session", apitest.AccessToken(t, "sid", "s-1"), "", ""), http.StatusOK)
	apitest.WantStatus(t, r.Do("DELETE", "/v1/sessions", apitest.AccessToken(t, "sub", "bob", "sid", "s-2"), "", ""),
		http.StatusOK)
	apitest.WantStatus(t, r.Post("/v1/revocations", `{"scope":"sub","id":"carol"}`), http.StatusCreated)
	apitest.WantStatus(t, r.Post("/v1/revocations", `{"scope":"client_id","id":"c"}`),
		http.StatusCreated) // no session, so no event
	apitest.WantStatus(t, r.Do("POST", "/v1/revocations/bulk", apitest.AdminToken,
		"application/x-ndjson", `{"scope":"sid","id":"s-3"}`+"\n"), http.StatusOK)
	apitest.WantStatus(t, r.Pushed(apitest.Event(apitest.AccountDisabled,
		apitest.Object{"format": "opaque", "id": "dave"})), http.StatusAccepted)
	if got := r.Logout(apitest.Sign(t, "logout+jwt", apitest.LogoutClaims("sid", "s-4"))); got != http.StatusOK {
		t.Fatal(got)
	}
	sets := offered(r, 6)
	jwks, err := r.Config.JWKS()
	if err != nil {
		t.Fatal(err)
	}
	v, err := token.NewVerifier(t.Context(), token.VerifierConfig{
		Checker: r.Node,
		Issuers: []token.TrustedIssuer{{Issuer: apitest.TransmitterName, JWKS: jwks, Algorithms: []string{"ES256"},
			EventsOnly: true}},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer v.Close()
	var all strings.Builder
	for id, raw := range sets {
		verified, err := v.VerifyIgnoringRevocation(raw,
			token.Inspection{WithoutExp: time.Hour, Types: []string{token.TypeEvent},
				Audience: []string{apitest.EventAudience}})
		if err != nil || verified.Token.ID != id {
			t.Fatalf("%v, %s", err, raw)
		}
		var c apitest.Object
		if err := (*token.Verified)(verified).Decode(&c); err != nil || c["sub"] != nil || c["exp"] != nil {
			t.Errorf("%v %v", c, err)
		}
		sub, _ := json.Marshal(c["sub_id"])
		all.Write(sub)
	}
	for _, want := range []string{"s-1", "bob", "carol", "s-3", "dave", "s-4"} {
		if n := strings.Count(all.String(), `"`+want+`"`); n != 1 {
			t.Errorf("%s is told %d times of %d events", want, n, len(sets))
		}
	}
	if len(sets) != 6 {
		t.Errorf("%d events", len(sets))
	}
	apitest.WantLines(t, apitest.Scrape(t, r), `rescind_events_waiting{receiver="poller"} 6`,
		`rescind_events_waiting{receiver="origin"} 4`, // not of its own event and logout token
		`rescind_event_deliveries_total{receiver="poller",result="delivered"} 0`)
	ids, _ := json.Marshal(map[string]any{"maxEvents": 0, "ack": keysOf(sets)})
	apitest.WantStatus(t, pollAs(r, apitest.ReceiverToken, string(ids)), http.StatusOK)
	apitest.WantLines(t, apitest.Scrape(t, r), `rescind_events_waiting{receiver="poller"} 0`,
		`rescind_event_deliveries_total{receiver="poller",result="delivered"} 6`)
}

func keysOf(m map[string]string) (keys []string) {
	for k := range m {
		keys = append(keys, k)
	}
	return keys
}

// TestPollsAreForReceivers alone.
func TestPollsAreForReceivers(t *testing.T) {
	r := apitest.NewTransmittingRig(t)
	for _, path := range []string{ssf.PollPath, ssf.VerifyPath} {
		for _, raw := range []string{"", "x", apitest.AdminToken, apitest.AccessToken(t)} {
			rec := r.Do("POST", path, raw, "application/json", `{}`)
			apitest.WantProblem(t, rec, problem.Receiver, "")
			if got := rec.Header().Get("WWW-Authenticate"); !strings.HasPrefix(got, "Bearer") ||
				strings.Contains(got, "invalid_token") != (raw != "") {
				t.Error(got)
			}
		}
		apitest.WantProblem(t, apitest.New(t).Do("POST", path, apitest.ReceiverToken, "application/json", `{}`),
			problem.NotFound, "")
	}
	apitest.WantProblem(t, pollAs(r, apitest.ReceiverToken, `{"ack":7}`), problem.Malformed, "")
	apitest.WantProblem(t, pollAs(r, apitest.ReceiverToken, `{"ack":["`+strings.Repeat("x", wire.MaxBody)+`"]}`),
		problem.TooLarge, "")
	apitest.WantProblem(t, r.Do("POST", ssf.PollPath, apitest.ReceiverToken, "text/plain", `{}`), problem.MediaType, "")
	apitest.WantStatus(t, pollAs(r, apitest.ReceiverToken, `{"returnImmediately":true}`), http.StatusOK)
}

func TestVerificationIsSent(t *testing.T) {
	r := apitest.NewTransmittingRig(t)
	verify := func(body string) *httptest.ResponseRecorder {
		return r.Do("POST", ssf.VerifyPath, apitest.ReceiverToken, "application/json", body)
	}
	apitest.WantStatus(t, verify(`{"stream_id":"poller","state":"of-mine"}`), http.StatusNoContent)
	apitest.WantProblem(t, verify(`{"stream_id":"origin"}`), problem.NotFound, "")
	apitest.WantProblem(t, verify(`{"state":"`+strings.Repeat("x", 1025)+`"}`), problem.InvalidField, "state")
	apitest.WantProblem(t, verify(`{"else":1}`), problem.InvalidField, "else")
	for _, raw := range offered(r, 1) {
		// Our own receiver takes it, and ends nothing.
		own := apitest.New(t, func(c *httpapi.Config) {
			c.Providers = map[string]provider.Settings{
				apitest.TransmitterName: {EventAudience: []string{apitest.EventAudience}},
			}
		})
		jwks, err := r.Config.JWKS()
		if err != nil {
			t.Fatal(err)
		}
		if err := own.Config.Verifier.SetIssuers([]token.TrustedIssuer{
			{Issuer: apitest.TransmitterName, JWKS: jwks, Algorithms: []string{"ES256"}, EventsOnly: true},
		}); err != nil {
			t.Fatal(err)
		}
		apitest.WantStatus(t, own.Push(raw), http.StatusAccepted)
	}
}

func TestSSFConfiguration(t *testing.T) {
	apitest.WantProblem(t, apitest.New(t).Do("GET", "/.well-known/ssf-configuration", "", "", ""), problem.NotFound, "")
	rec := apitest.NewTransmittingRig(t).Do("GET", "/.well-known/ssf-configuration", "", "", "")
	apitest.WantStatus(t, rec, http.StatusOK)
	const want = `{"spec_version":"1_0","issuer":"https://rescind.example",` +
		`"jwks_uri":"https://rescind.example/.well-known/jwks.json",` +
		`"delivery_methods_supported":["urn:ietf:rfc:8935","urn:ietf:rfc:8936"],` +
		`"configuration_endpoint":"https://rescind.example/v1/security-events/stream",` +
		`"status_endpoint":"https://rescind.example/v1/security-events/status",` +
		`"verification_endpoint":"https://rescind.example/v1/security-events/verify",` +
		`"authorization_schemes":[{"spec_urn":"urn:ietf:rfc:6749"},{"spec_urn":"urn:ietf:rfc:6750"}],` +
		`"default_subjects":"ALL"}` + "\n"
	if got := rec.Body.String(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// TestALongPollOutlastsTheServersDeadlines, and ends when the node drains.
func TestALongPollOutlastsTheServersDeadlines(t *testing.T) {
	t.Parallel()
	synctest.Test(t, testALongPollOutlastsTheServersDeadlines)
}

func testALongPollOutlastsTheServersDeadlines(t *testing.T) {
	r := apitest.NewTransmittingRig(t)
	server := httpapi.NewServer("", r.API.Handler(), nil)
	server.ReadTimeout, server.WriteTimeout = 1500*time.Millisecond, 1500*time.Millisecond
	client := apitest.ServeInMemory(t, server)
	ask := func() <-chan string {
		answer := make(chan string, 1)
		req, err := http.NewRequest("POST", "http://node"+ssf.PollPath, strings.NewReader(`{}`))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Authorization", "Bearer "+apitest.ReceiverToken)
		req.Header.Set("Content-Type", "application/json")
		go func() {
			resp, err := client.Do(req)
			if err != nil {
				answer <- err.Error()
				return
			}
			defer resp.Body.Close()
			line, _ := bufio.NewReader(resp.Body).ReadString(0)
			answer <- line
		}()
		return answer
	}
	polled := ask()
	select {
	case got := <-polled:
		t.Fatalf("it ended with %s", got)
	case <-time.After(4 * time.Second): // more than twice the deadlines
	}
	apitest.WantStatus(t, r.Post("/v1/revocations", `{"scope":"sub","id":"carol"}`), http.StatusCreated)
	if got := <-polled; !strings.HasPrefix(got, `{"sets":{"1-`) {
		t.Fatal(got)
	}
	ids, _ := json.Marshal(map[string]any{"maxEvents": 0, "ack": keysOf(offered(r, 1))})
	pollAs(r, apitest.ReceiverToken, string(ids))
	polled = ask()
	synctest.Wait() // The poll is open.
	r.API.Drain()
	select {
	case got := <-polled:
		if got != `{"sets":{}}`+"\n" {
			t.Error(got)
		}
	case <-time.After(10 * time.Second):
		t.Fatal("the drain ends no poll")
	}
}
