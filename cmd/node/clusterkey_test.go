package main

import (
	"io"
	"os"
	"path/filepath"
	"testing"
)

// TestStepsOfTheClusterKey: a step out of turn is refused, and the files of followers keep up.
func TestStepsOfTheClusterKey(t *testing.T) {
	dir, e := t.TempDir(), env{stderr: io.Discard}
	if err := generateKeys(e, dir, "ES256"); err != nil {
		t.Fatal(err)
	}
	for _, step := range []string{"add", "use", "retire"} {
		if err := changeClusterKey(e, dir, step); err != nil {
			t.Fatal(err)
		}
		if changeClusterKey(e, dir, step) == nil {
			t.Errorf("%s is taken twice", step)
		}
		keys, err := feedKeys(dir, "rescind")
		if err != nil {
			t.Fatal(err)
		}
		for name, want := range map[string]string{"follower.key": keys.FollowerText(), "relay.key": keys.RelayText()} {
			if got, err := os.ReadFile(filepath.Join(dir, name)); err != nil || string(got) != want+"\n" {
				t.Errorf("after %s, %s does not fit cluster.key: %v", step, name, err)
			}
		}
	}
}
