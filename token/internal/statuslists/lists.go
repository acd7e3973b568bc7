// Package statuslists keeps an issuer's Token Status Lists (draft-ietf-oauth-status-list) up to date, and says what
// they state about a token.
//
// [Lists.Check] does no I/O and never waits. It only requests a missing list, which a goroutine then fetches. Lists
// come only from the allowed URLs, and their number and size are limited. Package rescind/internal/tokens/statuslist
// has the format of their bits.
//
// The package must never know a verifier, an issuer's keys or a node's revocations. It is given a [Signer], which
// checks the signature of a list.
package statuslists

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/internal/network/netpolicy"
	"rescind/token/internal/jws"
)

const (
	// maxLists limits the number of lists of one issuer, and maxTotalBytes their total size. A list beyond
	// either limit is not loaded, so the status of its tokens is unknown.
	maxLists      = 64
	maxTotalBytes = 64 << 20

	// maxFetches is how many lists of one issuer are fetched at once: each may
	// take several times maxTokenBytes while it is read.
	maxFetches = 8

	// idleLimit is how long a list is kept up to date after the last token referred to it.
	idleLimit = time.Hour

	// maxAge limits how long a list is trusted after it was fetched, regardless of its exp.
	maxAge = 24 * time.Hour
)

// Config holds the settings of Lists. Now and Logger are required.
type Config struct {
	// Allowed holds the URLs of lists. An entry that ends in a slash allows every list below it.
	Allowed []string

	Client *http.Client  // is passed to netpolicy.Client; may be nil
	Leeway time.Duration // how far the clock of the lists' signer may differ from Now
	Now    func() time.Time
	Logger *slog.Logger
}

// Signer is the party that signs the lists.
type Signer struct {
	// Issuer is the only value that a list may have in iss. If it is empty, any value is accepted.
	Issuer string

	// Verify returns nil if the party has signed the token with this header. It must not block, and its error must not
	// quote the token.
	Verify func(jws.Compact, jws.Header) error
}

// Lists holds the status lists of one issuer. It is safe for concurrent use, except for Start.
type Lists struct {
	allowed []string // see Config.Allowed
	client  *http.Client
	leeway  time.Duration
	now     func() time.Time
	log     *slog.Logger

	signer atomic.Pointer[Signer]

	lists  sync.Map    // from the URI to a *statusList; only run adds
	wanted chan string // the URIs of missing lists that readers have requested
	failed atomic.Uint64
	slots  chan struct{} // a semaphore that limits concurrent fetches

	mu    sync.Mutex // guards the next two fields
	count int        // the number of lists
	bytes int        // the total size of the lists

	full atomic.Bool // maxLists has kept a list out

	ctx     context.Context // ends run
	stop    context.CancelFunc
	started bool // Only Start uses this field.
}

// statusList is the state of one list. Each list has a goroutine that refreshes it.
type statusList struct {
	uri   string
	fixed bool                        // the exact URI is configured, so the list is never dropped
	held  atomic.Pointer[fetchedList] // nil until the first successful fetch
	asked atomic.Int64                // when a token last referred to it, in milliseconds
	asOf  atomic.Int64                // when the fetch of held began

	isFailing atomic.Bool // the latest fetch failed
}

// New returns the Lists for c. The caller must call SetSigner before Start.
func New(c Config) (*Lists, error) {
	for _, allowed := range c.Allowed {
		if err := checkURI(allowed); err != nil {
			return nil, err
		}
	}

	s := &Lists{
		allowed: slices.Clone(c.Allowed), client: netpolicy.Client(c.Client), leeway: c.Leeway, now: c.Now, log: c.Logger,
		wanted: make(chan string, 16), slots: make(chan struct{}, maxFetches),
	}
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

// SetSigner replaces the signer for later fetches. The lists that are already held stay in use.
func (s *Lists) SetSigner(signer Signer) { s.signer.Store(&signer) }

// checkURI accepts a URL that passes netpolicy.CheckURL and is in canonical form, so that no server can resolve
// it to a different path.
func checkURI(rawURL string) error {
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
func (s *Lists) permits(uri string) bool {
	there := func(allowed string) bool {
		if strings.HasSuffix(allowed, "/") {
			return len(uri) > len(allowed) && strings.HasPrefix(uri, allowed)
		}
		return uri == allowed
	}
	return slices.ContainsFunc(s.allowed, there) && checkURI(uri) == nil
}

// Stats describes the lists of one issuer.
type Stats struct {
	Lists    int           // the number of lists that are configured or that recent tokens referred to
	Missing  int           // how many of the lists have not been fetched yet, or have expired
	Bytes    int           // the memory that the other lists use
	Age      time.Duration // the time since the fetch of the oldest usable list began, or 0 if there is none
	Failures uint64        // the total number of fetches that failed or returned an invalid list
}

// Stats returns the present figures.
func (s *Lists) Stats() Stats {
	now := s.now()
	d := Stats{Failures: s.failed.Load()}
	s.lists.Range(func(_, found any) bool {
		l := found.(*statusList)
		held := l.held.Load()
		d.Lists++
		if held.reliable(rescind.MillisOf(now.Add(-s.leeway))) {
			d.Bytes += held.list.Size()
			d.Age = max(d.Age, now.Sub(time.UnixMilli(l.asOf.Load())))
		} else {
			d.Missing++
		}
		return true
	})
	return d
}
