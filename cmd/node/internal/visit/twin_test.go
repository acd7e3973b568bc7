package visit

import (
	"log/slog"
	"testing"
	"time"

	"rescind"
	"rescind/internal/issuertext"
	"rescind/internal/logout"
	"rescind/internal/storage/sqllog"
	"rescind/rescindtest"
	"rescind/token"
)

func TestWhenAReinstatementLiftsTheTwin(t *testing.T) {
	texts := issuertext.Texts(token.TrustedIssuer{Issuer: "app", AllowAnyIss: true, AllowNoIss: true})
	shop := sqllog.Settings{Issuer: "shop", Lifetime: time.Hour, Fingerprints: 1, Claims: "{}"}
	blog := sqllog.Settings{Issuer: "blog", Fingerprints: 1, Claims: "{}"}
	unnamed := sqllog.Settings{Issuer: "app", Fingerprints: 1, Claims: texts["app"]}
	stranger := sqllog.Settings{Issuer: "app", Fingerprints: 2, Claims: texts["app"]}
	both := []string{"shop", "app"}

	for name, c := range map[string]struct {
		rows        []sqllog.Settings
		bannedUnder []string
		stays       bool
	}{
		"the only application":         {[]sqllog.Settings{shop}, both, false},
		"a guard without a name":       {[]sqllog.Settings{shop, unnamed}, both, false},
		"a ban of that guard alone":    {[]sqllog.Settings{shop, unnamed}, []string{"app"}, true},
		"such a guard with its secret": {[]sqllog.Settings{shop, stranger}, both, true},
		"a second named application":   {[]sqllog.Settings{shop, blog}, both, true},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, node := t.Context(), rescindtest.NewNode(time.Now)
			for _, issuer := range c.bannedUnder {
				if _, err := node.Suspend(ctx, rescind.Suspension{Issuer: issuer, Subject: "ada"}, rescind.AckLocal); err != nil {
					t.Fatal(err)
				}
			}
			verifier, err := newVerifier(ctx, shop, node)
			if err != nil {
				t.Fatal(err)
			}
			defer verifier.Close()
			service := logout.New(node, verifier, slog.New(slog.DiscardHandler))
			liftTwins(service, c.rows, shop)

			lift := logout.Request{Action: logout.Reinstate, Protocol: logout.Administrator}
			lift.Key = rescind.Key{Scope: rescind.ScopeSub, Issuer: "shop", ID: "ada"}
			_, err = service.Revoke(ctx, lift)
			if _, stays := service.Abilities.SuspendedUntil("app", "ada"); err != nil || stays != c.stays {
				t.Errorf("the ban under the default name stays: %v, want %v; error: %v", stays, c.stays, err)
			}
		})
	}
}
