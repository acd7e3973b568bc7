package httpapi

import (
	"crypto/sha256"
	"encoding/hex"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cluster"
	"rescind/httpapi/provider"
	"rescind/httpapi/revoke"
	"rescind/httpapi/ssf"
	"rescind/internal/problem"
	"rescind/token"
	"rescind/token/signing"
)

const (
	suspendAlice   = "/v1/subjects/alice/suspend"
	reinstateAlice = "/v1/subjects/alice/reinstate"
	accountEnabled = "https://schemas.openid.net/secevent/risc/event-type/account-enabled"
)

// suspensionRig returns an API on a real node.
func suspensionRig(t *testing.T, change ...func(*Config)) (*rig, *cluster.Node) {
	t.Helper()
	node, err := cluster.Open(t.Context(), cluster.Config{DataDir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Close() })
	return newRig(t, append(change, func(c *Config) { c.Node, c.Verifier = node, newVerifier(t, node) })...), node
}

// wantRefusal checks that raw is refused for the given reason.
func (r *rig) wantRefusal(raw, reason string) {
	r.t.Helper()
	rec := r.do("GET", "/v1/check", raw, "", "")
	wantStatus(r.t, rec, http.StatusUnauthorized)
	if got := decode[problem.Body](r.t, rec.Body).Reason; got != reason {
		r.t.Errorf("the token is refused as %q, want %q", got, reason)
	}
}

func TestSuspendAndReinstate(t *testing.T) {
	t.Parallel()
	r, _ := suspensionRig(t)
	before := accessToken(t)
	wantStatus(t, r.do("POST", suspendAlice, before, "", ""), http.StatusUnauthorized)
	r.wantCheck(before, http.StatusOK)

	until := time.Now().Add(time.Hour).Truncate(time.Second).UTC()
	rec := r.post(suspendAlice, `{"until":"`+until.Format(time.RFC3339)+`","reason":"chargeback"}`)
	wantStatus(t, rec, http.StatusCreated)
	if got := decode[revoke.Receipt](t, rec.Body); got.Until == nil || !got.Until.Equal(until) || got.Warnings != nil {
		t.Errorf("receipt %+v", got)
	}
	ahead := accessToken(t, "iat", time.Now().Unix()+10) // from an issuer whose clock is ahead
	r.wantRefusal(before, "suspended")
	r.wantRefusal(ahead, "suspended")
	r.wantCheck(accessToken(t, "sub", "bob"), http.StatusOK)
	explained := r.post("/v1/explain", `{"token":"`+ahead+`"}`).Body.String()
	if !strings.Contains(explained, `"suspended_until":"`+until.Format(time.RFC3339)) {
		t.Errorf("the explanation lacks the suspension: %s", explained)
	}

	wantStatus(t, r.do("POST", reinstateAlice, testAdmin, "", ""), http.StatusCreated)
	r.wantRefusal(before, "revoked")
	r.wantRefusal(ahead, "revoked")
	r.wantCheck(accessToken(t, "iat", time.Now().Unix()+12), http.StatusOK)
	for _, want := range []string{`"msg":"suspended"`, `"reason":"chargeback"`, `"until":"`, `"msg":"reinstated"`} {
		if log := r.log.String(); !strings.Contains(log, want) || strings.Contains(log, "alice") {
			t.Errorf("the audit log lacks %s, or names the subject: %s", want, log)
		}
	}
}

func TestSuspensionRequestsAreChecked(t *testing.T) {
	t.Parallel()
	r, _ := suspensionRig(t)
	for _, c := range []struct{ path, body, field string }{
		{suspendAlice, `{"until":"2001-01-01T00:00:00Z"}`, "until"},
		{suspendAlice, `{"until":"2100-01-01T00:00:00Z"}`, "until"},
		{suspendAlice, `{"iss":""}`, "iss"},
		{suspendAlice, `{"reason":"` + strings.Repeat("x", 513) + `"}`, "reason"},
		{suspendAlice + "?ack=most", `{}`, "ack"},
		{"/v1/subjects/a%00b/suspend", `{}`, "sub"},
		{reinstateAlice, `{"until":"2030-01-01T00:00:00Z"}`, "until"},
	} {
		wantProblem(t, r.post(c.path, c.body), problem.InvalidField, c.field)
	}
	r.wantCheck(accessToken(t), http.StatusOK)
	for path, warning := range map[string]string{
		reinstateAlice: "was not suspended", "/v1/subjects/alice%0A/suspend": "line feed",
	} {
		got := decode[revoke.Receipt](t, r.post(path, `{}`).Body)
		if len(got.Warnings) != 1 || !strings.Contains(got.Warnings[0], warning) {
			t.Errorf("%s: warnings %q", path, got.Warnings)
		}
	}
	r.wantCheck(accessToken(t), http.StatusOK)
	wantStatus(t, newRig(t).post(suspendAlice, `{}`), http.StatusNotImplemented) // a node of an embedder's own
}

func TestSuspendInTheDashboard(t *testing.T) {
	t.Parallel()
	r, node := suspensionRig(t)
	cookie, end := r.signIn(testAdmin), time.Now().Add(time.Hour).Truncate(time.Minute).UTC()
	until := end.Format("2006-01-02T15:04")
	for _, step := range []struct {
		choice, until, shows string
		want                 time.Time
	}{
		{"sub", until, "only a suspension can have an end", time.Time{}},
		{"suspend", "2001-01-01T00:00", "within the next five years", time.Time{}},
		{"suspend", until, "<h2>Suspended</h2>", end},
		{"reinstate", "", "<h2>Reinstated</h2>", time.Time{}},
	} {
		form := url.Values{"scope": {step.choice}, "token": {accessToken(t)}, "until": {step.until}, "ack": {"all"}}
		if page := r.revokeByForm(cookie, form).Body.String(); !strings.Contains(page, step.shows) {
			t.Errorf("%s: the page lacks %q: %s", step.choice, step.shows, page)
		}
		if got, _ := node.SuspendedUntil(testIssuer, "alice"); !got.Equal(step.want) {
			t.Errorf("%s: suspended until %v, want %v", step.choice, got, step.want)
		}
	}
}

func TestAccountEventsSuspendBySetting(t *testing.T) {
	t.Parallel()
	now := time.Now().Unix()
	for _, setting := range []bool{false, true} {
		r, node := suspensionRig(t, func(c *Config) {
			c.Providers = map[string]provider.Settings{
				testIssuer: {EventAudience: []string{receiver}, EventsSuspend: setting},
			}
		})
		for _, step := range []struct {
			what, kind, id string
			at             int64
			suspended      bool
		}{
			{"disabled", disabled, "1", now - 20, true},
			{"an earlier enabling arrives late", accountEnabled, "0", now - 30, true},
			{"enabled in the same second", accountEnabled, "2", now - 20, false},
			{"the first event again", disabled, "1", now - 20, false},
			{"an earlier disabling arrives late", disabled, "3", now - 25, false},
			{"disabled again", disabled, "4", now - 10, true},
		} {
			wantStatus(t, r.pushed(event(step.kind, bySub, "jti", step.id, "iat", step.at)), http.StatusAccepted)
			if _, suspended := node.SuspendedUntil(testIssuer, "alice"); suspended != (setting && step.suspended) {
				t.Errorf("events-suspend %v, %s: suspended is %v", setting, step.what, suspended)
			}
		}
		r.wantCheck(accessToken(t, "iat", now-11), http.StatusUnauthorized)
	}
}

func TestSuspensionsAreTransmittedBySetting(t *testing.T) {
	t.Parallel()
	quiet, secret := slog.New(slog.DiscardHandler), sha256.Sum256([]byte(receiverToken))
	keys, err := signing.Generate()
	if err != nil {
		t.Fatal(err)
	}
	for setting, want := range map[bool][]string{
		false: {sessionRevoked, sessionRevoked},
		true:  {sessionRevoked, sessionRevoked, disabled, accountEnabled},
	} {
		log, err := ssf.OpenLog(t.TempDir(), quiet)
		if err != nil {
			t.Fatal(err)
		}
		defer log.Close()
		tx, err := ssf.NewTransmitter(ssf.TransmitterConfig{
			Issuer: ourName, Signer: keys, Log: log, Logger: quiet,
			Receivers: []ssf.Receiver{
				{Name: "poller", Audience: receiver, SHA256: hex.EncodeToString(secret[:]), Suspensions: setting},
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		defer tx.Close()
		r, _ := suspensionRig(t, func(c *Config) { c.Transmitter = tx })
		wantStatus(t, r.post(suspendAlice, `{}`), http.StatusCreated)
		wantStatus(t, r.post(reinstateAlice, `{}`), http.StatusCreated)
		timed := `{"until":"` + time.Now().Add(time.Hour).Format(time.RFC3339) + `"}` // no event would report its end
		wantStatus(t, r.post(suspendAlice, timed), http.StatusCreated)
		var got []string
		for _, raw := range r.offered(len(want)) {
			claims := jwt.MapClaims{}
			if _, _, err := jwt.NewParser().ParseUnverified(raw, claims); err != nil {
				t.Fatal(err)
			}
			got = slices.AppendSeq(got, maps.Keys(claims["events"].(map[string]any)))
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("suspensions %v: the receiver gets %q", setting, got)
		}
	}
}

func TestDecisionsReachASuspensionFromBeforeAnAlias(t *testing.T) {
	t.Parallel()
	until := time.Now().Add(time.Hour).Truncate(time.Second).UTC()
	for _, c := range []struct {
		alias, path, body string
		want              time.Time
	}{
		{testIssuer, reinstateAlice, `{"iss":"new"}`, time.Time{}},
		{testIssuer, reinstateAlice, `{"iss":"` + testIssuer + `"}`, time.Time{}},
		{"https://app.test/*", reinstateAlice, `{"iss":"https://app.test/login"}`, time.Time{}},
		{testIssuer, suspendAlice, `{"iss":"new","until":"` + until.Format(time.RFC3339) + `"}`, until},
	} {
		r, node := suspensionRig(t)
		old := strings.Replace(c.alias, "*", "login", 1)
		wantStatus(t, r.post(suspendAlice, `{"iss":"`+old+`"}`), http.StatusCreated)
		during := accessToken(t, "iss", old)
		if err := r.api.cfg.Verifier.SetIssuers([]token.TrustedIssuer{{
			Issuer: "new", IssuerAliases: []string{c.alias}, Algorithms: []string{"HS256"}, HS256Secret: testKey,
		}}); err != nil {
			t.Fatal(err)
		}
		r.wantRefusal(during, "suspended")

		rec := r.post(c.path, c.body)
		if wantStatus(t, rec, http.StatusCreated); strings.Contains(rec.Body.String(), "not suspended") {
			t.Errorf("%+v: %s", c, rec.Body)
		}
		if _, suspended := node.SuspendedUntil(old, "alice"); suspended {
			t.Errorf("%+v: the subject stays suspended under the alias", c)
		}
		if got, _ := node.SuspendedUntil("new", "alice"); !got.Equal(c.want) {
			t.Errorf("%+v: suspended until %v", c, got)
		}
		r.wantCheck(during, http.StatusUnauthorized)
	}
}
