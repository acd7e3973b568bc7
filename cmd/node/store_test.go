package main

import (
	"testing"

	"rescind/cmd/node/internal/client"
)

const someClusterKey = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="

func TestServeRefusesAMissingDatabaseURL(t *testing.T) {
	t.Setenv("RESCIND_CLUSTER_KEY", someClusterKey)
	t.Setenv("RESCIND_GOSSIP_OFF", "true")
	for value, want := range map[string]string{"": "the value is empty", "$(DATABASE_URL)": "nothing has expanded"} {
		t.Run(value, func(t *testing.T) {
			t.Setenv("RESCIND_STORE_URL", value)
			expectCommand(t, client.ExitUsage, "", "config check", "RESCIND_STORE_URL", want)
		})
	}
	expectCommand(t, client.ExitUsage, "", "config check --store.url-file "+savedFile(t, "\n"), "the file is empty")
}

func TestStatusNamesTheStore(t *testing.T) {
	t.Parallel()
	startAppSite(t, "").expect(client.ExitOK, "", "status", "disk (this node's own data directory)")
}

// The variables are those of docs/library/deploy.md.
func TestCheckEmbeddedWithADatabase(t *testing.T) {
	t.Setenv("RESCIND_CLUSTER_KEY", someClusterKey)
	expectCommand(t, client.ExitUsage, "", "config check --embedded", "guard.Config.DB", "RESCIND_STORE_KIND=sql")

	const good = "good for a program that calls auto.Open with guard.Config.DB"
	t.Setenv("RESCIND_STORE_KIND", "sql")
	expectCommand(t, client.ExitOK, "", "config check --embedded", good, "!warning")

	t.Setenv("RESCIND_STORE_KIND", "")
	t.Setenv("RESCIND_GOSSIP_OFF", "true")
	expectCommand(t, client.ExitOK, "", "config check --embedded", good, "!warning")
	expectCommand(t, client.ExitOK, "", "config check", good)
}

func TestOnlyAServerThatStartsNeedsAStore(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, command := range []string{"serve", "config check"} {
		expectCommand(t, client.ExitUsage, "", command+" --http.addr=127.0.0.1:0", "name a store", "RESCIND_CLUSTER_ALONE")
	}
	expectCommand(t, client.ExitOK, "", "config print", `dir: ""`)
	expectCommand(t, client.ExitOK, "", "keys generate")
	expectCommand(t, client.ExitOK, "", "keys follower")
}
