package token

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/internal/network/netpolicy"
	"rescind/internal/tokens/statuslist"
	"rescind/token/jwks"
)

const (
	// maxStatusLists limits the number of lists of one issuer, and maxStatusBytes their total size. A list beyond
	// either limit is not loaded, so the status of its tokens is unknown.
	maxStatusLists = 64
	maxStatusBytes = 64 << 20

	// maxStatusFetches is how many lists of one issuer are fetched at once: each may
	// take several times maxStatusTokenBytes while it is read.
	maxStatusFetches = 8

	// statusIdle is how long a list is kept up to date after the last token referred to it.
	statusIdle = time.Hour

	// statusMaxAge limits how long a list is trusted after it was fetched, regardless of its exp.
	statusMaxAge = 24 * time.Hour
)

// statusLists keeps the status lists of one issuer up to date. As with jwks.Remote, readers do no I/O and never wait. A
// reader only requests a missing list, and a background goroutine fetches it.
type statusLists struct {
	allowed []string // see TrustedIssuer.StatusLists
	keysURL string
	client  *http.Client
	leeway  time.Duration
	now     func() time.Time
	log     *slog.Logger

	// signer holds the keys that sign the lists: the issuer's keys, or those at StatusKeysURL.
	signer atomic.Pointer[trusted]

	lists  sync.Map    // from the URI to a *statusList; only run adds
	wanted chan string // the URIs of missing lists that readers have requested
	failed atomic.Uint64
	slots  chan struct{} // a semaphore that limits concurrent fetches

	mu    sync.Mutex // guards the next three fields
	count int        // the number of lists
	bytes int        // the total size of the lists
	full  bool       // reaching maxStatusLists has been logged

	ctx     context.Context // ends run
	stop    context.CancelFunc
	started bool // guarded by Verifier.mu
}

// statusList is the state of one list. Each list has a goroutine that refreshes it.
type statusList struct {
	uri   string
	fixed bool                        // the exact URI is configured, so the list is never dropped
	held  atomic.Pointer[fetchedList] // nil until the first successful fetch
	asked atomic.Int64                // when a token last referred to it, in milliseconds
	asOf  atomic.Int64                // when the fetch of held began
}

// newStatusLists returns the statusLists for c. The caller must set its signer before starting it.
func newStatusLists(c TrustedIssuer, v *VerifierConfig) (*statusLists, error) {
	for _, allowed := range c.StatusLists {
		if err := checkStatusURI(allowed); err != nil {
			return nil, fmt.Errorf("status-lists: %w", err)
		}
	}
	s := &statusLists{
		allowed: slices.Clone(c.StatusLists), keysURL: c.StatusKeysURL, leeway: v.Leeway, now: v.Now,
		log: v.Logger.With("iss", c.Issuer), wanted: make(chan string, 16), slots: make(chan struct{}, maxStatusFetches),
	}
	s.client = netpolicy.Client(v.HTTPClient)
	follow := s.client.CheckRedirect
	s.client.CheckRedirect = func(req *http.Request, via []*http.Request) error {
		if !s.permits(req.URL.String()) {
			return errors.New("redirect to a URL outside the issuer's status-lists")
		}
		return follow(req, via)
	}
	s.ctx, s.stop = context.WithCancel(context.Background())
	return s, nil
}

// follows reports whether s has the status list settings of c, and so can be kept on a reload.
func (s *statusLists) follows(c TrustedIssuer) bool {
	return slices.Equal(s.allowed, c.StatusLists) && s.keysURL == c.StatusKeysURL
}

// newStatusSigner returns the signer of the lists: t, or the party that publishes its keys at StatusKeysURL. That party
// may use any asymmetric algorithm that fits its key.
func newStatusSigner(c TrustedIssuer, v *VerifierConfig, t, old *trusted) (*trusted, error) {
	if c.StatusKeysURL == "" {
		return t, nil
	}
	s := &trusted{allowed: make(map[string]*jwks.Algorithm)}
	for name, a := range jwks.Algorithms {
		if a.Type != "oct" {
			s.allowed[name] = a
		}
	}
	hadOtherSigner := old != nil && old.signer != nil && old.signer != old
	if hadOtherSigner && old.signer.fetchesFrom(c.StatusKeysURL) {
		s.remote = old.signer.remote
	} else {
		var err error
		if s.remote, err = jwks.NewRemote(c.StatusKeysURL, v.remote()); err != nil {
			return nil, fmt.Errorf("status-jwks-url: %w", err)
		}
	}
	s.keys = s.remote.Set
	return s, nil
}

// checkStatusURI accepts a URL that passes netpolicy.CheckURL and is in canonical form, so that no server can resolve
// it to a different path.
func checkStatusURI(rawURL string) error {
	if err := netpolicy.CheckURL(rawURL); err != nil {
		return err
	}
	u, err := url.Parse(rawURL)
	if err != nil {
		return errors.New("not a URL")
	}
	clean := path.Clean(u.Path)
	if strings.HasSuffix(u.Path, "/") && clean != "/" {
		clean += "/"
	}
	switch {
	case u.User != nil || u.Fragment != "" || u.RawQuery != "" || u.ForceQuery:
		return errors.New("must have no user, query or fragment")
	case u.Path == "" || u.Path != clean || strings.ContainsAny(rawURL, `%\`) || u.String() != rawURL:
		return errors.New("must have a path, spelt in its simplest form")
	}
	return nil
}

// permits reports whether the issuer's lists may be at uri.
func (s *statusLists) permits(uri string) bool {
	there := func(allowed string) bool {
		if strings.HasSuffix(allowed, "/") {
			return len(uri) > len(allowed) && strings.HasPrefix(uri, allowed)
		}
		return uri == allowed
	}
	return slices.ContainsFunc(s.allowed, there) && checkStatusURI(uri) == nil
}

// checkStatus refuses a token unless its status list marks it as valid, or its status is unknown and the issuer has
// AcceptUnknownStatus. An index beyond the end of the list is a definite refusal only if the list is current and newer
// than the token, and knowsTime reports that the clock is trusted.
func (a *signedToken) checkStatus(now rescind.Millis, knowsTime func() bool) error {
	lists, ref := a.issuer.lists, a.status
	switch {
	case lists == nil || ref.URI == "" && !a.claims.hasMalformedStatus || a.published.ID != "":
		return nil
	case a.claims.hasMalformedStatus:
		return refuse(ErrStatus, "status", "the status of the token has a form that can't be read")
	}
	held, ok := lists.held(ref.URI, now)
	if !ok {
		return refuse(ErrStatus, "status", "the token's status list is not among its issuer's lists")
	}
	reliable := held.reliable(now.Add(-lists.leeway))
	if held.lacks(ref.Index) && (!reliable || !knowsTime() || held.issued < a.claims.iat.Add(time.Second+lists.leeway)) {
		return refuse(errStatusPending, "status",
			"the cached status list lacks the token's entry, but may be outdated")
	}
	err := held.check(ref.Index)
	if err != nil || reliable || a.issuer.AcceptUnknownStatus {
		return err
	}
	return refuse(errStatusPending, "status", "the status list that the token refers to is unavailable")
}

// held returns the last fetched copy of a list. If there is none, it requests the list and returns nil. It returns
// false if the issuer's settings do not allow uri.
func (s *statusLists) held(uri string, now rescind.Millis) (*fetchedList, bool) {
	found, ok := s.lists.Load(uri)
	if !ok {
		if !s.permits(uri) {
			return nil, false
		}
		s.want(uri)
		return nil, true
	}
	l := found.(*statusList)
	if last := l.asked.Load(); int64(now)-last > 1000 { // writing once a second avoids contention
		l.asked.Store(int64(now))
	}
	return l.held.Load(), true
}

// want requests a list without blocking. If the queue is full, the next token that refers to the list requests it
// again.
func (s *statusLists) want(uri string) {
	select {
	case s.wanted <- uri:
	default:
	}
}

// fetchedList is the result of a successful fetch. It is immutable. nil means that the list has not been fetched yet.
type fetchedList struct {
	list   *statuslist.List
	issued rescind.Millis
	until  rescind.Millis // when the list expires
	due    time.Duration  // the time from this fetch to the next
}

func (h *fetchedList) reliable(now rescind.Millis) bool { return h != nil && now < h.until }

// lacks reports whether the list ends before index. That can happen if the token is newer than the list.
func (h *fetchedList) lacks(index uint64) bool {
	if h == nil {
		return false
	}
	_, ok := h.list.Get(index)
	return !ok
}

// check returns an error unless the entry at index is valid, or h is nil. It applies to an expired list too, because a
// token that was revoked then is still revoked.
func (h *fetchedList) check(index uint64) error {
	if h == nil {
		return nil
	}
	status, ok := h.list.Get(index)
	switch {
	case !ok:
		return refuse(ErrStatus, "status", "the status list has no entry for the token")
	case status == statuslist.Valid:
		return nil
	case status == statuslist.Invalid:
		return refuse(ErrRevoked, "status", "the status list of the issuer says that the token is revoked")
	case status == statuslist.Suspended:
		return refuse(ErrSuspended, "status", "the status list of the issuer says that the token is suspended")
	default:
		return refuse(ErrStatus, "status", "the status list of the issuer states a status other than valid")
	}
}

// StatusReference is an entry of a Token Status List: the claim
// status.status_list of a token (draft-ietf-oauth-status-list-20 section 6).
type StatusReference struct {
	URI   string // of the list
	Index uint64 // in the list
}

// Key returns the key that revokes this entry at a node that publishes the list. It has scope jti, the list's URI
// as its issuer, and the index as its ID. No token has that issuer, so the key cannot collide with a token's key.
func (r StatusReference) Key() rescind.Key {
	return rescind.Key{Scope: rescind.ScopeJTI, Issuer: r.URI, ID: strconv.FormatUint(r.Index, 10)}
}
