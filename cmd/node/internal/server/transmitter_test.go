package server

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rescind/internal/server/httpapi"
	"rescind/internal/testing/fixtures"
	"rescind/internal/wiring/config"
	"rescind/token/signing"
)

// TestTransmitting follows the name and the keys of oauth, and refuses receivers
// without them.
func TestTransmitting(t *testing.T) {
	dir := t.TempDir()
	file := func(name string) string { return filepath.Join(dir, name) }
	keys, err := signing.GenerateFor(signing.ES256)
	if err != nil {
		t.Fatal(err)
	}
	if err := keys.Save(file("oauth.jwks")); err != nil {
		t.Fatal(err)
	}
	fixtures.ReplaceFile(t, file("receivers.yaml"),
		"- {name: a, audience: b, push: 'https://127.0.0.1:1', token-file: "+file("push.token")+"}\n")
	fixtures.ReplaceFile(t, file("push.token"), "a-token\n")
	load := func(args ...string) *config.Config {
		args = append([]string{"--data.dir", file("data"), "--events.receivers-file", file("receivers.yaml")}, args...)
		cfg, err := config.Loader{Args: args}.Load()
		if err != nil {
			t.Fatal(err)
		}
		return cfg
	}
	none := load()
	if _, err := startTransmitter(none, httpapi.Config{}, nil, slog.New(slog.DiscardHandler)); err == nil ||
		CheckConfig(none) == nil {
		t.Error("events have no name, and nobody minds")
	}
	cfg := load("--oauth.key-file", file("oauth.jwks"), "--oauth.issuer", "https://one.example")
	if err := CheckConfig(cfg); err != nil {
		t.Fatal(err)
	}
	api, err := APIConfig(cfg)
	if err != nil {
		t.Fatal(err)
	}
	tx, err := startTransmitter(cfg, api, nil, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer tx.close()
	commit, err := tx.prepare(load("--oauth.key-file", file("oauth.jwks"), "--oauth.issuer", "https://two.example"))
	if err != nil || tx.Issuer() != "https://one.example" {
		t.Fatalf("%v, %s", err, tx.Issuer())
	}
	if commit(); tx.Issuer() != "https://two.example" {
		t.Error(tx.Issuer())
	}
	if _, err := tx.prepare(none); err == nil {
		t.Error("the name is taken away, and nobody minds")
	}
	if err := os.Remove(file("push.token")); err != nil {
		t.Fatal(err)
	}
	if err := CheckConfig(cfg); err == nil || !strings.Contains(err.Error(), "token-file of a") {
		t.Error(err)
	}
}
