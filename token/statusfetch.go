package token

import (
	"context"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"rescind"
	"rescind/internal/base/retry"
	"rescind/internal/network/netpolicy"
	"rescind/internal/tokens/statuslist"
	"rescind/token/internal/jws"
	"rescind/token/internal/strict"
	"rescind/token/jwks"
)

// TypeStatusList is the typ of Status List Tokens.
const TypeStatusList = "statuslist+jwt"

const (
	// maxStatusTokenBytes limits the token that holds a list. maxListBytes limits the decompressed list, and is enough
	// for 1-bit statuses of 128 million tokens.
	maxStatusTokenBytes = 8 << 20
	maxListBytes        = 16 << 20

	// A list is fetched again after its ttl, or after statusTTL if it has none. The interval is clamped to these
	// bounds.
	statusTTL    = 5 * time.Minute
	statusTTLMin = 10 * time.Second
	statusTTLMax = time.Hour
)

var statusListDocument = netpolicy.Document{
	Name: "the status list", Accept: "application/" + TypeStatusList, MaxBytes: maxStatusTokenBytes,
}

// Start starts the background loop, which runs until Halt is called. Later calls do nothing.
func (s *statusLists) Start(running *sync.WaitGroup) {
	if s.started {
		return
	}
	s.started = true
	running.Go(func() {
		s.run(s.ctx)
		s.client.CloseIdleConnections()
	})
}

// Halt ends the loop.
func (s *statusLists) Halt() { s.stop() }

// run starts a goroutine for each list that is configured or requested, until ctx ends.
func (s *statusLists) run(ctx context.Context) {
	var following sync.WaitGroup
	defer following.Wait()
	follow := func(uri string, fixed bool) {
		if l := s.add(uri, fixed); l != nil {
			following.Go(func() { s.follow(ctx, l) })
		}
	}
	for _, uri := range s.allowed {
		if uri[len(uri)-1] != '/' {
			follow(uri, true)
		}
	}
	for {
		select {
		case <-ctx.Done():
			return
		case uri := <-s.wanted:
			follow(uri, false)
		}
	}
}

// add registers a list and returns it. It returns nil if the list is already registered or the limit is reached.
func (s *statusLists) add(uri string, fixed bool) *statusList {
	if _, have := s.lists.Load(uri); have {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.count >= maxStatusLists {
		if !s.full {
			s.log.Error("the issuer's tokens refer to too many status lists; the excess lists are not fetched",
				"limit", maxStatusLists)
		}
		s.full = true
		return nil
	}
	s.count++
	l := &statusList{uri: uri, fixed: fixed}
	l.asked.Store(s.now().UnixMilli())
	s.lists.Store(uri, l)
	return l
}

// forget drops a list, so that another may take its place.
func (s *statusLists) forget(l *statusList) {
	s.lists.Delete(l.uri)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.count--
	s.full = false
	if held := l.held.Load(); held != nil {
		s.bytes -= held.list.Size()
	}
}

// follow fetches a list immediately, and again whenever it is due. It returns when ctx ends, or when a list that is not
// fixed has been unused for statusIdle.
func (s *statusLists) follow(ctx context.Context, l *statusList) {
	failures, pauses := 0, retry.Backoff(netpolicy.RetryMin, netpolicy.RetryMax)
	for ctx.Err() == nil {
		if idle := s.now().Sub(time.UnixMilli(l.asked.Load())); idle > statusIdle && !l.fixed {
			s.forget(l)
			return
		}
		err := s.fetch(ctx, l)
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			failures++
			s.failed.Add(1)
			s.log.Warn("can't fetch a status list; the last good one stays in use until it expires",
				"uri", netpolicy.RedactURL(l.uri), "err", err, "failures", failures, "have-list", l.held.Load() != nil)
			retry.Pause(ctx, pauses.NextBackOff())
		default:
			if failures > 0 {
				s.log.Info("the status list can be fetched again", "uri", netpolicy.RedactURL(l.uri), "failures", failures)
			}
			failures = 0
			pauses.Reset()
			retry.Pause(ctx, l.held.Load().due)
		}
	}
}

// fetch downloads the list and stores it if it is valid.
func (s *statusLists) fetch(ctx context.Context, l *statusList) error {
	select {
	case s.slots <- struct{}{}:
		defer func() { <-s.slots }()
	case <-ctx.Done():
		return ctx.Err()
	}
	began := rescind.MillisOf(s.now())
	body, err := netpolicy.Download(ctx, s.client, l.uri, statusListDocument)
	if err != nil {
		return err
	}
	next, err := s.read(strings.Trim(string(body), "\uFEFF \t\r\n"), l.uri, began)
	if err != nil {
		return err
	}
	old := l.held.Load()
	if old != nil && next.issued.Add(s.leeway) < old.issued {
		return errors.New("the fetched status list is older than the current one")
	}
	if old != nil { // servers with different clocks may publish the same list
		next.issued = max(next.issued, old.issued)
	}
	if err := s.reserveBytes(old, next); err != nil {
		return err
	}
	l.asOf.Store(int64(began))
	l.held.Store(next)
	return nil
}

// reserveBytes updates the issuer's memory total for replacing old with next. It fails if the total would exceed
// maxStatusBytes.
func (s *statusLists) reserveBytes(old, next *fetchedList) error {
	more := next.list.Size()
	if old != nil {
		more -= old.list.Size()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bytes+more > maxStatusBytes {
		return fmt.Errorf("the status lists of the issuer are larger than %d bytes together", maxStatusBytes)
	}
	s.bytes += more
	return nil
}

// read verifies a Status List Token that was fetched from uri at now (draft-ietf-oauth-status-list sections 5.1 and
// 8.3). Its errors never quote the token.
func (s *statusLists) read(raw, uri string, now rescind.Millis) (*fetchedList, error) {
	signer := s.signer.Load()
	payload, err := signer.openStatement(raw, TypeStatusList, maxStatusTokenBytes)
	if err != nil {
		return nil, err
	}
	var c listClaims
	if err := strict.ReadObject(payload, defaultMaxDepth, listClaimNames, c.read); err != nil {
		return nil, errors.New("the claims of the status list are not acceptable JSON or one has a wrong type or range")
	}
	switch {
	case c.sub != uri:
		return nil, errors.New("the status list belongs to another URI")
	case c.iss != "" && s.keysURL == "" && c.iss != signer.Issuer:
		return nil, errors.New("the status list belongs to another issuer")
	case c.iat == 0 || c.bits == 0 || c.lst == "":
		return nil, errors.New("the status list lacks iat, bits or lst")
	case c.iat > now.Add(s.leeway) || c.nbf > now.Add(s.leeway):
		return nil, errors.New("the status list was issued in the future")
	case c.exp != 0 && c.exp.Add(s.leeway) <= now:
		return nil, errors.New("the status list has expired")
	}
	list, err := statuslist.Parse(c.bits, c.lst, maxListBytes)
	if err != nil {
		return nil, err
	}
	return c.schedule(list, now), nil
}

// listClaims holds the claims of a Status List Token that are checked.
type listClaims struct {
	iss, sub      string
	iat, exp, nbf rescind.Millis // 0 if absent
	ttl           time.Duration  // 0 if absent
	bits          int
	lst           string
}

var (
	listClaimNames = []string{"iss", "sub", "iat", "exp", "nbf", "ttl", "status_list"}
	listNames      = []string{"bits", "lst"}
)

func (c *listClaims) read(name string, dec *jsontext.Decoder) (err error) {
	switch name {
	case "iss":
		c.iss, err = strict.ReadString(dec, rescind.MaxIDLen)
	case "sub":
		c.sub, err = strict.ReadString(dec, rescind.MaxIDLen)
	case "iat":
		c.iat, err = strict.ReadNumericDate(dec)
	case "exp":
		c.exp, err = readPositiveDate(dec)
	case "nbf":
		c.nbf, err = strict.ReadNumericDate(dec)
	case "ttl":
		var m rescind.Millis
		m, err = readPositiveDate(dec) // like a date, ttl is a positive number of seconds
		c.ttl = time.Duration(min(m, rescind.Millis(statusTTLMax/time.Millisecond))) * time.Millisecond
	case "status_list":
		var raw jsontext.Value
		if raw, err = dec.ReadValue(); err == nil {
			err = strict.ReadObject(raw, defaultMaxDepth, listNames, c.readList)
		}
	default:
		err = strict.Skip(dec)
	}
	return err
}

func (c *listClaims) readList(name string, dec *jsontext.Decoder) (err error) {
	switch name {
	case "bits":
		var n uint64
		n, err = strict.ReadIndex(dec)
		c.bits = int(min(n, 9))
	case "lst":
		c.lst, err = strict.ReadString(dec, maxStatusTokenBytes)
	default:
		err = strict.Skip(dec)
	}
	return err
}

// schedule computes when the list expires and when to fetch it again. The next fetch is after the ttl, or after nine
// tenths of the remaining lifetime if that is earlier, but no sooner than statusTTLMin.
func (c *listClaims) schedule(list *statuslist.List, now rescind.Millis) *fetchedList {
	h := &fetchedList{list: list, issued: c.iat, until: now.Add(statusMaxAge), due: statusTTL}
	if c.ttl != 0 {
		h.due = c.ttl
	}
	if c.exp != 0 {
		h.until = min(h.until, c.exp)
		left := time.Duration(h.until-now) * time.Millisecond // Unlike exp, until is never too far for a Duration.
		h.due = min(h.due, left*9/10)
	}
	h.due = max(h.due, statusTTLMin)
	return h
}

// openStatement verifies a JWT of type typ that t has signed, and returns its claims. The rules for its format and keys
// are those of a token.
func (t *trusted) openStatement(raw, typ string, maxBytes int) ([]byte, error) {
	c, err := jws.Split(raw, maxBytes)
	if err != nil {
		return nil, err
	}
	h, err := jws.ParseHeader(c.Header, defaultMaxDepth)
	if err != nil {
		return nil, err
	}
	if h.Type != typ {
		return nil, refuse(ErrType, "type", "the JWT does not have the expected typ")
	}
	alg := t.allowed[h.Alg]
	if alg == nil {
		return nil, refuse(ErrAlgorithm, "algorithm", "the algorithm is not allowed for the issuer")
	}
	findSigner := func(_ *jwks.Set, candidates []*jwks.Key) *jwks.Key { return c.Signer(alg, candidates) }
	if _, _, err := t.verify(h, alg, 0, findSigner); err != nil {
		return nil, err
	}
	return c.Payload, nil
}

// readPositiveDate reads a NumericDate other than 0, which would look like none.
func readPositiveDate(dec *jsontext.Decoder) (rescind.Millis, error) {
	m, err := strict.ReadNumericDate(dec)
	if err == nil && m == 0 {
		err = strict.ErrJSON
	}
	return m, err
}
