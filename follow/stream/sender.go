package stream

import (
	"errors"
	"sync"
	"time"

	"rescind/follow"
)

const (
	maxAtOnce  = 32      // frames in one batch
	largeFrame = 1 << 10 // a frame with this many records ends its batch
)

// sender sends one follower its frames, in order.
//
// While the follower keeps up, any goroutine that has something new calls push, which sends it without blocking.
// The session's goroutine does the slow work: snapshots, anti-entropy and waiting for a full socket. It calls
// flush whenever the channel pending has a token.
type sender struct {
	conn    *Conn
	socket  *backlogConn // lies below conn
	next    frameSource
	pending chan struct{} // holds one token when there is work for flush

	mu sync.Mutex // is held while sending, and guards the fields below

	// caughtUp is true if push may send. A successful flush sets it. stop clears it, and so does push when it leaves work
	// for flush.
	caughtUp bool
	failed   error // the error from push, which the next flush returns
}

// frameSource returns the next frame to send. If there is none, it returns nil and the time until records that are
// being batched are due, or 0 if there are none. After an error, the connection must end.
//
// If quick is true and the next frame could be slow to produce, the source returns nil and calls sender.askToFlush.
type frameSource func(quick bool) (f follow.Frame, wait time.Duration, err error)

func newSender(conn *Conn, socket *backlogConn, next frameSource) *sender {
	s := &sender{conn: conn, socket: socket, next: next, pending: make(chan struct{}, 1)}
	socket.stopBlocking(s.askToFlush)
	return s
}

func (s *sender) askToFlush() { signal(s.pending) }

// push sends one batch of frames if it can do so without blocking, and leaves the rest to flush. It returns the wait
// that the frameSource has reported. Any goroutine may call push.
func (s *sender) push() time.Duration {
	if !s.mu.TryLock() {
		s.askToFlush() // the holder of the lock may already have looked for frames
		return 0
	}
	defer s.mu.Unlock()
	if !s.caughtUp {
		return 0
	}
	more, wait, err := s.sendBatchLocked(true)
	if more || err != nil || s.socket.hasBacklog() {
		s.caughtUp, s.failed = false, err
		s.askToFlush()
	}
	return wait
}

// flush sends every frame that is ready, and waits until the socket has accepted them. It returns the wait that the
// frameSource has reported.
func (s *sender) flush() (wait time.Duration, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failed != nil {
		return 0, s.failed
	}
	err = s.socket.drain()
	for more := true; more && err == nil; {
		if more, wait, err = s.sendBatchLocked(false); err == nil {
			err = s.socket.drain()
		}
	}
	s.caughtUp = err == nil
	return wait, err
}

// send sends f and waits until the socket has accepted it.
func (s *sender) send(f follow.Frame) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.conn.write(f); err != nil {
		return err
	}
	return s.socket.drain()
}

// stop makes push send nothing from now on. The caller must not call flush afterwards.
func (s *sender) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.caughtUp = false
}

// sendBatchLocked sends the next frames in one write. more is true if further frames may be ready. For quick, see
// frameSource.
func (s *sender) sendBatchLocked(quick bool) (more bool, wait time.Duration, err error) {
	batch := make([]follow.Frame, 0, maxAtOnce)
	for full := false; !full; {
		var f follow.Frame
		if f, wait, err = s.next(quick); f == nil {
			return false, wait, errors.Join(err, s.conn.write(batch...))
		}
		batch = append(batch, f)
		records, _ := f.(*follow.Records)
		full = len(batch) == maxAtOnce || records != nil && len(records.Records) >= largeFrame
	}
	return true, 0, s.conn.write(batch...)
}

// signal wakes the receiver of ch, which must have a capacity of 1. It never blocks.
func signal(ch chan<- struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}
