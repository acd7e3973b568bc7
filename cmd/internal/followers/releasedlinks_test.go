package followers_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"rescind/cluster"
	"rescind/guard"
	"rescind/internal/testing/recorded"
	"rescind/token"
)

// These tests start guards on the lists that .ci/recorder/links.go describes. Only a link can refuse each of them,
// because a record does not show its issuer's name.

var otherSecret = []byte("a secret that no recorded guard has had")

// linkedGuard is a change of the recorded application, and a part of the error with which it must not start.
type linkedGuard struct {
	name      string
	aliases   []string
	secret    []byte // nil is the recorded secret.
	userClaim string
	refusal   string
}

func TestReleasedLinksOfALogout(t *testing.T) {
	wantStarts(t, "links/logout", 0, map[string]linkedGuard{
		"unchanged":         {name: "shop", aliases: []string{"former"}, userClaim: "uid"},
		"unrelated":         {name: "other", secret: otherSecret},
		"renamed":           {name: "other", userClaim: "uid", refusal: "has logouts under a former name"},
		"without its alias": {name: "shop", secret: otherSecret, refusal: "has logouts under a former name"},
	})
}

// After a day without a member, the ordinary links and the markers of the settings have expired.
func TestReleasedLinksOfABan(t *testing.T) {
	wantStarts(t, "links/ban", 24*time.Hour, map[string]linkedGuard{
		"unchanged":          {name: "shop", aliases: []string{"former"}, userClaim: "uid"},
		"unrelated":          {name: "other", secret: otherSecret},
		"renamed":            {name: "other", userClaim: "uid", refusal: "has bans under a former name"},
		"without its alias":  {name: "shop", secret: otherSecret, refusal: "has bans under a former name"},
		"with another claim": {name: "former", userClaim: "email", refusal: "another value of"},
	})
}

// wantStarts starts each guard on its own copy of a recorded data directory, when pause has passed.
func wantStarts(t *testing.T, dataDir string, pause time.Duration, guards map[string]linkedGuard) {
	eachRelease(t, func(t *testing.T, r *recording) {
		if !r.HasLinks {
			return
		}
		var backup bytes.Buffer
		must(r.member(cluster.Config{DataDir: r.Path(dataDir)}).Backup(t.Context(), &backup))

		for name, g := range guards {
			r.InBubble(t, func(t *testing.T, _ *recorded.Recording) {
				time.Sleep(pause)
				err := g.start(t, restoreInMemory(t, backup.Bytes()))
				isRefused := err != nil && g.refusal != "" && strings.Contains(err.Error(), g.refusal)
				if !isRefused && (err != nil || g.refusal != "") {
					t.Errorf("%s: the start returns %v, want the refusal %q", name, err, g.refusal)
				}
			})
		}
	})
}

func (l linkedGuard) start(t *testing.T, node *cluster.Node) error {
	cfg := guard.Config{
		Secret:    recorded.Secret,
		Lifetime:  recorded.Lifetime,
		UserClaim: l.userClaim,
		Issuer:    token.TrustedIssuer{Issuer: l.name, IssuerAliases: l.aliases},
		Logger:    quiet,
	}
	if l.secret != nil {
		cfg.Secret = l.secret
	}

	g, err := guard.New(t.Context(), node, cfg)
	if err != nil {
		return err
	}
	return g.Close()
}
