package ssf

import (
	"bytes"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"rescind/internal/network/netpolicy"
)

const (
	// takenAtOnce is how many events are applied concurrently, so that their revocations share a write to disk.
	takenAtOnce = 16

	// maxName bounds the jti of an event, in bytes.
	maxName = 256
)

// errSlow means that the transmitter has not answered within a poll's timeout.
var errSlow = errors.New("the poll timed out")

// poll sends one request, which acknowledges the events of the previous poll, and applies the events that it receives.
// It reports whether any were new. An error means that the exchange failed, or that some events were left with the
// transmitter.
func (p *Poller) poll(ctx context.Context) (fresh bool, err error) {
	waiting, cancel := context.WithTimeout(ctx, p.stream.Get().Wait)
	defer cancel()
	answer, err := p.exchange(waiting, pollRequest{MaxEvents: &p.stream.Get().MaxEvents, Ack: p.acks, SetErrs: p.errs})
	switch {
	case err != nil && waiting.Err() != nil:
		return false, fmt.Errorf("%w: %w", errSlow, err)
	case err != nil:
		return false, err
	}
	acknowledged := make(map[string]bool, len(p.acks)) // these are acknowledged again, and not applied again
	for _, id := range p.acks {
		acknowledged[id] = true
	}
	again := p.errs
	p.acks, p.errs = nil, nil
	var ids []string
	for _, id := range slices.Sorted(maps.Keys(answer.Sets)) {
		switch refusal, refused := again[id]; {
		case acknowledged[id]:
			p.acks = append(p.acks, id)
		case refused:
			p.refuse(id, refusal)
		case len(ids) < p.stream.Get().MaxEvents: // the transmitter can send any surplus events again
			ids = append(ids, id)
		}
	}
	return p.takeAll(ctx, ids, answer)
}

// takeAll applies the named events, and notes the results that the next poll reports to the transmitter.
func (p *Poller) takeAll(ctx context.Context, ids []string, answer *pollResponse) (fresh bool, err error) {
	outcome := make([]error, len(ids))
	slots := make(chan struct{}, takenAtOnce)
	var running sync.WaitGroup
	for i, id := range ids {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			outcome[i] = p.take(ctx, id, answer)
		})
	}
	running.Wait()
	var kept, refused error
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, id := range ids {
		switch refusal, ok := errors.AsType[*Refusal](outcome[i]); {
		case outcome[i] == nil:
			p.acks = append(p.acks, id)
			p.stats.Taken++
			fresh = true
		case ok:
			p.refuse(id, *refusal)
			p.stats.Refused[refusal.Code]++
			refused = refusal
		default:
			p.stats.Kept++
			kept = outcome[i]
		}
	}
	if refused != nil {
		p.log.Warn("rejected security events; the errors are reported to the transmitter",
			"events", len(p.errs), "one-of-them", refused)
	}
	if kept != nil {
		return fresh, fmt.Errorf("process a security event: %w", kept)
	}
	return fresh, nil
}

// errPanic reports a panic, whose details are in the log.
var errPanic = errors.New("an internal error occurred while processing a security event; see the node's log")

// take applies one event, and only reads the response's map. It recovers from a panic, which would otherwise end the
// process, because no handler protects this goroutine. A panic is this node's fault, so the event stays with the
// transmitter.
func (p *Poller) take(ctx context.Context, id string, answer *pollResponse) (err error) {
	defer func() {
		if recover() != nil { // its value may quote the event
			p.log.Error("panic while processing a security event", "stack", string(debug.Stack()))
			err = errPanic
		}
	}()
	var raw string
	if id == "" || len(id) > maxName || json.Unmarshal(answer.Sets[id], &raw) != nil {
		return &Refusal{"invalid_request", "the event's name is too long, or its value is not a string"}
	}
	return p.stream.Get().Take(ctx, Event{Issuer: p.stream.Get().Issuer, ID: id, Raw: raw})
}

func (p *Poller) refuse(id string, why Refusal) {
	if p.errs == nil {
		p.errs = map[string]Refusal{}
	}
	p.errs[id] = why
}

// exchange sends one request and reads its answer.
func (p *Poller) exchange(ctx context.Context, request pollRequest) (*pollResponse, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, fmt.Errorf("write a poll: %w", err)
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, p.stream.Get().URL, bytes.NewReader(body))
	if err != nil {
		return nil, errors.New("the URL is invalid")
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Accept", "application/json")
	if len(request.SetErrs) > 0 {
		r.Header.Set("Content-Language", "en") // The errors' descriptions are English (RFC 8936, section 2.6).
	}
	if err := authorize(r, p.stream.Get().Token); err != nil {
		return nil, err
	}
	resp, err := p.client.Do(r)
	if err != nil {
		return nil, fmt.Errorf("poll: %w", netpolicy.WithoutURL(err))
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, statusOf(resp)
	}
	if *request.MaxEvents == 0 {
		return &pollResponse{}, nil // whatever the body says, the acknowledgement has arrived
	}
	raw, err := readAnswer(resp, answerOverhead+*request.MaxEvents*maxSET)
	if err != nil {
		return nil, err
	}
	answer := new(pollResponse)
	if err := json.Unmarshal(raw, answer); err != nil {
		return nil, errors.New(
			"the response is not a valid poll response (RFC 8936)") // The decoder's error may quote the response.
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stats.Polls++
	p.stats.Last = time.Now()
	return answer, nil
}
