package guard

// A member records the guard's settings in its database. A standby passes them on to its followers, and the commands
// that use only the database read them. A script often opens a guard with nothing but the secret, so only a service
// may replace what is recorded. A program counts as a service once it does one of these:
//
//   - It protects a route, or runs one of the guard's handlers.
//   - Package sessions mints a token in it.
//   - It has listened for followers for five seconds, and its Config says more than the tokens' secret and lifetime.
//   - It has accepted a token, and has run for a minute, unless it lacks the name that a service gives that token's
//     issuer.

import (
	"context"
	"fmt"
	"reflect"
	"time"

	"rescind"
	"rescind/guard/internal/host"
	"rescind/internal/hooks"
	"rescind/internal/issuertext"
	"rescind/token"
)

// A program may listen for followers for briefParent, and check tokens for briefWorker, without counting as a service.
const (
	briefParent = 5 * time.Second
	briefWorker = time.Minute
)

// settingsRecorder is a Backend whose node may keep the guard's settings in a database, or complete them with
// those of its parent. A follower first gets them without a verifier.
type settingsRecorder interface {
	RecordSettings(context.Context, *token.Verifier, issuertext.Entry)
}

// settingsReader is a Backend that can read the settings in its database, as issuertext.Texts has made them. The
// map is nil if the Backend has no database, or may not read the settings.
type settingsReader interface {
	RecordedSettings(context.Context) (map[string]string, error)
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

// describesTokens reports whether c says more about the application's tokens than their secrets and lifetime.
func (c Config) describesTokens() bool {
	return c.UserClaim != "" || !reflect.ValueOf(c.Issuer).IsZero()
}

// recordSettings gives the recorder the guard's settings. Those of a member are tentative until the program turns out
// to be a service.
func (g *Guard) recordSettings(ctx context.Context, recorder settingsRecorder, cfg Config, isFollower bool) {
	entry := cfg.entry(g.issuer)
	entry.IsTentative = !isFollower
	recorder.RecordSettings(ctx, g.verifier, entry)
	if isFollower {
		return
	}

	parent, canBeParent := g.node.(interface{ FollowAddr() string })
	isLoginService := canBeParent && parent.FollowAddr() != "" && cfg.describesTokens()
	var recorded *recordedSettings
	if reader, reads := recorder.(settingsReader); reads {
		recorded = &recordedSettings{reader: reader}
		check := func(key rescind.Key) error { return g.checkScriptsFiling(key, recorded) }
		hooks.Of(g.verifier).CheckFiling.Store(&check)
	}
	host.Of(g).Go(func(ctx context.Context) {
		if g.awaitService(ctx, isLoginService, recorded) {
			entry.IsTentative = false
			recorder.RecordSettings(ctx, g.verifier, entry)
		}
	})
}

// awaitService returns true when the program counts as a service, and false if ctx ends first. recorded may be nil.
func (g *Guard) awaitService(ctx context.Context, isLoginService bool, recorded *recordedSettings) bool {
	interval := briefWorker
	if isLoginService {
		interval = briefParent
	}
	tick := time.NewTicker(interval)
	defer tick.Stop()

	for {
		select {
		case <-ctx.Done():
			return false
		case <-g.isService:
			return true
		case <-tick.C:
			isWorker := g.hasAcceptedToken() && !g.mayLackIssuerName(recorded)
			if isLoginService || isWorker {
				host.Of(g).NoteService()
			}
		}
	}
}

func (g *Guard) hasAcceptedToken() bool {
	return g.verifier.CheckStats().Results[token.ResultValid] > 0
}

// mayLackIssuerName reports whether the guard has no issuer's name, although a service files the same tokens under
// their iss. If this program recorded its settings, its logouts and those of similar scripts would miss in silence.
func (g *Guard) mayLackIssuerName(recorded *recordedSettings) bool {
	iss := g.mismatches.firstIss.Load()
	if recorded == nil || !g.issuer.AllowAnyIss || iss == nil {
		return false
	}

	texts, err := recorded.read()
	if err != nil {
		return true
	}
	services := issuertext.OfServices(texts)
	return issuertext.HasName(services, *iss) && !issuertext.HasName(services, g.issuer.Issuer)
}

// checkScriptsFiling returns an error if the program is a script whose settings make its logout miss tokens at the
// application's replicas, or if the script cannot read the replicas' settings.
func (g *Guard) checkScriptsFiling(key rescind.Key, recorded *recordedSettings) error {
	select {
	case <-g.isService:
		return nil
	default:
	}

	mayHaveAcceptedOthers := g.issuer.AllowAnyIss && g.mismatches.firstIss.Load() != nil
	script := issuertext.Script{Issuer: g.issuer, HasOwnTokens: g.hasAcceptedToken() && !mayHaveAcceptedOthers}
	if !script.MayMiss(key) {
		return nil
	}

	texts, err := recorded.read()
	if err != nil {
		return fmt.Errorf("%w: the logout is stored, but this program could not read the replicas' settings, and so "+
			"cannot tell whether the logout ends their tokens; repeat the logout: %w", rescind.ErrUnavailable, err)
	}
	return script.CheckFiling(key, texts)
}
