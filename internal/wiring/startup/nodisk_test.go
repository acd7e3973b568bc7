//go:build rescind_nodisk

package startup

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rescind/internal/storage/durable"
	"rescind/internal/wiring/config"
)

// 'rescind config check' calls Validate, and must refuse what would stop this build at its start.
func TestNoDiskFailsValidation(t *testing.T) {
	receivers := filepath.Join(t.TempDir(), "receivers.yaml")
	if err := os.WriteFile(receivers, []byte("- {name: a, url: 'https://a.example', audience: a}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	jetStream := "--store.kind=jetstream --nats.url=nats://127.0.0.1:1 --store.dangerously-assume-sync=true"
	events := " --oauth.issuer=https://rescind.example --events.receivers-file=" + receivers
	for flags, refused := range map[string]string{
		"":                             "data.dir",
		"--data.dir=data":              "data.dir",
		"--store.kind=memory":          "",
		jetStream:                      "",
		"--cluster.follow=127.0.0.1:1": "",
		jetStream + events:             "events.receivers-file",
	} {
		cfg, err := config.Loader{Args: strings.Fields(flags)}.Load()
		if err != nil {
			t.Fatalf("%q: %v", flags, err)
		}
		err = Validate(cfg, Options{})
		if refused == "" && err != nil {
			t.Errorf("%q: %v", flags, err)
		}
		if refused != "" && (!errors.Is(err, durable.ErrNoDisk) || !strings.HasPrefix(err.Error(), refused+":")) {
			t.Errorf("%q: got %v, want %s refused because of the tag", flags, err, refused)
		}
	}
}
