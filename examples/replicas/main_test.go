package main

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/proc"
)

// TestOneReplica runs the program alone, from its start to its shutdown. .ci/deployment/replicas-test runs several.
func TestOneReplica(t *testing.T) {
	addr, err := proc.FreeAddr()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("LISTEN_ADDR", addr)
	t.Setenv("JWT_SECRET", "a secret of thirty-two bytes ...")
	t.Setenv("RESCIND_CLUSTER_ALONE", "true")
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- run(ctx) }()
	defer func() {
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	fixtures.Eventually(t, "the replica is ready", func() bool {
		status, _ := proc.Get(ctx, http.DefaultClient, "http://"+addr+"/ready")
		return status == http.StatusOK
	})

	if err := healthcheck(ctx); err != nil {
		t.Errorf("the health check of a ready replica: %v", err)
	}

	expect := func(want int, route, raw, form string) string {
		t.Helper()
		method, path, _ := strings.Cut(route, " ")
		req, _ := http.NewRequest(method, "http://"+addr+path, strings.NewReader(form))
		req.Header.Set("Authorization", "Bearer "+raw)
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode != want {
			t.Fatalf("%s answers %d, want %d: %v", route, resp.StatusCode, want, err)
		}
		return string(body)
	}
	expect(404, "GET /debug/vars", "", "")
	expect(400, "POST /login", "", "")
	phone, laptop := expect(200, "POST /login", "", "user=ada"), expect(200, "POST /login", "", "user=ada")
	expect(200, "POST /logout", phone, "")
	expect(401, "GET /me", phone, "")
	expect(401, "POST /password", phone, "")

	renewed := expect(200, "POST /password", laptop, "")
	expect(401, "GET /me", laptop, "")
	if user := expect(200, "GET /me", renewed, ""); user != "ada\n" {
		t.Errorf("the new token is for %q", user)
	}
	expect(200, "POST /logout-everywhere", renewed, "")
	expect(401, "GET /me", renewed, "")
}

func TestHealthcheckFailsUnlessTheReplicaIsReady(t *testing.T) {
	stopping := make(chan struct{})
	close(stopping)
	server := httptest.NewServer(http.HandlerFunc(api{stopping: stopping}.ready))
	t.Setenv("LISTEN_ADDR", server.Listener.Addr().String())
	if err := healthcheck(t.Context()); err == nil || !strings.Contains(err.Error(), "503") {
		t.Errorf("the health check of a replica that shuts down: %v", err)
	}
	server.Close()
	if healthcheck(t.Context()) == nil {
		t.Error("the health check passes without a replica")
	}
}
