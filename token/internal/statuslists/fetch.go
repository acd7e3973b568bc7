package statuslists

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"rescind"
	"rescind/internal/base/retry"
	"rescind/internal/network/netpolicy"
)

const (
	// maxTokenBytes limits the token that holds a list. maxListBytes limits the decompressed list, and is enough
	// for 1-bit statuses of 128 million tokens.
	maxTokenBytes = 8 << 20
	maxListBytes  = 16 << 20

	// A list is fetched again after its ttl, or after defaultTTL if it has none. The interval is clamped to these
	// bounds.
	defaultTTL = 5 * time.Minute
	minTTL     = 10 * time.Second
	maxTTL     = time.Hour
)

var document = netpolicy.Document{
	Name: "the status list", Accept: "application/" + Type, MaxBytes: maxTokenBytes,
}

// Start starts the background loop, which runs until Halt is called. Later calls do nothing, but must not
// overlap.
func (s *Lists) Start(running *sync.WaitGroup) {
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
func (s *Lists) Halt() { s.stop() }

// run starts a goroutine for each list that is configured or requested, until ctx ends.
func (s *Lists) run(ctx context.Context) {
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
func (s *Lists) add(uri string, fixed bool) *statusList {
	if _, have := s.lists.Load(uri); have {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.count >= maxLists {
		if !s.full.Swap(true) {
			s.log.Error("the issuer's tokens refer to too many status lists; the excess lists are not fetched",
				"limit", maxLists)
		}
		return nil
	}
	s.count++
	l := &statusList{uri: uri, fixed: fixed}
	l.asked.Store(s.now().UnixMilli())
	s.lists.Store(uri, l)
	return l
}

// forget drops a list, so that another may take its place.
func (s *Lists) forget(l *statusList) {
	s.lists.Delete(l.uri)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.count--
	s.full.Store(false)
	if held := l.held.Load(); held != nil {
		s.bytes -= held.list.Size()
	}
}

// follow fetches a list immediately, and again whenever it is due. It returns when ctx ends, or when a list that is not
// fixed has been unused for idleLimit.
func (s *Lists) follow(ctx context.Context, l *statusList) {
	failures, pauses := 0, retry.Backoff(netpolicy.RetryMin, netpolicy.RetryMax)
	for ctx.Err() == nil {
		if idle := s.now().Sub(time.UnixMilli(l.asked.Load())); idle > idleLimit && !l.fixed {
			s.forget(l)
			return
		}
		err := s.fetch(ctx, l)
		l.isFailing.Store(err != nil)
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
func (s *Lists) fetch(ctx context.Context, l *statusList) error {
	select {
	case s.slots <- struct{}{}:
		defer func() { <-s.slots }()
	case <-ctx.Done():
		return ctx.Err()
	}
	began := rescind.MillisOf(s.now())
	body, err := netpolicy.Download(ctx, s.client, l.uri, document)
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
// maxTotalBytes.
func (s *Lists) reserveBytes(old, next *fetchedList) error {
	more := next.list.Size()
	if old != nil {
		more -= old.list.Size()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bytes+more > maxTotalBytes {
		return fmt.Errorf("the status lists of the issuer are larger than %d bytes together", maxTotalBytes)
	}
	s.bytes += more
	return nil
}
