package jwks

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/internal/base/retry"
	"rescind/internal/base/secret"
	"rescind/internal/network/netpolicy"
)

const (
	// RefreshEvery is the interval between fetches, and so bounds how long a key stays trusted after the issuer
	// removes it. The interval has 10% jitter, so that nodes that start together do not fetch together.
	RefreshEvery = 10 * time.Minute

	// refreshGap is the minimum time between two fetches that tokens have asked for, so that a flood of tokens with
	// unknown kids does not flood the issuer.
	refreshGap = 10 * time.Second
)

var keySetDocument = netpolicy.Document{
	Name: "the key set", Accept: "application/jwk-set+json, application/json", MaxBytes: MaxBytes,
}

// Remote keeps a key set up to date from a URL. If a fetch fails, the last valid set stays in use.
type Remote struct {
	secret.Named[*Remote]

	url    secret.Pointer[string] // the URL of the set, or of the issuer if the set is discovered
	issuer string                 // the issuer whose metadata name the set's URL; "" if that URL is configured
	client *http.Client
	leeway time.Duration
	now    func() time.Time
	log    *slog.Logger

	good atomic.Pointer[Set]

	// asOf is when the last successful fetch began, in milliseconds by the clock now. It is stored after good, so that
	// it never overstates the set's freshness.
	asOf   atomic.Int64
	failed atomic.Uint64 // fetches that failed or returned an invalid set

	isFailing atomic.Bool // the latest fetch failed

	wanted chan struct{} // holds one request to refresh

	ctx     context.Context // ends run
	stop    context.CancelFunc
	started bool // guarded by Verifier.mu
}

// RemoteConfig configures how key sets are fetched.
type RemoteConfig struct {
	Client *http.Client     // nil means a default client
	Leeway time.Duration    // the tolerated clock difference
	Now    func() time.Time // required
	Logger *slog.Logger     // required
}

// NewRemote returns a Remote that fetches its keys from rawURL once it is started.
func NewRemote(rawURL string, c RemoteConfig) (*Remote, error) {
	if err := netpolicy.CheckURL(rawURL); err != nil {
		return nil, fmt.Errorf("%w; without https, give this service the public key itself, as docs/library/guard.md "+
			"shows", err)
	}
	r := &Remote{
		url:    secret.Hide(&rawURL),
		client: netpolicy.Client(c.Client),
		leeway: c.Leeway,
		now:    c.Now,
		log:    c.Logger.With("jwks-url", netpolicy.RedactURL(rawURL)),
		wanted: make(chan struct{}, 1),
	}
	r.ctx, r.stop = context.WithCancel(context.Background())
	return r, nil
}

// Discover returns a Remote that finds its keys through the issuer's metadata. issuer must be an https URL, or an
// http URL on a loopback address.
func Discover(issuer string, c RemoteConfig) (*Remote, error) {
	r, err := NewRemote(issuer, c)
	if err != nil {
		return nil, err
	}
	r.issuer = issuer
	return r, nil
}

// URL returns the URL of the key set, or the issuer's URL if the set is discovered.
func (r *Remote) URL() string { return *r.url.Get() }

// Discovered reports whether r finds its keys through the issuer's metadata.
func (r *Remote) Discovered() bool { return r.issuer != "" }

// Set returns the last valid set, or nil if no fetch has succeeded yet.
func (r *Remote) Set() *Set { return r.good.Load() }

// AsOf returns when the last successful fetch began. It is meaningless while Set returns nil.
func (r *Remote) AsOf() time.Time { return time.UnixMilli(r.asOf.Load()) }

// Failed returns the number of fetches that failed or returned an invalid set.
func (r *Remote) Failed() uint64 { return r.failed.Load() }

// IsFailing reports whether the latest fetch failed.
func (r *Remote) IsFailing() bool { return r.isFailing.Load() }

// Start starts the background loop that fetches the keys, and adds it to running. Later calls do nothing. Start is
// not safe for concurrent use.
func (r *Remote) Start(running *sync.WaitGroup) {
	if r.started {
		return
	}
	r.started = true
	running.Go(func() {
		r.run(r.ctx)
		r.client.CloseIdleConnections()
	})
}

// Halt stops the background loop. It does not wait for the loop to end.
func (r *Remote) Halt() { r.stop() }

// Outdated requests a refresh, and reports whether the set may be too old to contain the key of a token that claims
// the given issue time. It allows for iat being in whole seconds, and for the leeway.
func (r *Remote) Outdated(issued rescind.Millis) bool {
	select {
	case r.wanted <- struct{}{}:
	default:
	}
	asOf := rescind.Millis(r.asOf.Load())
	if issued == 0 {
		return asOf.Add(refreshGap) < rescind.MillisOf(r.now())
	}
	return asOf < issued.Add(time.Second+r.leeway)
}

// run fetches the set at once and then as often as needed, until ctx ends.
func (r *Remote) run(ctx context.Context) {
	failures, pauses := 0, retry.Backoff(netpolicy.RetryMin, netpolicy.RetryMax)
	wasWanted := false
	for ctx.Err() == nil {
		err := r.fetch(ctx)
		r.isFailing.Store(err != nil)
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			failures++
			r.failed.Add(1)
			r.log.Warn("can't fetch the issuer's keys; the last good set stays in use",
				"err", err, "failures", failures, "have-keys", r.good.Load() != nil)
			retry.Pause(ctx, pauses.NextBackOff())
			continue
		case failures > 0:
			r.log.Info("the issuer's keys can be fetched again", "failures", failures)
			failures = 0
			pauses.Reset()
		}
		wasWanted = r.awaitNextFetch(ctx, wasWanted)
	}
}

// awaitNextFetch waits until a fetch is due, or a token with an unknown kid wants one. wasWanted says that a token
// wanted the last fetch.
func (r *Remote) awaitNextFetch(ctx context.Context, wasWanted bool) (isWanted bool) {
	due := time.After(retry.Jitter(RefreshEvery))
	if wasWanted {
		retry.Pause(ctx, refreshGap)
	}

	select {
	case <-r.wanted:
		return true
	case <-due:
	case <-ctx.Done():
	}
	return false
}

// fetch downloads the set and stores it if it is valid.
func (r *Remote) fetch(ctx context.Context) error {
	began := r.now()
	where := r.URL()
	if r.issuer != "" {
		var err error
		if where, err = keysOf(ctx, r.client, r.issuer); err != nil {
			return err
		}
	}
	body, err := netpolicy.Download(ctx, r.client, where, keySetDocument)
	if err != nil {
		return err
	}
	set, err := ParseFetched(body)
	if err != nil {
		return err
	}
	r.logSkipped(set.Skipped)
	if old := r.good.Load(); old == nil || !old.Equal(set) {
		r.good.Store(set)
	}
	r.asOf.Store(began.UnixMilli())
	return nil
}

// logSkipped logs the unusable keys, unless they are the same as in the current set.
func (r *Remote) logSkipped(skipped []Skipped) {
	if old := r.good.Load(); old != nil && slices.Equal(old.Skipped, skipped) {
		return
	}
	for _, s := range skipped[:min(len(skipped), maxSkipWarnings)] {
		r.log.Warn("a key of the issuer can't be used, and tokens that it signed are refused; the others are in use",
			"position", s.Position, "unusable-keys", len(skipped), "reason", s.Reason)
	}
}

// maxSkipWarnings limits the warnings about one key set.
const maxSkipWarnings = 5
