package main

import (
	"bytes"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rescind/cmd/node/internal/client"
	"rescind/follow/stream"
	"rescind/internal/testing/fixtures"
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
	fixtures.WantMode(t, key, 0o640)
}

// A team that keeps the key in a variable has no key files.
func TestRotationBeginsWithTheMembersVariables(t *testing.T) {
	present := bytes.Repeat([]byte("k"), 32)
	t.Setenv("RESCIND_CLUSTER_KEY", hex.EncodeToString(present))
	t.Setenv("RESCIND_CLUSTER_NAME", "shop")
	dir := filepath.Join(t.TempDir(), "keys")
	before := stream.DeriveKeys(present, "shop")

	for _, step := range []string{"add", "use", "retire"} {
		var said strings.Builder
		code := run(t.Context(), []string{"keys", "cluster", step, "--dir", dir}, nil, io.Discard, &said)
		if code != client.ExitOK || !strings.Contains(said.String(), "RESCIND_FOLLOW_") {
			t.Fatalf("%s: exit code %d, and the advice %q", step, code, &said)
		}

		text, _ := os.ReadFile(filepath.Join(dir, "follower.key"))
		got, err := stream.ParseKeys(string(text))
		if err != nil || got.Digests != before.Digests {
			t.Fatalf("after %s, follower.key is not a key of the cluster: %v", step, err)
		}
		if isNew := got.FollowerText() != before.FollowerText(); isNew != (step != "add") {
			t.Errorf("after %s, the followers' key is new: %t", step, isNew)
		}
	}
}
