package guard

// A member records the guard's settings in its database. Package issuerrow decides whose settings count.

import (
	"context"

	"rescind"
	"rescind/internal/logout/issuertext"
	"rescind/internal/storage/issuerrow"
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

// parentChecker is a Backend whose node may have a parent. ParentCheck returns logout.Service.CheckParentLooksUp.
type parentChecker interface {
	ParentCheck() func(rescind.Key) error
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

// offerSettings gives the recorder the guard's settings, for its followers or its parent. With a database, it makes the
// guard file its logouts by the recorded settings.
func (g *Guard) offerSettings(ctx context.Context, recorder settingsRecorder, cfg Config) {
	entry := cfg.entry(*g.issuer.Get())
	entry.Standing = issuerrow.Unchecked
	recorder.RecordSettings(ctx, g.verifier, entry)

	if child, mayFollow := recorder.(parentChecker); mayFollow {
		g.logouts.CheckParentLooksUp = child.ParentCheck()
	}

	keeper, mayKeep := recorder.(settingsKeeper)
	if !mayKeep || keeper.SettingsReader() == nil {
		return
	}
	g.recorded = issuertext.NewRecorded(keeper.SettingsReader())
	g.verifier.SetRecorded(token.Recorded{
		NamesOf:  g.namesForAdmin,
		Harmless: g.harmlessNames,
		Readers:  g.readersOf,
	})
}

// recordSettings keeps the guard's settings in its database, now and again at the first token.
func (g *Guard) recordSettings(ctx context.Context, recorder settingsRecorder, cfg Config) {
	if g.recorded == nil {
		return
	}

	entry := cfg.entry(*g.issuer.Get())
	recorder.RecordSettings(ctx, g.verifier, entry)
	g.host.Go(func(ctx context.Context) { g.recordAfterFirstToken(ctx, recorder, entry) })
}

// harmlessNames implements token.Recorded.Harmless. A guard without a name also looks each token up under its iss. The
// records under another name therefore miss no token only if all of the guard's tokens have that name as their iss.
func (g *Guard) harmlessNames() []string {
	common := g.first.commonName.Load()
	switch {
	case !issuertext.IsUnnamed(*g.issuer.Get()), common == nil:
		return g.recorded.HarmlessTo(*g.issuer.Get())
	case *common == "":
		return nil
	}
	return []string{*common}
}

// recordAfterFirstToken raises the guard's standing once a token has proven its settings.
func (g *Guard) recordAfterFirstToken(ctx context.Context, recorder settingsRecorder, entry issuertext.Entry) {
	select {
	case <-ctx.Done():
		return
	case <-g.first.arrived:
	}

	if g.isGuest() {
		entry.Standing = issuerrow.Guest
		recorder.RecordSettings(ctx, g.verifier, entry)
		select {
		case <-ctx.Done():
			return
		case <-g.protects:
		}
	}

	entry.Standing = issuerrow.Active
	recorder.RecordSettings(ctx, g.verifier, entry)
}

// isGuest reports whether the guard's first token was that of a named application, which this program merely assists. A
// program with Protect is no guest, because it may be the API.
func (g *Guard) isGuest() bool {
	select {
	case <-g.protects:
		return false
	default:
	}
	if !issuertext.IsUnnamed(*g.issuer.Get()) {
		return false
	}

	iss, _ := g.first.iss()
	table, _ := g.recorded.Read(true) // Without a table, the guard may be the API.
	return table.BelongsToOther(iss)
}
