package token

import (
	"context"
	"sync"
	"time"

	"rescind"
	"rescind/internal/protocol/nodeapi"
)

// Watcher notifies callers when a token is revoked. *cluster.Node implements it.
type Watcher interface {
	// WatchToken calls revoked once, as soon as a revocation covers the token, or immediately if one already does.
	// stop ends the watch, and must not wait for revoked to return.
	WatchToken(t rescind.Token, revoked func()) (stop func())
}

// AliveWatcher is a Watcher that can stop receiving revocations, for example because it is closed. *cluster.Node
// implements it.
type AliveWatcher interface {
	Watcher

	// Alive returns a context that ends when the Watcher stops receiving revocations.
	Alive() context.Context
}

// EndWithToken cancels a request's context when the route's check of its token would stop passing: the token is
// revoked or expires, its key or issuer is removed, or the node cannot decide. Use it for a stream that must also end
// at the expiry, or whose method is not GET. [UntilRevoked] describes the timing and the context's cause, and
// [Middleware] says what the client of an interrupted handler gets.
//
// w is usually the Checker. EndWithToken panics if w is nil, because connections would then silently outlive a
// logout.
func EndWithToken(w Watcher) Option {
	if w == nil {
		panic("token: EndWithToken needs a Watcher, and got nil")
	}
	if a, ok := w.(AliveWatcher); ok {
		a.Alive() // a nil node panics now, not at the first request
	}
	return func(m *middleware) { m.watcher = w }
}

// UntilRevoked returns a context that ends when ctx ends, or when the check that returned v would stop passing. Use it
// where [EndWithToken] does not fit, such as for a token that arrives over an open connection. The caller must call
// stop, which releases the watch.
//
// The context ends as soon as w reports that v is revoked, or v expires, allowing for the verifier's leeway. It ends
// about a second after any other change that refuses the token: its key, secret or issuer is removed, its status list
// marks it, or the node becomes unready or too stale for the check's [Freshness]. A change that leaves the token valid
// does not end the context. If no check returned v, as with a converted [Inspected], only w and the expiry count.
// The tokens from [Verified.WithOthers] are watched too, but their expiry does not end the context.
//
// Unless ctx ended first, [context.Cause] returns an [*Error], such as one that matches ErrRevoked or ErrExpired. If
// the node cannot decide, the error matches ErrStale or ErrNotReady, and the token may still be valid. That includes a
// node that distrusts the clock when the token expires, and an [AliveWatcher] that has stopped.
func UntilRevoked(ctx context.Context, w Watcher, v *Verified) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	release := v.openStreams(w, cancel, watchEverything)
	stopRelease := context.AfterFunc(ctx, release)
	return ctx, func() {
		stopRelease()
		release()
		cancel(nil)
	}
}

// watchScope selects the events that end a stream.
type watchScope bool

const (
	watchEverything watchScope = false // everything that can make the token's check fail
	watchLogouts    watchScope = true  // only the token's revocations and the state of the node, also after the expiry
)

// openStreams watches v and the tokens from WithOthers until the caller calls release. It calls end with the error of a
// token that stops being valid.
func (v *Verified) openStreams(w Watcher, end context.CancelCauseFunc, scope watchScope) (release func()) {
	own := &stream{end: end, watcher: w, scope: scope}
	own.open(v)
	others := v.watchOthers(w, end, scope)
	return func() {
		own.release()
		for _, other := range others {
			other.release()
		}
	}
}

// watchOthers opens a stream for each live token from WithOthers. It calls end when VerifyOthers would refuse one.
func (v *Verified) watchOthers(w Watcher, end context.CancelCauseFunc, scope watchScope) (streams []*stream) {
	if v.others.Get() == nil || v.verifier == nil {
		return nil
	}
	terms := v.terms
	terms.purpose = forOtherToken
	for _, raw := range *v.others.Get() {
		s := &stream{watcher: w, scope: scope, end: func(cause error) {
			if !isHarmless(raw, cause) {
				end(cause)
			}
		}}
		other, err := v.verifier.verify(raw, verifyOptions{checkTerms: terms})
		if err != nil {
			s.end(err)
			continue
		}
		s.open(other)
		streams = append(streams, s)
	}
	return streams
}

// stream watches one token for a call of UntilRevoked, or for a logoutContext.
type stream struct {
	// end reports why the token has stopped being valid. It takes none of the stream's locks, so a Watcher may call it
	// while holding its own lock.
	end context.CancelCauseFunc

	watcher Watcher
	scope   watchScope

	// mu guards the fields below. It is taken before streamSet.mu.
	mu        sync.Mutex
	token     *Verified    // token is the result of the latest check, or nil after release.
	watches   []func()     // Each function stops the watch of one of the token's names.
	expiry    *time.Timer  // expiry is nil for watchLogouts.
	stopAlive func() bool  // stopAlive is nil unless watcher is an AliveWatcher.
	group     *streamGroup // group is nil if the check cannot be repeated.
}

// open starts everything that can end the stream of v: the watches for revocations, the expiry timer if the scope needs
// one, and the periodic test in the verifier's streamSet.
func (s *stream) open(v *Verified) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.token = v
	if a, ok := s.watcher.(AliveWatcher); ok {
		s.stopAlive = context.AfterFunc(a.Alive(), func() { s.end(errWatcherStopped) })
	}
	s.watchNames()

	if s.scope == watchLogouts {
		v.verifier.moveToGroup(s, assumptions{
			scope:        watchLogouts,
			acceptStale:  v.terms.acceptStale,
			maxStaleness: v.terms.maxStaleness,
		})
		s.checkList()
		return
	}

	s.expiry = time.AfterFunc(v.timeLeft(), func() { s.end(expiredAt(v.nodeOfStream(s.watcher))) })
	if canRepeatCheck := v.signed.Get() != nil; canRepeatCheck {
		v.verifier.moveToGroup(s, assumptions{}) // The next tick checks the token, and finds its real group.
	}
}

// watchNames watches every name under which s.token can be revoked, in place of the names watched so far.
func (s *stream) watchNames() {
	v, w := s.token, s.watcher
	revoked := func() { s.end(v.revokedError(v.nodeOfStream(w))) }
	var checker Checker
	if v.narrow != nil {
		checker = v.verifier.config.Checker
	}
	var watches []func()
	watch := func(n name) {
		watches = append(watches, w.WatchToken(n.Token, func() {
			// The logout of another token with the same jti triggers this watch too. The stream then goes on, and
			// watches the narrow names of its own token.
			concernsOtherToken := v.isNarrowed(checker, n) && askList(checker, v) != rescind.Revoked
			if concernsOtherToken {
				time.AfterFunc(0, s.watchAgain) // A direct call could deadlock, because the caller may hold s.mu.
			} else {
				revoked()
			}
		}))
	}
	v.expand(checker, name{Token: v.Token}, watch)
	for name := range v.allNames {
		v.expand(checker, name, watch)
	}
	for _, exception := range v.exceptions() {
		watches = append(watches, v.watchAsOther(w, exception, revoked))
	}
	if s.scope == watchEverything {
		watches = append(watches, s.watchRotation(revoked)...)
		watches = append(watches, s.watchForcedRefresh()...)
	}
	s.stopWatches()
	s.watches = watches
}

// watchRotation ends the stream when a rotation retires s.token. It returns the functions that stop those watches.
func (s *stream) watchRotation(revoked func()) (watches []func()) {
	v := s.token

	// A check tolerates a retired refresh token beside the request's main token, so the stream does too.
	isExtraRefreshToken := v.terms.purpose == forOtherToken && v.Type == TypeRefresh
	if v.rotation == nil || v.verifier.config.Checker == nil || isExtraRefreshToken {
		return nil
	}
	checker := v.verifier.config.Checker
	for _, lookup := range v.rotation.Watches(checker) {
		watches = append(watches, s.watcher.WatchToken(lookup, func() {
			switch {
			case askList(checker, v) == rescind.Revoked: // A revocation of the whole issuer covers the lookup too.
				revoked()
			case v.isRetired():
				s.end(errRetired)
			default:
				// The record concerns another token, or the checker does not have it yet. In the second case a new
				// watch would fire at once, so the pause prevents a busy loop.
				time.AfterFunc(streamTick, s.watchAgain)
			}
		}))
	}
	return watches
}

// watchAgain renews the watches after a record that concerned another token: the logout of a token with the same jti,
// or the rotation of a token of the same age.
func (s *stream) watchAgain() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.token != nil {
		s.watchNames()
	}
}

func (s *stream) stopWatches() {
	for _, stop := range s.watches {
		stop()
	}
}

// checkAgain repeats the check of the stream's token, and ends the stream if the check fails. Otherwise the stream
// adopts the names and the expiry that the current settings give the token.
func (s *stream) checkAgain(clockStepped bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.token
	if old == nil {
		return
	}
	if s.scope == watchLogouts {
		s.checkList()
		return
	}
	v, p, err := old.verifier.checkAgain(old)
	if err != nil {
		s.end(err)
		return
	}
	s.token = v
	if v.issuer != old.issuer || v.Token != old.Token {
		s.watchNames()
	}
	if clockStepped || v.Token.ExpiresAt != old.Token.ExpiresAt {
		s.expiry.Reset(v.timeLeft())
	}
	v.verifier.moveToGroup(s, p)
}

// checkList ends the stream if the node refuses its token. The caller holds s.mu.
func (s *stream) checkList() {
	if err := s.token.checkList(); err != nil {
		s.end(err)
	}
}

// release stops the stream's watches and timer, and removes it from its group. It may be called more than once.
func (s *stream) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.token == nil {
		return
	}
	s.stopWatches()
	if s.expiry != nil {
		s.expiry.Stop()
	}
	if s.stopAlive != nil {
		s.stopAlive()
	}
	if s.group != nil {
		s.token.verifier.streams.remove(s)
	}
	s.token, s.watches = nil, nil
}

// timeLeft returns how long it is until checks refuse v as expired.
func (v *Verified) timeLeft() time.Duration {
	now := v.at
	if v.verifier != nil {
		now = v.verifier.config.Now()
	}
	return v.Token.ExpiresAt.Time().Add(v.leeway).Sub(now)
}

// nodeOfStream returns the node that knows why a stream of v ends. That is the verifier's node if it is one of
// Rescind's own, and otherwise w.
func (v *Verified) nodeOfStream(w Watcher) *nodeapi.Adapter {
	if v.verifier != nil && v.verifier.node.Has(nodeapi.IsOwn) {
		return &v.verifier.node
	}
	return nodeapi.Adapt(w)
}

// expiredAt returns the error for a token whose expiry timer has fired: errExpired, or errClock if node distrusts the
// clock.
func expiredAt(node *nodeapi.Adapter) error {
	if !node.KnowsTime() {
		return errClock
	}
	return errExpired
}

var (
	errWatcherStopped = refuse(ErrNotReady, "revocation", "this node has stopped receiving revocations")
	errExpired        = refuseClaim(ErrExpired, "time", "exp", "the token has expired", "")
)
