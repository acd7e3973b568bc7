package rescind_test

import (
	"strings"
	"testing"

	"rescind"
)

func TestKeyWarnings(t *testing.T) {
	const issuer = "https://id.test"
	for _, c := range []struct{ issuer, id, want string }{
		{issuer, "alice", ""},
		{issuer, "Zoë Smith", ""},
		{issuer, "first.middle.last", ""},
		{issuer, rescind.DerivedIDPrefix + "abc", ""},
		{issuer, "alice\r", "carriage return"},
		{issuer, "alice\n", "line feed"},
		{issuer, "al\x1bice", "U+001B"},
		{issuer, "\uFEFFalice", "byte order mark"},
		{issuer, "alice\u200B", "U+200B"},
		{issuer, " alice", "space"},
		{issuer, "alice\u00A0", "space"},
		{issuer + "\r", "alice", "issuer contains a carriage return"},
	} {
		got := strings.Join(rescind.Key{Scope: rescind.ScopeJTI, Issuer: c.issuer, ID: c.id}.Warnings(), " ")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" || strings.Contains(got, c.id) {
			t.Errorf("issuer %q, identifier %q: got %q, want %q", c.issuer, c.id, got, c.want)
		}
	}
}
