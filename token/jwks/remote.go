package jwks

import (
	"context"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/internal/netpolicy"
	"rescind/internal/retry"
)

const (
	// RefreshEvery bounds for how long a key that the issuer has withdrawn is
	// still trusted. It varies by a tenth, so that nodes started together don't
	// ask together.
	RefreshEvery = 10 * time.Minute

	// refreshGap is the least time from a good fetch to the next, whatever kids
	// tokens name: a flood of unknown ones costs the issuer nothing.
	refreshGap = 10 * time.Second
)

var keySetDocument = netpolicy.Document{
	Name: "the key set", Accept: "application/jwk-set+json, application/json", MaxBytes: MaxBytes,
}

// Remote keeps a key set up to date from a URL. Readers load good; only run
// stores it, and never nil: the last good set stays.
type Remote struct {
	url    string // of the set, or where issuer is set that issuer's
	issuer string // "", or whose metadata say where the set is
	client *http.Client
	leeway time.Duration
	now    func() time.Time
	log    *slog.Logger

	good atomic.Pointer[Set]

	// asOf is when the fetch of good began, in milliseconds on now. It is stored
	// after good, so that it never claims too much.
	asOf   atomic.Int64
	failed atomic.Uint64 // fetches without a good set

	wanted chan struct{} // holds one request to refresh

	ctx     context.Context // of run
	stop    context.CancelFunc
	started bool // guarded by Verifier.mu
}

// RemoteConfig says how key sets are fetched.
type RemoteConfig struct {
	Client *http.Client     // nil: one of its own
	Leeway time.Duration    // by which clocks may differ
	Now    func() time.Time // required
	Logger *slog.Logger     // required
}

// NewRemote returns a set that is fetched from rawURL.
func NewRemote(rawURL string, c RemoteConfig) (*Remote, error) {
	if err := netpolicy.CheckURL(rawURL); err != nil {
		return nil, err
	}
	r := &Remote{
		url:    rawURL,
		client: netpolicy.Client(c.Client),
		leeway: c.Leeway,
		now:    c.Now,
		log:    c.Logger.With("jwks-url", netpolicy.RedactURL(rawURL)),
		wanted: make(chan struct{}, 1),
	}
	r.ctx, r.stop = context.WithCancel(context.Background())
	return r, nil
}

// Discover returns the set that the metadata of an issuer name, which is an https URL or
// http on loopback.
func Discover(issuer string, c RemoteConfig) (*Remote, error) {
	r, err := NewRemote(issuer, c)
	if err != nil {
		return nil, err
	}
	r.issuer = issuer
	return r, nil
}

// URL is where the set comes from: that of the issuer, if its metadata say where.
func (r *Remote) URL() string { return r.url }

// Discovered reports whether the set is found by the issuer's metadata.
func (r *Remote) Discovered() bool { return r.issuer != "" }

// Set returns the last good set, or nil if none has been had yet.
func (r *Remote) Set() *Set { return r.good.Load() }

// AsOf is when the fetch of the set began; it means nothing before there is one.
func (r *Remote) AsOf() time.Time { return time.UnixMilli(r.asOf.Load()) }

// Failed is how many fetches brought no good set.
func (r *Remote) Failed() uint64 { return r.failed.Load() }

// Start runs the loop, once, until stop is called.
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

// Halt ends the loop.
func (r *Remote) Halt() { r.stop() }

// Outdated reports whether the set may lack the key of a token that claims to
// have been issued at this instant, and asks for a refresh. iat is in whole
// seconds, and clocks differ by the leeway.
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
	for ctx.Err() == nil {
		err := r.fetch(ctx)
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
		// A token with an unknown kid brings the next fetch forward, but not by more than this.
		retry.Pause(ctx, refreshGap)
		retry.PauseUnless(ctx, retry.Jitter(RefreshEvery)-refreshGap, r.wanted)
	}
}

// fetch replaces the set if the source serves a good one.
func (r *Remote) fetch(ctx context.Context) error {
	began := r.now()
	where := r.url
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
	r.tellSkipped(set.Skipped)
	if old := r.good.Load(); old == nil || !old.Equal(set) {
		r.good.Store(set)
	}
	r.asOf.Store(began.UnixMilli())
	return nil
}

// tellSkipped warns of keys that can't be used, once for as long as they stay the same.
func (r *Remote) tellSkipped(skipped []Skipped) {
	if old := r.good.Load(); old != nil && slices.Equal(old.Skipped, skipped) {
		return
	}
	for _, s := range skipped[:min(len(skipped), maxTold)] {
		r.log.Warn("a key of the issuer can't be used, and tokens that it signed are refused; the others are in use",
			"position", s.Position, "unfit-keys", len(skipped), "reason", s.Reason)
	}
}

// maxTold bounds the warnings about one key set.
const maxTold = 5
