package sharedlog

import (
	"errors"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"

	"rescind"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/storage/durable"
)

func streamConfig(t testing.TB, js jetstream.JetStream) jetstream.StreamConfig {
	t.Helper()
	s, err := js.Stream(t.Context(), "rescind-log-test")
	if err != nil {
		t.Fatal(err)
	}
	return s.CachedInfo().Config
}

func TestFormatFollowsLegacyRecords(t *testing.T) {
	t.Parallel()
	cfg := config(inProcess(t, func(*server.Options) {}).ClientURL())
	js := admin(t, cfg.URL)
	expect := func(when, format string, subjects int) {
		t.Helper()
		if c := streamConfig(t, js); c.Metadata[formatName] != format || len(c.Subjects) != subjects {
			t.Fatalf("%s: metadata %v, subjects %q", when, c.Metadata, c.Subjects)
		}
	}
	l, _ := loaded(t, cfg)
	expect("without legacy records", "", 1)
	b := batch(1)
	recordfmt.AllToLegacy(b.Records)
	if err := l.Commit(t.Context(), b); err != nil {
		t.Fatal(err)
	}
	expect("after a commit", legacyFormat, 2)

	other, _ := loaded(t, cfg)
	end := recordfmt.LegacyUntil(b.Records).Add(rescind.RetentionMargin)
	if err := patiently(func() error { return other.Drop(t.Context(), end) }); err != nil {
		t.Fatal(err)
	}
	expect("before the expiry", legacyFormat, 2)
	if err := patiently(func() error { return other.Drop(t.Context(), end+1) }); err != nil {
		t.Fatal(err)
	}
	expect("after the expiry", "", 1)
}

func TestUnknownFormatIsRefused(t *testing.T) {
	t.Parallel()
	cfg := config(inProcess(t, func(*server.Options) {}).ClientURL())
	loaded(t, cfg)
	js := admin(t, cfg.URL)
	c := streamConfig(t, js)
	c.Metadata[formatName], c.Metadata[keyCheckName] = "3", "of another kind"
	if _, err := js.UpdateStream(t.Context(), c); err != nil {
		t.Fatal(err)
	}
	if _, err := openLog(t, cfg).Load(t.Context(), 0, func(rescind.Record) {}); !errors.Is(err, durable.ErrFormat) {
		t.Errorf("got %v, want %v", err, durable.ErrFormat)
	}
}
