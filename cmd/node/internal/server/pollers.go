package server

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"

	"rescind/internal/server/httpapi"
	"rescind/internal/server/ssf"
	"rescind/internal/wiring/config"
)

// eventPollers fetch security events from the issuers that have an events-poll-url. The zero value polls nothing.
type eventPollers struct {
	mu      sync.Mutex // guards the fields below
	running map[pollKey]*ssf.Poller
	closed  bool
}

// pollKey identifies a stream of events. A poller keeps running across a reload if its key stays the same.
type pollKey struct {
	issuer, url, tokenFile string
	polling                string // events.poll-wait and events.poll-max
}

// prepare checks the streams that cfg names. commit makes them the only streams that are polled. Their events go to
// api, which revokes.
func (p *eventPollers) prepare(cfg *config.Config, api *httpapi.API, log *slog.Logger) (commit func(), err error) {
	streams := map[pollKey]ssf.Stream{}
	for _, i := range cfg.Tokens.Issuers {
		if i.EventsPollURL == "" {
			continue
		}
		s := ssf.Stream{
			Issuer: i.Issuer, URL: i.EventsPollURL, Take: api.TakeEvent, Token: pollToken(cfg, i),
			Wait: cfg.Events.PollWait, MaxEvents: cfg.Events.PollMax, Logger: log,
		}
		if err := s.Validate(); err != nil {
			return nil, err
		}
		streams[pollKey{i.Issuer, i.EventsPollURL, i.EventsPollTokenFile, fmt.Sprint(s.Wait, s.MaxEvents)}] = s
	}
	return func() { p.set(streams, log) }, nil
}

// set stops the pollers that are not among streams and starts those that are new.
func (p *eventPollers) set(streams map[pollKey]ssf.Stream, log *slog.Logger) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return
	}
	next, gone := map[pollKey]*ssf.Poller{}, []*ssf.Poller{}
	for key, poller := range p.running {
		if _, stays := streams[key]; stays {
			next[key] = poller
		} else {
			gone = append(gone, poller)
		}
	}
	closeAll(gone)
	for key, s := range streams {
		if next[key] != nil {
			continue
		}
		poller, err := ssf.StartPoller(s)
		if err != nil {
			log.Error("cannot start polling for security events", "transmitter", s.Issuer, "error", err)
			continue
		}
		next[key] = poller
	}
	p.running = next
}

// pollToken returns the function that reads the issuer's poll token, or nil if polls carry no token.
func pollToken(cfg *config.Config, i config.Issuer) func() (string, error) {
	if i.EventsPollTokenFile == "" {
		return nil
	}
	return func() (string, error) { return cfg.PollToken(i) }
}

func (p *eventPollers) stats() []ssf.PollStats {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := []ssf.PollStats{}
	for _, poller := range p.running {
		all = append(all, poller.Stats())
	}
	slices.SortFunc(all, func(a, b ssf.PollStats) int { return strings.Compare(a.Issuer, b.Issuer) })
	return all
}

// close waits for the last acknowledgements. No poller starts afterwards.
func (p *eventPollers) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	closeAll(slices.Collect(maps.Values(p.running)))
	p.running = nil
}

// closeAll closes the pollers concurrently and waits for all of them.
func closeAll(pollers []*ssf.Poller) {
	var closing sync.WaitGroup
	for _, p := range pollers {
		closing.Go(p.Close)
	}
	closing.Wait()
}
