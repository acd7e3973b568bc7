package helm_test

import (
	"crypto/rand"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/sqltest"
)

const (
	inDatabase = needed + "store: {kind: sql}\n"
	givenKey   = "settings: {cluster: {key-file: /etc/rescind/secrets/cluster.key}}\n"
)

func TestDatabaseNeedsNoClaimKeyOrSeed(t *testing.T) {
	t.Parallel()
	objects := render(t, inDatabase)
	if objects["Deployment/r-rescind"] == nil {
		t.Error("the members are not a Deployment")
	}
	for _, name := range []string{"StatefulSet/r-rescind", "Service/r-rescind-gossip"} {
		if objects[name] != nil {
			t.Errorf("the chart renders %s", name)
		}
	}

	config := nodeConfig(t, objects)
	for _, key := range []string{"cluster.key-file", "cluster.members", "gossip.join"} {
		section, name, _ := strings.Cut(key, ".")
		if got := at(t, config, section, name); got != nil {
			t.Errorf("%s is %v", key, got)
		}
	}
}

func TestUpgradeCannotChangeTheStore(t *testing.T) {
	t.Parallel()
	const stream = needed + "store: {kind: jetstream}\nnats: {url: \"nats://nats:4222\"}\n"
	const bySettings = needed + "members: false\nsettings: {store: {kind: sql, url-file: /etc/rescind/secrets/url}}\n"
	for _, c := range []struct {
		from, to string
		want     string // An empty text means that the upgrade is allowed.
	}{
		{from: needed, to: inDatabase, want: "cannot go from disk to sql"},
		{from: stream, to: inDatabase, want: "cannot go from jetstream to sql"},
		{from: inDatabase, to: needed, want: "cannot go from sql to disk"},
		{from: needed, to: stream, want: "cannot go from disk to jetstream"},
		{from: stream, to: needed, want: "cannot go from jetstream to disk"},
		{from: needed, to: needed},
		{from: stream, to: stream},
		{from: inDatabase, to: inDatabase + "replicas: 2\n"},
		{from: bySettings, to: bySettings},
		{from: bySettings, to: inDatabase},
	} {
		out, err := upgrade(t, render(t, c.from), c.to)
		isAllowed := err == nil
		if isAllowed != (c.want == "") || !strings.Contains(out, c.want) {
			t.Errorf("%+v: %v\n%.600s", c, err, out)
		}
	}
}

// TestMembersInADatabase runs the rendered settings on PostgreSQL, and replaces all pods at once.
func TestMembersInADatabase(t *testing.T) {
	t.Parallel()
	program := build(t)
	for _, c := range []struct {
		name, values string
		hasKey       bool
		gossips      bool
	}{
		{name: "default", gossips: true},
		{name: "without gossip", values: "gossip: {enabled: false}\n"},
		{name: "with a given key", values: givenKey, hasKey: true, gossips: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newStatefulSet(t, program)
			database := sqltest.New(t, sqltest.Postgres)
			write(t, filepath.Join(s.dir, "database.url"), database.URL())
			if !c.hasKey {
				if err := os.Remove(filepath.Join(s.dir, "cluster.key")); err != nil {
					t.Fatal(err)
				}
			}
			s.objects = render(t, inDatabase+c.values)
			pods := s.pods[:at(t, s.objects["Deployment/r-rescind"], "spec", "replicas").(int)]

			s.startInDatabase(pods)
			ended := s.newToken()
			live := s.newToken()
			if status, body := s.request("DELETE", &pods[0], "/v1/session", ended); status != http.StatusOK {
				t.Fatalf("the logout got %d %s", status, body)
			}
			s.expect(pods, ended, http.StatusUnauthorized)
			s.expect(pods, live, http.StatusOK)
			if c.gossips {
				s.await(&pods[0], "/metrics", func(_ int, body string) bool {
					return strings.Contains(body, `rescind_transport_connected{transport="gossip"} 1`)
				})
			}

			for _, p := range pods {
				p.process.Kill()
			}
			s.startInDatabase(pods)
			s.expect(pods, ended, http.StatusUnauthorized)
			s.expect(pods, live, http.StatusOK)
		})
	}
}

// startInDatabase starts the pods together, under new names as a Deployment does, and waits until they are ready.
func (s *statefulSet) startInDatabase(pods []pod) {
	s.t.Helper()
	gossips := at(s.t, nodeConfig(s.t, s.objects), "gossip", "bind") != nil
	for i := range pods {
		p := &pods[i]
		p.name = "r-rescind-" + strings.ToLower(rand.Text()[:5])
		serve := exec.Command(s.program, "serve", "--config", s.mount(p), "--node.name", p.name, "--http.addr", p.http,
			"--data.dir", filepath.Join(s.dir, p.name), "--tokens.issuers", filepath.Join(s.dir, "issuers.yaml"))
		if gossips {
			serve.Args = append(serve.Args, "--gossip.bind", p.gossip)
		}
		p.process = launch.Start(s.t, p.name, serve)
	}
	for i := range pods {
		s.await(&pods[i], "/readyz", func(status int, _ string) bool { return status == http.StatusOK })
	}
}

// expect demands that each pod answers a check of the token with that status.
func (s *statefulSet) expect(pods []pod, token string, want int) {
	s.t.Helper()
	for i := range pods {
		if status, body := s.request("GET", &pods[i], "/v1/check", token); status != want {
			s.t.Errorf("%s answers %d %s, want %d", pods[i].name, status, body, want)
		}
	}
}
