package config

import (
	"slices"
	"strings"
	"testing"

	"rescind"
)

var asFollower = []string{"--cluster.follow", "127.0.0.1:7947"}

// A new setting fails this test until somebody has decided what it does on a follower.
func TestEverySettingIsDecidedForFollowers(t *testing.T) {
	honouredSections := []string{
		"node", "http", "admin", "grpc", "oauth", "tokens", "memory", "checks", "shutdown", "tracing", "log", "issuer",
		"events", "metrics",
	}
	honoured := []string{
		"cluster.name", "cluster.key-file", "cluster.follow", "follow.listen", "follow.key", "follow.key-file",
		"revocations.ack",
	}
	refused := []string{"cluster.members", "cluster.bootstrap", "cluster.alone"}
	c := mustLoad(t, asFollower, nil, "")
	for _, s := range c.settings() {
		section, _, _ := strings.Cut(s.Key, ".")
		decided := slices.Contains(honouredSections, section) || slices.Contains(honoured, s.Key) ||
			slices.Contains(refused, s.Key)
		if reported := c.whyInapplicable(s) != ""; reported == decided {
			t.Errorf("%s: add membersOnly to its row if a follower ignores it, or else list it in this test", s.Key)
		}
	}
}

func TestInapplicable(t *testing.T) {
	for _, c := range []struct {
		flags, want string
	}{
		{"", ""},
		{"--revocations.max=10000000 --follow.max-age=900s --data.dir=/data", ""},
		{"--revocations.max=5 --revocations.isolated=refuse", "revocations.max revocations.isolated"},
		{"--follow.writes=refuse", "follow.writes"},
		{"--follow.writes=refuse --follow.listen=127.0.0.1:7948", ""},
		{"--data.dir=d", "data.dir"},
		{"--data.dir=d --events.receivers-file=f", ""},
		{"--one-time.strict=true --one-time.on-double-use=end-session", "one-time.strict one-time.on-double-use"},
		{"--issuer.url=https://a --issuer.keys-file=f --issuer.single-session-mode=strict --issuer.refresh-mode=strict", ""},
	} {
		var keys []string
		for _, warning := range mustLoad(t, append(strings.Fields(c.flags), asFollower...), nil, "").Inapplicable() {
			keys = append(keys, strings.Fields(warning)[0])
		}
		if got := strings.Join(keys, " "); got != c.want {
			t.Errorf("%s: reported %q, want %q", c.flags, got, c.want)
		}
	}
	if got := mustLoad(t, []string{"--revocations.max=5"}, nil, "").Inapplicable(); got != nil {
		t.Errorf("a member reports %q", got)
	}
}

func TestAckOfAFollower(t *testing.T) {
	for flags, want := range map[string]rescind.Ack{
		"": rescind.AckDefault, "--revocations.ack=local": rescind.AckLocal, "--revocations.ack=all": rescind.AckAll,
	} {
		c := mustLoad(t, append(strings.Fields(flags), asFollower...), nil, "")
		if printed := mustLoad(t, nil, nil, print(t, c)); c.Revocations.Ack != want || printed.Revocations.Ack != want {
			t.Errorf("%q: ack %q, and %q from the printed settings", flags, c.Revocations.Ack, printed.Revocations.Ack)
		}
	}
	if _, err := load([]string{"--revocations.ack="}, nil, ""); err == nil {
		t.Error("a member takes an empty ack")
	}
}
