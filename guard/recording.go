package guard

// A member records the guard's settings in its database. Package issuerrow decides whose settings count.

import (
	"context"

	"rescind/guard/internal/host"
	"rescind/internal/hooks"
	"rescind/internal/issuerrow"
	"rescind/internal/issuertext"
	"rescind/token"
)

// settingsRecorder is a Backend whose node may keep the guard's settings in a database, or complete them with
// those of its parent. A follower first gets them without a verifier.
type settingsRecorder interface {
	RecordSettings(context.Context, *token.Verifier, issuertext.Entry)
}

// settingsKeeper is a Backend whose node may have a database. Without one, SettingsReader returns nil.
type settingsKeeper interface {
	SettingsReader() issuerrow.Reader
}

// entry describes issuer, the result of c.trustedIssuer. The lifetimes that derive from c.Lifetime are only defaults,
// so a follower replaces them by its parent's.
func (c Config) entry(issuer token.TrustedIssuer) issuertext.Entry {
	isOwn := map[string]bool{
		issuertext.AccessLifetime:  c.Issuer.AccessLifetime != 0,
		issuertext.RefreshLifetime: c.Issuer.RefreshLifetime != 0,
	}
	return issuertext.Entry{TrustedIssuer: issuer, IsOwn: isOwn}
}

// recordSettings gives the recorder the guard's settings. With a database, it does so again at the first token, and
// makes the guard file its logouts by the recorded settings.
func (g *Guard) recordSettings(ctx context.Context, recorder settingsRecorder, cfg Config) {
	entry := cfg.entry(g.issuer)
	recorder.RecordSettings(ctx, g.verifier, entry)

	keeper, mayKeep := recorder.(settingsKeeper)
	if !mayKeep || keeper.SettingsReader() == nil {
		return
	}
	g.recorded = &recordedSettings{reader: keeper.SettingsReader()}
	hooks.Of(g.verifier).Readers = g.readersOf

	host.Of(g).Go(func(ctx context.Context) {
		select {
		case <-ctx.Done():
		case <-g.first.arrived:
			entry.Standing = issuerrow.Active
			recorder.RecordSettings(ctx, g.verifier, entry)
		}
	})
}
