package apitest

import (
	"bytes"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"rescind/cluster"
	"rescind/internal/logout"
	"rescind/internal/server/httpapi"
)

// Rig is an API with a fake node behind it and a log that can be searched.
type Rig struct {
	T        testing.TB
	Node     *FakeNode
	API      *httpapi.API
	Config   httpapi.Config // what the API was created with
	Log      *LogBuffer
	Listener http.Handler // the handler that gets the requests; nil means Handler
	Handler  http.Handler // serves all endpoints
}

// LogBuffer collects log lines of concurrent requests.
type LogBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *LogBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *LogBuffer) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.b.Reset()
}

func (l *LogBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// New returns an API with an admin token; change alters its configuration.
func New(t testing.TB, change ...func(*httpapi.Config)) *Rig {
	t.Helper()
	r := &Rig{T: t, Node: NewFakeNode(), Log: new(LogBuffer)}
	cfg := httpapi.Config{
		Node:       r.Node,
		Verifier:   NewVerifier(t, r.Node),
		Issuer:     Issuer,
		AdminToken: []byte(AdminToken),
		Version:    "v0.0.0-test",
		Logger:     slog.New(slog.NewJSONHandler(r.Log, &slog.HandlerOptions{Level: slog.LevelDebug})),
	}
	for _, f := range change {
		f(&cfg)
	}
	if _, isReal := cfg.Node.(*cluster.Node); isReal && cfg.AckTimeout == 0 {
		cfg.AckTimeout = logout.MaxWait // A busy machine can exceed the default.
	}
	api, err := httpapi.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	r.API, r.Handler = api, api.Handler()
	r.Config = cfg
	r.Log.Reset() // New has warned of the methods that FakeNode lacks.
	return r
}

// For returns the same API for another test or subtest. It clears the node's revocations and the log.
func (r *Rig) For(t testing.TB) *Rig {
	r.Node.Forget()
	r.Log.Reset()
	return &Rig{T: t, Node: r.Node, API: r.API, Config: r.Config, Log: r.Log, Listener: r.Listener, Handler: r.Handler}
}

// Do sends one request. The token, if any, goes as the bearer.
func (r *Rig) Do(method, target, token, contentType, body string) *httptest.ResponseRecorder {
	r.T.Helper()
	req := httptest.NewRequest(method, target, strings.NewReader(body))
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	if contentType != "" {
		req.Header.Set("Content-Type", contentType)
	}
	return r.Send(req)
}

// Send serves the request, and checks the response against the general guarantees and openapi.json.
func (r *Rig) Send(req *http.Request) *httptest.ResponseRecorder {
	r.T.Helper()
	rec := httptest.NewRecorder()
	at := r.Listener
	if at == nil {
		at = r.Handler
	}
	at.ServeHTTP(rec, req)
	checkAnswer(r.T, rec)
	if r.Listener == nil || rec.Code != http.StatusNotFound { // Otherwise the route belongs to the other listener.
		checkDescribed(r.T, Described(r.Handler), req, rec)
	}
	return rec
}

// Post sends JSON as the administrator.
func (r *Rig) Post(target, body string) *httptest.ResponseRecorder {
	r.T.Helper()
	return r.Do(http.MethodPost, target, AdminToken, "application/json", body)
}

// Form sends a URL-encoded form. The token, if any, is the bearer token.
func (r *Rig) Form(target, token, body string) *httptest.ResponseRecorder {
	r.T.Helper()
	return r.Do(http.MethodPost, target, token, "application/x-www-form-urlencoded", body)
}
