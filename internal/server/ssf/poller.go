package ssf

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"sync"
	"time"

	"rescind/internal/base/defaults"
	"rescind/internal/base/retry"
	"rescind/internal/base/secret"
	"rescind/internal/base/telemetry"
)

const (
	// MaxEvents is the maximum number of events in one poll. Together with the size limit of an event, it bounds a
	// poll's memory.
	MaxEvents = defaults.MaxPollEvents

	// maxSET is the space for one event in an answer, in bytes: the largest token, and its identifier.
	maxSET = 34 << 10

	// answerOverhead is for what surrounds the events of an answer.
	answerOverhead = 64 << 10

	// pollGap is the minimum time between a poll that brought nothing new and the next poll. Some transmitters answer
	// immediately although they are asked to wait.
	pollGap = time.Second

	// finalAckTimeout limits the time for a closing poller's last acknowledgement.
	finalAckTimeout = 2 * time.Second
)

// Event is one security event token from a poll.
type Event struct {
	secret.Redacted[*Event]

	Issuer string // the issuer that the token must have
	ID     string // the ID under which the transmitter listed it, its jti
	Raw    string // the token in compact serialization
}

// Stream configures a [Poller]: the transmitter's poll endpoint, and the handler for its events. Issuer, URL and
// Take are required.
type Stream struct {
	secret.Redacted[*Stream]

	// Issuer is the iss of the events. It also names the stream in logs and metrics.
	Issuer string

	// URL is the poll endpoint. It must use https, or http on loopback.
	URL string

	// Token returns the bearer token for the transmitter; it is called for each
	// poll. nil sends none.
	Token func() (string, error)

	// Take applies an event, and returns nil once the effect is durable, even if the event was applied before. A
	// *Refusal is reported to the transmitter, which then drops the event. After any other error, the transmitter
	// offers the event again. Take is called concurrently.
	Take func(context.Context, Event) error

	// Wait is the timeout of one poll. It should exceed the time for which the transmitter holds an empty poll
	// open. 0 means one minute. The maximum is 5 minutes.
	Wait time.Duration

	// MaxEvents is how many events one poll asks for. 0 means 100; at most
	// [MaxEvents].
	MaxEvents int

	// Client sends the polls. Redirects are never followed. nil means a private client.
	Client *http.Client

	// Logger receives messages for operators. nil means slog.Default().
	Logger *slog.Logger
}

// Validate returns an error if [StartPoller] would refuse s.
func (s Stream) Validate() error {
	_, err := s.withDefaults()
	return err
}

func (s Stream) withDefaults() (Stream, error) {
	if s.Issuer == "" || s.Take == nil {
		return s, errors.New("ssf: Stream.Issuer and Stream.Take are required")
	}
	if err := checkURL(s.URL); err != nil {
		return s, fmt.Errorf("ssf: Stream.URL: %w", err)
	}
	s.Wait = cmp.Or(s.Wait, defaults.PollWait)
	s.MaxEvents = cmp.Or(s.MaxEvents, defaults.PollEvents)
	if s.Wait < 0 || s.Wait > defaults.MaxPollWait {
		return s, fmt.Errorf("ssf: Stream.Wait is %v; use at most %v", s.Wait, defaults.MaxPollWait)
	}
	if s.MaxEvents < 0 || s.MaxEvents > MaxEvents {
		return s, fmt.Errorf("ssf: Stream.MaxEvents is %d; use at most %d", s.MaxEvents, MaxEvents)
	}
	if s.Logger == nil {
		s.Logger = slog.Default()
	}
	return s, nil
}

// Poller polls one stream from its start until Close. Its methods are safe for
// concurrent use.
type Poller struct {
	stream secret.Pointer[Stream]
	client *http.Client
	log    *slog.Logger
	stop   context.CancelFunc
	done   chan struct{}

	// The next poll reports these results to the transmitter. Only the goroutine of run uses them. Both are replaced
	// once a poll has delivered them, so they hold the results of at most one response.
	acks []string
	errs map[string]Refusal

	mu    sync.Mutex // guards stats
	stats PollStats
}

// StartPoller polls a stream until [Poller.Close] is called. It does not wait for the first poll, so an unreachable
// transmitter cannot keep a node from starting.
func StartPoller(s Stream) (*Poller, error) {
	s, err := s.withDefaults()
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	p := &Poller{
		stream: secret.Hide(&s), client: peerClient(s.Client), stop: stop, done: make(chan struct{}),
		log:   s.Logger.With("transmitter", s.Issuer),
		stats: PollStats{Issuer: s.Issuer, Refused: map[string]uint64{}},
	}
	go func() {
		defer close(p.done)
		p.run(ctx)
		p.client.CloseIdleConnections()
	}()
	return p, nil
}

// Close stops polling, and spends at most two seconds acknowledging the events that were applied. It returns when
// all of the poller's goroutines have ended. It is safe to call more than once.
func (p *Poller) Close() {
	p.stop()
	<-p.done
}

func (p *Poller) run(ctx context.Context) {
	failures, pauses := 0, retry.Backoff(retryMin, retryMax)
	for ctx.Err() == nil {
		began := time.Now()
		fresh, err := p.poll(ctx)
		switch {
		case ctx.Err() != nil:
		case err != nil:
			failures++
			if fresh { // An event that cannot be applied must not delay the others.
				pauses.Reset()
			}
			p.failed(err, failures)
			retry.Pause(ctx, penalty(pauses.NextBackOff(), err))
		default:
			if failures > 0 {
				p.log.Info("polling for security events has recovered", "failures", failures)
			}
			failures = 0
			pauses.Reset()
			if !fresh {
				retry.Pause(ctx, time.Until(began.Add(pollGap)))
			}
		}
	}
	p.finalAck()
}

// penalty is how long to wait after a failure. A poll that timed out needs no further wait, because the transmitter may
// simply keep polls open for longer.
func penalty(backoff time.Duration, err error) time.Duration {
	if errors.Is(err, errSlow) {
		return pollGap
	}
	return max(backoff, retryAfter(err))
}

func (p *Poller) failed(err error, failures int) {
	p.mu.Lock()
	p.stats.Failed++
	p.mu.Unlock()
	if telemetry.ShouldLog(failures) {
		p.log.Warn("cannot poll or process security events", "error", err, "failures", failures)
	}
}

// finalAck acknowledges the events that were applied since the last poll (RFC 8936, section 2.4.2). If that fails,
// the transmitter sends them again.
func (p *Poller) finalAck() {
	if len(p.acks) == 0 && len(p.errs) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), finalAckTimeout)
	defer cancel()
	none := 0
	if _, err := p.exchange(ctx, pollRequest{
		MaxEvents: &none, ReturnImmediately: true, Ack: p.acks, SetErrs: p.errs,
	}); err != nil {
		p.log.Warn(
			"the last security events were processed but not acknowledged; they will be redelivered, which is harmless",
			"error", err)
	}
}

// PollStats holds the counters of a Poller.
type PollStats struct {
	Issuer  string
	Polls   uint64            // polls that were answered
	Failed  uint64            // polls that were not answered, or whose events could not all be applied
	Taken   uint64            // events that were applied
	Refused map[string]uint64 // events reported as refused, by code
	Kept    uint64            // events left with the transmitter because this node could not apply them

	// Last is when a poll was last answered, or zero if none has been.
	Last time.Time
}

// Stats returns a snapshot of the counters.
func (p *Poller) Stats() PollStats {
	p.mu.Lock()
	defer p.mu.Unlock()
	out := p.stats
	out.Refused = maps.Clone(out.Refused)
	return out
}
