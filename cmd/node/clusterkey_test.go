package main

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"rescind/cmd/node/internal/client"
)

// TestStepsOfTheClusterKey: a step out of turn or for another cluster is refused, the files of
// followers keep up, and the group of a service can still read the key.
func TestStepsOfTheClusterKey(t *testing.T) {
	dir := t.TempDir()
	key := filepath.Join(dir, "cluster.key")
	if err := errors.Join(generateKeys(client.Env{Stderr: io.Discard}, dir, "ES256"), os.Chmod(key, 0o640)); err != nil {
		t.Fatal(err)
	}
	derived := func() map[string]string {
		keys, err := feedKeys(dir, "shop")
		if err != nil {
			t.Fatal(err)
		}
		return map[string]string{"follower.key": keys.FollowerText(), "relay.key": keys.RelayText()}
	}
	for name, text := range derived() {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, step := range []string{"add", "use", "retire"} {
		take := func(name string, want int) {
			args := []string{"keys", "cluster", step, "--dir", dir, "--cluster-name", name}
			if code := run(t.Context(), args, nil, io.Discard, io.Discard); code != want {
				t.Fatalf("%s for %s: exit code %d, want %d", step, name, code, want)
			}
		}
		take("rescind", client.ExitUsage)
		take("shop", client.ExitOK)
		take("shop", client.ExitUsage)
		for name, want := range derived() {
			if got, err := os.ReadFile(filepath.Join(dir, name)); err != nil || string(got) != want+"\n" {
				t.Errorf("after %s, %s does not fit cluster.key: %v", step, name, err)
			}
		}
	}
	if info, err := os.Stat(key); err != nil || info.Mode().Perm() != 0o640 {
		t.Errorf("cluster.key has lost its mode: %v", err)
	}
}
