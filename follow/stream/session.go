package stream

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"rescind"
	"rescind/follow"
)

const (
	// quietFor is the read timeout for a follower that has loaded the whole set. A healthy follower sends four probes a
	// second.
	quietFor = 30 * time.Second

	// reportWithin is the longest gap between two Reports of a healthy follower.
	reportWithin = time.Second

	// outdatedFor is how long after its last frame a follower is reported as too old to enforce suspensions.
	outdatedFor = 10 * time.Second

	// loadFor is the longest time that a follower may take to read a snapshot.
	loadFor = 15 * time.Minute

	maxWrites  = 1024    // unanswered requests per follower
	maxAtOnce  = 32      // frames per Send
	largeFrame = 1 << 10 // a frame with this many records is sent without further batching
	maxWait    = time.Minute
)

// session is one follower's connection.
type session struct {
	server  *Server
	conn    *Conn
	name    string
	address string
	since   time.Duration
	below   atomic.Int64
	report  atomic.Pointer[report] // the latest Report, or nil

	mu     sync.Mutex // guards parent
	parent *follow.Parent

	stepped chan struct{}     // holds one token when parent has something to answer
	answers chan follow.Frame // receipts to send; it has capacity for every request in progress
	writes  chan struct{}     // a semaphore with one token per request in progress
	rate    *rate.Limiter
}

// report is a follow.Report with its time of arrival.
type report struct {
	follow.Report
	at time.Duration
}

func newSession(s *Server, c *Conn, h *follow.Hello) *session {
	return &session{
		server: s, conn: c, name: h.Name, address: c.RemoteAddr().String(), since: s.cfg.Steady(),
		parent:  follow.NewParent(s.cfg.Feed),
		stepped: make(chan struct{}, 1), answers: make(chan follow.Frame, maxWrites), writes: make(chan struct{}, maxWrites),
		rate: limiter((s.cfg.WritesPerSecond + 3) / 4),
	}
}

func (s *session) follower(now time.Duration) Follower {
	f := Follower{Name: s.name, Address: s.address, Since: now - s.since, Below: int(s.below.Load())}
	if r := s.report.Load(); r != nil {
		f.Staleness, f.Known, f.Oldest = r.Behind, true, r.Oldest
		if late := now - r.at; late > reportWithin { // a follower that stops reporting is assumed to fall behind
			f.Staleness, f.Oldest.Behind = r.Behind+late, r.Oldest.Behind+late
		}
	}
	return f
}

// run serves the follower until ctx or the connection ends, and returns why.
func (s *session) run(ctx context.Context, hello *follow.Hello) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer s.parent.Close()
	var reading sync.WaitGroup
	defer reading.Wait()
	defer s.conn.Close() // unblocks the reading goroutine
	defer context.AfterFunc(s.server.over, func() { s.conn.Close() })()
	if err := s.step(hello); err != nil {
		return err
	}
	reading.Go(func() { cancel(s.read()) })
	err := s.write(ctx)
	cancel(err)
	return err
}

// read handles the follower's frames until the connection fails.
func (s *session) read() error {
	wait := loadFor
	for {
		_ = s.conn.conn.SetReadDeadline(time.Now().Add(wait))
		f, err := s.conn.Receive()
		if err != nil {
			return err
		}
		switch f := f.(type) {
		case *follow.Write:
			s.serve(f.ID, f.Wait, func(ctx context.Context) *follow.Receipt { return s.server.cfg.Members.Write(ctx, f) })
		case *follow.Use:
			s.serve(f.ID, f.Wait, func(ctx context.Context) *follow.Receipt { return s.server.cfg.Members.Use(ctx, f) })
		case *follow.Report:
			s.report.Store(&report{*f, s.server.cfg.Steady()})
		case *follow.Outdated:
			s.server.cfg.Feed.NoteOutdated("followers or feed readers of the relay "+s.name, time.Now().Add(outdatedFor))
		default:
			if err := s.step(f); err != nil {
				return err
			}
			wait = quietFor
		}
	}
}

func (s *session) step(f follow.Frame) error {
	if p, ok := f.(*follow.Probe); ok {
		s.below.Store(int64(min(p.Followers, 1<<32)))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.parent.Step(f); err != nil {
		return err
	}
	if hello, _ := s.parent.Child(); hello.Newest < follow.SuspensionVersion {
		s.server.cfg.Feed.NoteOutdated("the follower "+s.name, time.Now().Add(outdatedFor))
	}
	select {
	case s.stepped <- struct{}{}:
	default:
	}
	return nil
}

var (
	errReadOnly = fmt.Errorf("%w: this parent does not accept revocations from followers (follow.writes); revoke at a "+
		"member",
		rescind.ErrUnavailable)
	errWrites = errors.New("the followers of this node exceed follow.writes-per-second, or this follower has too many " +
		"writes in progress")
)

// refused returns the error with which to reject the follower's next request, or nil if the request is allowed.
func (s *session) refused() error {
	switch {
	case s.server.cfg.ReadOnly:
		return errReadOnly
	case !s.rate.Allow() || !s.server.writes.Allow():
		return errWrites
	}
	return nil
}

// serve runs a follower's Write or Use in a new goroutine, and queues the receipt.
func (s *session) serve(id uint64, wait time.Duration, do func(context.Context) *follow.Receipt) {
	select {
	case s.writes <- struct{}{}:
	default:
		// Drop the request, because s.answers has no capacity for its receipt. A correct follower never exceeds
		// maxWrites.
		return
	}
	if err := s.refused(); err != nil {
		code, problem := follow.CodeOf(err)
		s.answers <- &follow.Receipt{ID: id, Code: code, Problem: problem}
		return
	}
	s.server.running.Go(func() {
		// A request runs to completion even if the follower disconnects. The follower will repeat an unanswered Write.
		ctx, cancel := context.WithTimeout(s.server.over, min(max(wait, time.Millisecond), maxWait))
		defer cancel()
		r := do(ctx)
		r.ID = id
		s.answers <- r
	})
}

// write sends frames and receipts to the follower until the connection must end.
func (s *session) write(ctx context.Context) error {
	age := s.server.cfg.MaxAge
	old := time.NewTimer(age*2/3 + rand.N(age*2/3))
	defer old.Stop()
	again := time.NewTimer(0)
	defer again.Stop()
	for {
		news := s.server.cfg.Feed.News() // subscribe before flushing, so that no wake-up is missed
		wait, err := s.flush()
		if err != nil {
			return errors.Join(err, s.bye(err.Error()))
		}
		if wait > 0 {
			again.Reset(wait)
			news = nil // records that arrive during the wait join the same batch
		}
		select {
		case <-news:
		case <-s.stepped:
		case <-again.C:
		case a := <-s.answers:
			if err := s.answer(a); err != nil {
				return err
			}
		case <-old.C:
			// Closing now would lose the pending receipts, and a follower would not learn whether it consumed a token.
			if len(s.writes) > 0 {
				old.Reset(10 * time.Millisecond)
				break
			}
			return s.bye("the connection reached follow.max-age")
		case <-ctx.Done():
			if s.server.ctx.Err() == nil {
				return context.Cause(ctx)
			}
			for len(s.writes) > 0 { // Server.Close cancels these requests after closeWait
				if err := s.answer(<-s.answers); err != nil {
					return err
				}
			}
			return s.bye("the parent is shutting down")
		}
	}
}

func (s *session) answer(a follow.Frame) error {
	<-s.writes
	return s.conn.Send(a)
}

func (s *session) bye(why string) error { return s.conn.Send(&follow.Bye{Reason: why}) }

// flush sends every frame that is ready for the follower. It returns how long to wait before the next flush, or 0 to
// wait for the next event.
func (s *session) flush() (wait time.Duration, err error) {
	var frames []follow.Frame
	for {
		s.mu.Lock()
		now := s.server.cfg.Steady()
		f, again, err := s.parent.Next(now)
		s.mu.Unlock()
		if e, ok := f.(*follow.Echo); ok {
			e.Clock = s.server.cfg.Wall()
		}
		if f != nil {
			frames = append(frames, f)
		}
		records, _ := f.(*follow.Records)
		if len(frames) > 0 && (f == nil || len(frames) == maxAtOnce || records != nil && len(records.Records) >= largeFrame) {
			if err := s.conn.Send(frames...); err != nil {
				return 0, err
			}
			frames = frames[:0]
		}
		switch {
		case err != nil:
			return 0, err
		case f != nil:
		case again > 0:
			return max(again-now, time.Microsecond), nil
		default:
			return 0, nil
		}
	}
}
