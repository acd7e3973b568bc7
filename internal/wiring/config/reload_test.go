package config

import (
	"slices"
	"strings"
	"testing"
)

// Every setting is applied or needs a restart, and says so.
func TestNeedRestart(t *testing.T) {
	t.Parallel()
	standard := mustLoad(t, nil, nil, "")
	if got := standard.Changed(mustLoad(t, nil, nil, "log: {format: text}\n")); got != nil {
		t.Errorf("the same settings differ in %v", got)
	}
	for _, s := range Settings() {
		changed := mustLoad(t, []string{"--" + s.Key, samples(t, s.Key)[0]}, needs[s.Key], "")
		keys := standard.Changed(changed)
		if !slices.Contains(keys, s.Key) {
			t.Errorf("a change of %s is not seen: %v", s.Key, keys)
		}
		begins := strings.HasPrefix(s.Key, "http.tls-") || s.Key == "cluster.members" // TLS or the list begins
		if restart := slices.Contains(standard.NeedRestart(changed), s.Key); restart == s.Live && !begins ||
			begins && !restart {
			t.Errorf("%s is live: %v, and needs a restart: %v", s.Key, s.Live, restart)
		}
	}
	one := mustLoad(t, []string{"--http.tls-cert-file=a"}, nil, "")
	other := mustLoad(t, []string{"--http.tls-cert-file=b"}, nil, "")
	if got := one.NeedRestart(other); got != nil {
		t.Errorf("another certificate needs a restart: %v", got)
	}
	three := mustLoad(t, []string{"--node.name=a", "--cluster.members=a,b,c"}, needs["cluster.members"], "")
	four := mustLoad(t, []string{"--node.name=a", "--cluster.members=a,b,c,d"}, needs["cluster.members"], "")
	if got := three.NeedRestart(four); got != nil {
		t.Errorf("another list of members needs a restart: %v", got)
	}
}

// The digest covers the settings that should be equal on all nodes, and no others.
func TestDigest(t *testing.T) {
	t.Parallel()
	standard := mustLoad(t, nil, nil, "")
	for _, s := range standard.settings() {
		changed := mustLoad(t, []string{"--" + s.Key, samples(t, s.Key)[0]}, needs[s.Key], "")
		differs := changed.Digest() != standard.Digest()
		if differs == s.is(perNode) && needs[s.Key] == nil {
			t.Errorf("%s changes the digest: %v", s.Key, differs)
		}
	}
}

func TestFiles(t *testing.T) {
	c := mustLoad(t, []string{"--tokens.issuers=i1.yaml"}, nil, "log: {level: debug}\n")
	if got := c.Files(); !slices.Equal(got, []string{"node.yaml", "i1.yaml"}) {
		t.Errorf("read from %v", got)
	}
	if !c.Given("log.level") || c.Given("log.format") {
		t.Error("it is not known what was set")
	}
	c = mustLoad(t, nil, nil, "tokens: {issuers: [{issuer: a, jwks-file: f}]}\n")
	if got := c.Files(); !slices.Equal(got, []string{"node.yaml"}) {
		t.Errorf("read from %v", got)
	}
}
