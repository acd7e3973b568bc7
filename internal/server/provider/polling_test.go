package provider_test

import (
	"encoding/json/v2"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/internal/server/httpapi"
	"rescind/internal/server/provider"
	"rescind/internal/server/ssf"
	"rescind/internal/testing/apitest"
	"rescind/internal/testing/fixtures"
)

// polled is a transmitter that is polled over HTTP: it offers its events until
// they are acknowledged or refused.
type polled struct {
	t      testing.TB
	server *httptest.Server

	mu     sync.Mutex
	sets   map[string]string
	errs   map[string]ssf.Refusal
	acked  []string
	change chan struct{} // holds one notice of a change
}

func newPolled(t testing.TB) *polled {
	p := &polled{t: t, sets: map[string]string{}, errs: map[string]ssf.Refusal{}, change: make(chan struct{}, 1)}
	p.server = httptest.NewServer(p)
	t.Cleanup(p.server.Close)
	return p
}

func (p *polled) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var poll struct {
		Ack     []string               `json:"ack"`
		SetErrs map[string]ssf.Refusal `json:"setErrs"`
	}
	if r.Header.Get("Authorization") != "Bearer poll-secret" || json.UnmarshalRead(r.Body, &poll) != nil {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range poll.Ack {
		delete(p.sets, id)
		p.acked = append(p.acked, id)
	}
	for id, why := range poll.SetErrs {
		delete(p.sets, id)
		p.errs[id] = why
	}
	w.Header().Set("Content-Type", "application/json")
	if err := json.MarshalWrite(w, map[string]any{"sets": p.sets}); err != nil {
		p.t.Error(err)
	}
	select {
	case p.change <- struct{}{}:
	default:
	}
}

func (p *polled) offer(id, raw string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sets[id] = raw
}

// emptied waits until every event is acknowledged or refused, and returns both.
func (p *polled) emptied() (acked []string, errs map[string]ssf.Refusal) {
	p.t.Helper()
	for deadline := time.After(fixtures.Patience); ; {
		p.mu.Lock()
		if len(p.sets) == 0 {
			defer p.mu.Unlock()
			return slices.Clone(p.acked), maps.Clone(p.errs)
		}
		p.mu.Unlock()
		select {
		case <-p.change:
		case <-deadline:
			p.t.Fatal("the events were not taken in time")
		}
	}
}

// poll has r poll p until the test ends.
func poll(r *apitest.Rig, p *polled) *ssf.Poller {
	r.T.Helper()
	poller, err := ssf.StartPoller(ssf.Stream{
		Issuer: apitest.Issuer, URL: p.server.URL + "/poll", Take: r.API.TakeEvent, Logger: r.Config.Logger,
		Token: func() (string, error) { return "poll-secret", nil },
	})
	if err != nil {
		r.T.Fatal(err)
	}
	r.T.Cleanup(poller.Close)
	return poller
}

// TestPolledEventsEndSessions, with what a transmitter may send beside them.
func TestPolledEventsEndSessions(t *testing.T) {
	r, p := eventRig(t), newPolled(t)
	raw := func(id string, c jwt.MapClaims) string { c["jti"] = id; return apitest.Sign(t, "secevent+jwt", c) }
	good := raw("forged", apitest.Event(apitest.AccountDisabled, apitest.BySub))
	p.offer("session", raw("session",
		apitest.Event(apitest.SessionRevoked,
			apitest.Object{"format": "complex", "session": apitest.Object{"format": "opaque", "id": "session-7"}})))
	p.offer("subject", raw("subject", apitest.Event(apitest.AccountDisabled, apitest.BySub)))
	p.offer("verification",
		raw("verification", apitest.Event(apitest.Verification, nil, "events",
			apitest.Object{apitest.Verification: apitest.Object{"state": "s"}})))
	p.offer("unknown", raw("unknown", apitest.Event("https://example.com/other", apitest.BySub)))
	for id, c := range map[string]struct{ raw, code string }{
		"forged": {good[:len(good)-6] + "AAAAAA", "invalid_key"},
		"aud":    {raw("aud", apitest.Event(apitest.AccountDisabled, apitest.BySub, "aud", "other")), "invalid_audience"},
		"iss": {raw("iss", apitest.Event(apitest.AccountDisabled, apitest.BySub, "iss", "https://other.example")),
			"invalid_issuer"},
		"name":   {raw("another", apitest.Event(apitest.AccountDisabled, apitest.BySub)), "invalid_request"},
		"access": {apitest.AccessToken(t, "jti", "access", "aud", apitest.EventAudience), "invalid_request"},
		"foreign": {
			raw("foreign", apitest.Event(apitest.AccountDisabled,
				apitest.Object{"format": "iss_sub", "iss": "https://other.example", "sub": "bob"})),
			"invalid_request",
		},
		"garbage": {"x", "invalid_request"},
		"long":    {strings.Repeat("x", 60_000), "invalid_request"},
	} {
		p.offer(id, c.raw)
		defer func() {
			if got := p.errs[id]; got.Code != c.code || got.Description == "" {
				t.Errorf("%s: %+v, want %s", id, got, c.code)
			}
		}()
	}
	poller := poll(r, p)
	acked, errs := p.emptied()
	if slices.Sort(acked); !slices.Equal(acked, []string{"session", "subject", "unknown", "verification"}) ||
		len(errs) != 8 {
		t.Errorf("acknowledged %q, refused %v", acked, errs)
	}
	poller.Close()
	var got []string
	for _, c := range r.Node.Calls() {
		got = append(got, c.Rev.Scope.String()+" "+c.Rev.Issuer+" "+c.Rev.ID)
	}
	if slices.Sort(got); !slices.Equal(got,
		[]string{"sid " + apitest.Issuer + " session-7", "sub " + apitest.Issuer + " alice"}) {
		t.Errorf("revoked %q", got)
	}
	for _, secret := range []string{"poll-secret", "alice", "session-7", good} {
		if strings.Contains(r.Log.String(), secret) {
			t.Errorf("the log has %q", secret)
		}
	}
	if log := r.Log.String(); strings.Count(log, `"endpoint":"poll"`) != 2 ||
		!strings.Contains(log, `"remote":"`+apitest.Issuer) {
		t.Errorf("the audit log says\n%s", log)
	}
}

// TestPolledEventsThatCannotBeKept stay with the transmitter until the node takes
// them.
func TestPolledEventsThatCannotBeKept(t *testing.T) {
	t.Parallel()
	r, p := eventRig(t), newPolled(t)
	r.Node.Err = rescind.ErrFull
	p.offer("event-1", apitest.Sign(t, "secevent+jwt", apitest.Event(apitest.AccountDisabled, apitest.BySub)))
	poller := poll(r, p)
	fixtures.Eventually(t, "the poller tries the event", func() bool { return poller.Stats().Kept > 0 })
	if p.mu.Lock(); len(p.sets) != 1 {
		t.Error("the event has gone, though nothing is revoked")
	}
	p.mu.Unlock()
	poller.Close() // as in a restart
	r.Node.Err = nil
	poll(r, p)
	if acked, errs := p.emptied(); len(acked) != 1 || len(errs) != 0 {
		t.Errorf("acknowledged %q, refused %v", acked, errs)
	}
	apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t), "", ""), http.StatusUnauthorized)
}

// TestEventsMayNameOthersWhereConfigured: a transmitter that is not the issuer of
// the tokens.
func TestEventsMayNameOthersWhereConfigured(t *testing.T) {
	const other = "https://other.example"
	session := apitest.Object{"format": "opaque", "id": "s"}
	about := []apitest.Object{
		{"format": "iss_sub", "iss": other, "sub": "bob"},
		{"format": "complex", "session": session, "user": apitest.Object{"format": "iss_sub", "iss": other, "sub": "bob"}},
		{"format": "complex", "session": session, "tenant": apitest.Object{"format": "uri", "uri": other}},
	}
	r := apitest.New(t, func(c *httpapi.Config) {
		c.Providers = map[string]provider.Settings{
			apitest.Issuer: {EventAudience: []string{apitest.EventAudience}, EventSubjects: []string{other}},
		}
	})
	for _, subject := range about {
		apitest.WantStatus(t, r.Pushed(apitest.Event(apitest.SessionRevoked, subject)), http.StatusAccepted)
		apitest.WantStatus(t, eventRig(t).Pushed(apitest.Event(apitest.SessionRevoked, subject)), http.StatusBadRequest)
	}
	for _, c := range r.Node.Calls() {
		if c.Rev.Issuer != other {
			t.Errorf("revoked for %s", c.Rev.Issuer)
		}
	}
}

func TestPollMetrics(t *testing.T) {
	r := apitest.New(t, func(c *httpapi.Config) {
		c.EventPolls = func() []ssf.PollStats {
			return []ssf.PollStats{
				{
					Issuer: "https://a", Polls: 3, Failed: 2, Taken: 5, Kept: 1,
					Refused: map[string]uint64{"invalid_key": 4}, Last: time.Now().Add(-time.Hour),
				},
				{Issuer: "https://b"},
			}
		}
	})
	body := apitest.Scrape(t, r)
	apitest.WantLines(t, body, `rescind_event_polls_total{transmitter="https://a"} 3`,
		`rescind_event_poll_failures_total{transmitter="https://a"} 2`,
		`rescind_events_polled_total{result="taken",transmitter="https://a"} 5`,
		`rescind_events_polled_total{result="kept",transmitter="https://a"} 1`,
		`rescind_events_polled_total{result="invalid_key",transmitter="https://a"} 4`,
		`rescind_events_polled_total{result="access_denied",transmitter="https://a"} 0`,
		`rescind_event_poll_age_seconds{transmitter="https://b"} +Inf`)
	if !strings.Contains(body, `rescind_event_poll_age_seconds{transmitter="https://a"} 3600`) {
		t.Error(body)
	}
}
