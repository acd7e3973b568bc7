package token

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/internal/telemetry"
	"rescind/token/jwe"
)

// Verifier judges tokens. It is safe for concurrent use.
type Verifier struct {
	config    VerifierConfig
	following FollowingChecker // config.Checker if it is one, or nil
	trust     atomic.Pointer[trust]
	cache     *cache

	mu      sync.Mutex // held while the issuers are replaced
	closed  bool
	running sync.WaitGroup // the loops of the remote key sets and the status lists

	times   *telemetry.Histogram
	_       [64]byte // each check writes a result, and reads the fields above
	results [numResults]atomic.Uint64
}

// trust is whom a Verifier trusts; it is replaced as a whole.
type trust struct {
	issuers    map[string]*trusted
	names      issuerNames // of the same issuers, with their aliases
	decryption jwe.Keys    // of all issuers; usually none
}

// NewVerifier returns a Verifier, or says what is wrong with c: every key that
// is at hand is loaded and checked. Keys at a URL are fetched in the background,
// and until they arrive tokens are refused with ErrNotReady; so an issuer that
// is down does not keep a service from starting. ctx governs construction only.
func NewVerifier(ctx context.Context, c VerifierConfig) (*Verifier, error) {
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("token: making a verifier: %w", err)
	}
	c, err := c.withDefaults()
	if err != nil {
		return nil, fmt.Errorf("token: VerifierConfig: %w", err)
	}
	issuers := c.Issuers
	c.Issuers = nil // may hold secrets; the key sets hold them once
	v := &Verifier{config: c, cache: newCache(c.CacheTokens, c.CacheBytes), times: telemetry.NewHistogram(checkBounds)}
	v.following, _ = c.Checker.(FollowingChecker)
	v.trust.Store(&trust{})
	if err := v.SetIssuers(issuers); err != nil {
		return nil, err
	}
	return v, nil
}

// SetIssuers replaces the issuers, and reads their files again, without a
// restart: tokens are judged by the old ones until the new ones are all good. On
// an error the old ones stay. Keys that come from the same URL as before are
// kept; those of a new one are being fetched when it returns.
func (v *Verifier) SetIssuers(issuers []TrustedIssuer) error {
	commit, err := v.PrepareIssuers(issuers)
	if err == nil {
		commit()
	}
	return err
}

// PrepareIssuers is the part of SetIssuers that can fail. What it returns does the
// rest, for who changes other things with the issuers or none. Only the latest
// one that was prepared may be called.
func (v *Verifier) PrepareIssuers(issuers []TrustedIssuer) (commit func(), err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.closed {
		return nil, errors.New("token: the verifier is closed")
	}
	next, err := newTrust(issuers, &v.config, v.trust.Load())
	if err != nil {
		return nil, err
	}
	return func() {
		v.mu.Lock()
		defer v.mu.Unlock()
		if v.closed {
			return
		}
		old := v.trust.Load()
		v.trust.Store(next)
		v.follow(old, next)
	}, nil
}

func newTrust(issuers []TrustedIssuer, c *VerifierConfig, old *trust) (*trust, error) {
	next := &trust{issuers: make(map[string]*trusted), names: issuerNames{exact: make(map[string]*trusted)}}
	for _, ic := range issuers {
		if err := next.decryption.Add(ic.Issuer, ic.DecryptionKeys); err != nil {
			return nil, fmt.Errorf("token: %w", err)
		}
	}
	for i, ic := range issuers {
		t, err := newTrusted(ic, c, old.issuers[ic.Issuer])
		if err != nil {
			return nil, fmt.Errorf("token: issuer %d (%.80q): %w", i+1, ic.Issuer, err)
		}
		if next.issuers[ic.Issuer] != nil {
			return nil, fmt.Errorf("token: issuer %d (%.80q) is configured twice", i+1, ic.Issuer)
		}
		if err := next.names.add(t); err != nil {
			return nil, fmt.Errorf("token: issuer %d (%.80q): %w", i+1, ic.Issuer, err)
		}
		next.issuers[t.Issuer] = t
	}
	for _, t := range next.issuers {
		for _, uri := range t.PublishedLists {
			if next.names.exact[uri] != nil {
				return nil, fmt.Errorf("token: %.80q is an issuer and the status list of another", uri)
			}
		}
	}
	return next, nil
}

// follow starts the loops that are new and stops those of what is gone.
func (v *Verifier) follow(old, next *trust) {
	kept := make(map[loop]bool)
	for _, t := range next.issuers {
		if t.lists != nil {
			t.lists.signer.Store(t.signer)
		}
		for _, l := range t.loops() {
			kept[l] = true
			l.Start(&v.running)
		}
	}
	for _, t := range old.issuers {
		t.replaced.Store(true)
		for _, l := range t.loops() {
			if !kept[l] {
				l.Halt()
			}
		}
	}
}

// Close stops the background loops and waits for them. It may be called more
// than once. Verifying goes on working with the keys at hand.
func (v *Verifier) Close() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.closed = true
	for _, t := range v.trust.Load().issuers {
		for _, l := range t.loops() {
			l.Halt()
		}
	}
	v.running.Wait()
}

// Verify returns what raw, an access token, says if it may be used right now:
// form, signature, issuer, type, audience, times and revocation are in order.
// Otherwise the error is an *Error and matches one of the sentinels. It does no
// I/O, and does not keep raw, which may lie in a buffer that is used again. For a token that it
// has seen before it allocates only the result, and nothing if the caller does not keep that.
func (v *Verifier) Verify(raw string) (*Verified, error) {
	return v.verifyInto(new(Verified), raw, rules{}) // inlined, so that it can be on the caller's stack
}

// Inspection says what VerifyIgnoringRevocation lets pass.
type Inspection struct {
	// AllowExpired accepts a token after its exp.
	AllowExpired bool

	// WithoutExp accepts a token without exp until this long after its iat, whatever its
	// issuer's settings, and at most for MaxLifetime. 0 leaves that to the settings.
	WithoutExp time.Duration

	// Early accepts a token whose iat or nbf is as much further ahead than the
	// verifier's leeway.
	Early time.Duration

	// Types are accepted besides the access tokens', e.g. TypeRefresh; see
	// Verified.Type.
	Types []string

	// Audience is expected instead of the issuer's: aud must contain one of
	// these. Empty means the issuer's.
	Audience []string

	// AnyAudience accepts tokens that are meant for others, whatever Audience
	// says: to revoke one, it need not be meant for this verifier.
	AnyAudience bool

	// AllowNoExp accepts a token without exp for MaxLifetime after its iat.
	//
	// Deprecated: Use WithoutExp.
	AllowNoExp bool
}

// Inspected is what a token says that may have been revoked long ago. It is a type of its
// own so that nothing which admits a *Verified takes it.
type Inspected Verified

// VerifyIgnoringRevocation is Verify without the question whether the token is
// revoked, and with the exceptions of i. It serves end points that describe a
// token. To revoke by one, see VerifyToRevoke.
func (v *Verifier) VerifyIgnoringRevocation(raw string, i Inspection) (*Inspected, error) {
	verified, err := v.verify(raw, i.rules())
	return (*Inspected)(verified), err
}

func (i Inspection) rules() rules {
	return rules{
		ignoreRevocation: true, anyHolder: true, allowExpired: i.AllowExpired, withoutExp: i.withoutExp(),
		early: i.Early, types: i.Types, audience: i.Audience, anyAudience: i.AnyAudience,
	}
}

// VerifyToRevoke is VerifyIgnoringRevocation for a token that is shown in order to
// revoke with it: to log out, to report it stolen, or because it is a message that
// ends sessions. That the token itself has been revoked, its session or its
// subject, is not a reason against that. That its key has been, or its issuer for
// ever, is: whoever stole the key would log out anybody with it. The error is then
// ErrRevoked, and ErrNotReady where this node can't know yet.
//
// It also accepts a token that lives longer than this verifier allows, if a revocation can
// outlast it. For a user's own logout, see VerifyToEndSession.
func (v *Verifier) VerifyToRevoke(raw string, i Inspection) (*Verified, error) {
	r := i.rules()
	r.toRevoke = true
	verified, err := v.verify(raw, r)
	if err == nil {
		err = v.checkSigner(verified)
	}
	if err != nil {
		return nil, err
	}
	return verified, nil
}

// checkSigner returns nil if the key and the issuer of the token may still revoke.
func (v *Verifier) checkSigner(verified *Verified) error {
	if v.config.Checker == nil {
		return nil
	}
	t := verified.Token
	signer := rescind.Token{Issuer: t.Issuer, KeyID: t.KeyID, IssuedAt: rescind.Ever, ExpiresAt: t.ExpiresAt}
	switch v.config.Checker.Check(signer) {
	case rescind.Valid, rescind.Stale: // that a node is behind keeps nobody from logging out
		if !KnowsTime(v.config.Checker) {
			return errClock // what only seems to have expired would not be revoked
		}
		return nil
	case rescind.Revoked:
		return errSignerRevoked
	default:
		return verdictError(rescind.Unknown, false)
	}
}

var errSignerRevoked = refuse(ErrRevoked, "revocation", "the token's signing key or issuer has been revoked")

// rules are the exceptions from Verify's judgement; the zero value has none.
type rules struct {
	ignoreRevocation bool
	checkStatus      bool // all the same
	allowExpired     bool
	toRevoke         bool          // the token is verified in order to revoke it; see horizon
	withoutExp       time.Duration // for how long a token without exp counts; 0: by its issuer's settings
	early            time.Duration // that iat and nbf may be ahead beside the leeway
	acceptStale      bool
	maxStaleness     time.Duration // 0: none besides the node's policy
	types            []string      // accepted besides the issuer's
	refresh          bool          // only tokens that the application may refresh are accepted
	foreignRefresh   bool          // the refresh tokens of other libraries are accepted too
	inWindow         bool          // a token expires at the end of its issuer's RefreshWindow
	audience         []string      // expected instead of the issuer's
	anyAudience      bool
	held             bool // checkHolder comes next
	anyHolder        bool // whatever the token is bound to
}

func (v *Verifier) verify(raw string, r rules) (*Verified, error) {
	return v.verifyInto(new(Verified), raw, r)
}

func (v *Verifier) verifyInto(verified *Verified, raw string, r rules) (*Verified, error) {
	a := v.cache.get(raw)
	if a == nil {
		var err error
		if a, err = v.authenticate(raw); err != nil {
			return nil, err
		}
		v.cache.put(raw, a, rescind.MillisOf(v.config.Now()).Add(-v.config.Leeway))
	}
	now := v.config.Now()
	err := v.judge(a, r, rescind.MillisOf(now))
	if err != nil && restsOnTime(err) {
		now, err = v.refuseByTime(a, r)
	}
	if err != nil {
		if errors.Is(err, ErrExpired) {
			v.cache.drop(raw)
		}
		a.issuer.seen.noteRefusal(err)
		return nil, err
	}
	// A token that a suspension refuses is observed too, so that the cutoff of the reinstatement covers it.
	if err = v.checkStanding(a, r, rescind.MillisOf(now)); err != nil && err != errSuspended {
		return nil, err
	}
	if at := rescind.MillisOf(now); a.claims.issued > at && a.claims.issued <= v.latestIssue(at, r) {
		a.issuer.Clock.observe(a, at)
	}
	if err != nil {
		return nil, err
	}
	*verified = a.Verified
	verified.Token.ExpiresAt = v.expiry(a, r)
	if !r.inWindow {
		verified.refreshableFor = a.refreshWindow()
	}
	verified.at, verified.leeway = now, v.config.Leeway
	if a.claims.exp == 0 && r.withoutExp == 0 {
		verified.lifetimeFrom = a.claims.iat
	}
	if a.Type == TypeOneTime && v.config.Checker != nil {
		verified.surviveLogins(v.config.Checker, a.claims.authTime)
	}
	return verified, nil
}

// checkStanding asks the Checker and the issuer's status list. What one of them
// knows against the token counts before what the other can't know.
func (v *Verifier) checkStanding(a *authentic, r rules, now rescind.Millis) (err error) {
	if !r.ignoreRevocation {
		err = v.checkRevocation(&a.Verified, r)
	}
	if r.ignoreRevocation && !r.checkStatus || err != nil && !cannotKnow(err) {
		return err
	}
	reliedUpon := func() bool { return KnowsTime(v.config.Checker) }
	if status := a.checkStatus(now, reliedUpon); err == nil || status != nil && !cannotKnow(status) {
		return status
	}
	return err
}

// cannotKnow reports whether err says nothing about the token.
func cannotKnow(err error) bool { return errors.Is(err, ErrStale) || errors.Is(err, ErrNotReady) }

// checkRevocation asks the Checker. Only Valid passes: an answer that a later
// version might add is not a permission.
func (v *Verifier) checkRevocation(t *Verified, r rules) error {
	if v.config.Checker == nil {
		return nil
	}
	fresh := v.freshWithin(r.maxStaleness)
	err := verdictError(check(v.config.Checker, t), r.acceptStale)
	if err == nil && !fresh {
		return errStale
	}
	if err == errRevoked && t.suspended(v.config.Checker) {
		return errSuspended
	}
	if err == errRevoked && t.displacedByLogin(v.config.Checker) {
		return errSignedInElsewhere
	}
	return err
}

var errStale = refuse(ErrStale, "revocation", "this node may be too far behind to tell whether the token is revoked")

// check asks c about every name under which the token can be revoked.
func check(c Checker, v *Verified) rescind.Verdict {
	verdict := c.Check(v.Token)
	if _, ended := v.endedAsOther(c); ended {
		return rescind.Revoked
	}
	if v.clientSession == "" && v.login == "" && v.published.ID == "" && v.former == nil {
		return verdict
	}
	for name := range v.aliases {
		again := c.Check(name)
		if again == rescind.Revoked || verdict == rescind.Valid {
			verdict = again
		}
		if verdict == rescind.Revoked {
			break
		}
	}
	return verdict
}

// VerdictError returns what a Checker's answer about a token means for whoever shows it:
// nil for rescind.Valid alone.
func VerdictError(verdict rescind.Verdict) error { return verdictError(verdict, false) }

func verdictError(verdict rescind.Verdict, acceptStale bool) error {
	switch {
	case verdict == rescind.Valid, verdict == rescind.Stale && acceptStale:
		return nil
	case verdict == rescind.Revoked:
		return errRevoked
	case verdict == rescind.Stale:
		return errStale
	default:
		return refuse(ErrNotReady, "revocation", "this node has not loaded its revocations yet")
	}
}
