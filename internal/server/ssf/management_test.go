package ssf_test

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/internal/server/httpapi"
	"rescind/internal/server/ssf"
	"rescind/internal/testing/apitest"
	"rescind/internal/testing/fixtures"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/signing"
)

// Explain and MaxLifetime make the fake an ssf.Node.
type streamNode struct{ *apitest.FakeNode }

func (streamNode) MaxLifetime() time.Duration { return 30 * 24 * time.Hour }

func (n streamNode) Explain(t rescind.Token) []rescind.Finding {
	n.Mu.Lock()
	defer n.Mu.Unlock()
	r, held := n.Records[rescind.Key{Scope: rescind.ScopeJTI, Issuer: t.Issuer, ID: t.ID}]
	return []rescind.Finding{{Scope: rescind.ScopeJTI, Record: r, Held: held}}
}

// managed returns an API on node, with a transmitter of its own whose receiver creates its stream.
func managed(t *testing.T, node *apitest.FakeNode, push string) *apitest.Rig {
	quiet := slog.New(slog.DiscardHandler)
	keys, _ := signing.Generate()
	log, err := ssf.OpenLog(t.TempDir(), quiet)
	if err != nil {
		t.Fatal(err)
	}
	tx, err := ssf.NewTransmitter(ssf.TransmitterConfig{
		Issuer: apitest.TransmitterName, Signer: keys, Log: log, Node: streamNode{node}, Logger: quiet,
		Receivers: []ssf.Receiver{{
			Name: "shop", Audience: apitest.EventAudience, Push: push, Client: "app", ClientIssuer: apitest.Issuer,
			CreatesStream: true,
		}},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tx.Close(); log.Close() })
	return apitest.New(t, func(c *httpapi.Config) {
		c.Transmitter = tx
		c.Sessions, _ = issuer.New(issuer.Config{Issuer: apitest.TransmitterName, Keys: keys, Checker: node, Revoker: node})
		trusted := token.TrustedIssuer{Issuer: apitest.Issuer, Algorithms: []string{"HS256"}, HS256Secret: apitest.Secret}
		trusted.Audience = []string{"api"}
		if err := c.Verifier.SetIssuers([]token.TrustedIssuer{trusted, c.Sessions.Trust()}); err != nil {
			t.Fatal(err)
		}
	})
}

// TestStreamManagement: each request goes to another transmitter than the one before.
func TestStreamManagement(t *testing.T) {
	t.Parallel()
	const change = "https://schemas.openid.net/secevent/caep/event-type/credential-change"
	pushed := make(chan string, 8)
	shop := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		pushed <- string(body)
		w.WriteHeader(http.StatusAccepted)
	}))
	defer shop.Close()
	node := apitest.NewFakeNode()
	nodes := []*apitest.Rig{managed(t, node, shop.URL), managed(t, node, shop.URL)}
	manage, read := apitest.AccessToken(t, "scope", "ssf.manage"), apitest.AccessToken(t, "scope", "ssf.read")
	push := `{"stream_id":"shop","delivery":{"method":"urn:ietf:rfc:8935","endpoint_url":"%s"%s}}`
	for i, c := range []struct {
		method, path, token, body string
		status                    int
		says                      string
	}{
		{"GET", "stream", apitest.AccessToken(t, "scope", "ssf.manage", "client_id", "other"), "", 401, ""},
		{"GET", "stream", apitest.AccessToken(t), "", 403, ""},
		{"GET", "stream", read, "", 200, "[]"},
		{"POST", "poll", manage, "{}", 404, ""},
		{"POST", "verify", manage, "{}", 404, ""},
		{"POST", "stream", read, "{}", 403, ""},
		{"POST", "stream", manage, fmt.Sprintf(push, "https://inside.example", ""), 400, "endpoint_url"},
		{"POST", "stream", manage, fmt.Sprintf(push, shop.URL, `,"authorization_header":"x"`), 400, "token-file"},
		{"POST", "stream", manage, `{"description":"ours"}`, 201, apitest.TransmitterName + ssf.PollPath},
		{"POST", "stream", manage, "{}", 409, ""},
		{"POST", "status", manage, `{"stream_id":"shop"}`, 400, ""},
		{"POST", "status", manage, `{"stream_id":"shop","status":"paused"}`, 200, ""},
		{"PUT", "stream", manage, `{"stream_id":"shop"}`, 200, ""},
		{"GET", "status?stream_id=shop", read, "", 200, "paused"},
		{"DELETE", "stream?stream_id=other", manage, "", 404, ""},
		{"DELETE", "stream?stream_id=shop", manage, "", 204, ""},
		{"GET", "stream?stream_id=shop", read, "", 404, ""},
		{"POST", "stream", manage, `{"events_requested":["` + change + `","urn:unknown"]}`, 201, ""},
		{"PATCH", "stream", manage, fmt.Sprintf(push, shop.URL, ""), 200, `"events_delivered":["` + change + `"]`},
	} {
		rec := nodes[i%2].Do(c.method, "/v1/security-events/"+c.path, c.token, "application/json", c.body)
		if rec.Code != c.status || !strings.Contains(rec.Body.String(), c.says) {
			t.Fatalf("step %d, %s %s: %d %s", i, c.method, c.path, rec.Code, rec.Body)
		}
	}
	if len(node.Records) != 1 {
		t.Errorf("the changes of one stream have added %d records, want 1", len(node.Records))
	}
	apitest.WantStatus(t, nodes[1].Post("/v1/subjects/ada/password-changed", "{}"), http.StatusOK)
	select {
	case raw := <-pushed:
		set := jwt.MapClaims{}
		jwt.NewParser().ParseUnverified(raw, set)
		event, _ := set["events"].(map[string]any)[change].(map[string]any)
		if event["credential_type"] != "password" || event["change_type"] != "update" || event["reason_admin"] == nil {
			t.Errorf("the event is %v", set)
		}
	case <-time.After(fixtures.Patience):
		t.Fatal("nothing is pushed")
	}
}
