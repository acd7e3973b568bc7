package sqldb

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A frozen server's kernel still accepts connections, so a login hangs. Through the pool, that login would take a place
// that the application needs to reach a new primary. And if it were given up, MySQL would later count it towards
// max_connect_errors, and block the host.
//
// So after a statement has got no answer, statements leave the pool alone until the database answers again. They try
// extra connections instead, whose logins may outlive them. New logins begin beside those that hang, because the
// address may meanwhile lead to another server.

const (
	// The pause between two logins is half of the time that the silence has lasted, within these bounds. Only the first
	// attempt of each kind of statement needs no pause.
	leastLoginPause = 4 * time.Second
	mostLoginPause  = 7 * time.Second

	// maxLogins limits the logins that may hang for as long as the silence lasts. They then fill most of a frozen
	// server's queue, so that few others get into it.
	maxLogins = 64

	// doubtAfter is how long a silence lasts before a crowded pool is probed. Most failovers are over by then.
	doubtAfter = 30 * time.Second

	// loginGrace is how long a login may go on after another one has succeeded. It is also the limit of the logins
	// beyond maxLogins, and of every login at PostgreSQL, which blocks no host.
	loginGrace = firstPatience << maxDoublings
)

// silence is a time in which the database does not answer.
type silence struct {
	began time.Time
	ended chan struct{}

	mu        sync.Mutex // mu guards these fields.
	latest    time.Time  // The latest login began at this time.
	attempted map[*patience]bool
	hasProbed bool
}

// claimProbe reports whether the caller may send this silence's only probe through a crowded pool.
func (s *silence) claimProbe() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hasProbed || time.Since(s.began) < doubtAfter {
		return false
	}
	s.hasProbed = true
	return true
}

// claimLogin returns 0 if a statement of the given kind is to log in now, and otherwise when to ask again.
func (s *silence) claimLogin(kind *patience) (wait time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	pause := min(max(s.latest.Sub(s.began)/2, leastLoginPause), mostLoginPause)
	if wait := pause - time.Since(s.latest); wait > 0 && s.attempted[kind] {
		return wait
	}
	s.attempted[kind] = true
	s.latest = time.Now()
	return 0
}

// logins tracks the logins of extra connections for one *sql.DB. Its owners are the open Pools. Without an owner, no
// login and no silence begins, because nobody would end it.
type logins struct {
	silence atomic.Pointer[silence] // The pointer is nil while the database answers.

	mu      sync.Mutex // mu guards these fields.
	owners  int
	pending map[*login]bool
}

// login is the goroutine that opens one extra connection, or gets the connection that replaces it.
type login struct {
	cancel context.CancelFunc
	ended  chan struct{}
}

func (l *logins) addOwner() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.owners++
}

// removeOwner ends the pending logins if no owner remains, and waits for them. It waits only for watchEvery, because
// lib/pq cannot be interrupted while it logs in. Such a login closes its connection when the driver returns.
func (l *logins) removeOwner() {
	var orphans []*login
	l.mu.Lock()
	l.owners--
	if l.owners == 0 {
		orphans = slices.Collect(maps.Keys(l.pending))
		l.endSilence()
	}
	l.mu.Unlock()

	for _, orphan := range orphans {
		orphan.cancel()
	}
	timeout := time.After(watchEvery)
	for _, orphan := range orphans {
		select {
		case <-orphan.ended:
		case <-timeout:
			return
		}
	}
}

func (l *logins) beginSilence() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.owners == 0 {
		return
	}
	l.silence.CompareAndSwap(nil, &silence{
		began: time.Now(), ended: make(chan struct{}), attempted: map[*patience]bool{},
	})
}

func (l *logins) endSilence() {
	if s := l.silence.Load(); s != nil && l.silence.CompareAndSwap(s, nil) {
		close(s.ended)
	}
}

// start runs work in a goroutine, with a context that has the given values. It does nothing if there is no owner.
func (l *logins) start(values context.Context, isPostgres bool, work func(context.Context)) (isStarted bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.owners == 0 {
		return false
	}

	ctx, cancel := context.WithCancel(context.WithoutCancel(values))
	if isPostgres || len(l.pending) >= maxLogins {
		time.AfterFunc(loginGrace, cancel)
	}
	started := &login{cancel: cancel, ended: make(chan struct{})}
	if l.pending == nil {
		l.pending = map[*login]bool{}
	}
	l.pending[started] = true

	go func() {
		defer close(started.ended)
		defer cancel()
		work(ctx)

		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.pending, started)
	}()
	return true
}

// limitPending ends the logins that are pending now, unless they end by themselves within loginGrace.
func (l *logins) limitPending() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for pending := range l.pending {
		time.AfterFunc(loginGrace, pending.cancel)
	}
}

// logIn opens an extra connection in a goroutine, unless the last owner has gone. It calls deliver with the connection,
// or after a failure with the zero loan and the result of refusalOf.
//
// A login that is refused, or fails quickly, ends the silence. Statements then get their errors from the pool.
func (c *call) logIn(deliver func(_ loan, refusal error)) {
	logins := &c.shared.logins
	server := c.server.Load()
	logins.start(c.wanted, server != nil && server.IsPostgres, func(ctx context.Context) {
		began := time.Now()
		extra, err := c.openExtra(ctx)
		refusal := refusalOf(err)
		deliver(extra, refusal)

		if err == nil {
			logins.limitPending()
		}
		if isQuick := time.Since(began) < firstPatience; err == nil || refusal != nil || isQuick {
			logins.endSilence()
		}
	})
}

// awaitAnswer waits while the database is silent. It returns the connection if its own login ends the silence, and
// otherwise the zero loan, which sends the statement to the pool.
func (c *call) awaitAnswer(ctx context.Context) (loan, error) {
	s := c.shared.logins.silence.Load()
	if s == nil {
		return loan{}, nil
	}

	opened := make(chan loan)
	left := make(chan struct{})
	defer close(left)
	deliver := func(extra loan, _ error) {
		if extra.conn == nil {
			return
		}
		select {
		case opened <- extra:
		case <-left:
			c.offer(extra)
		}
	}

	for {
		wait := s.claimLogin(c.kind)
		if wait == 0 {
			c.logIn(deliver)
			wait = leastLoginPause
		}

		select {
		case <-time.After(wait):
		case extra := <-opened:
			return extra, nil
		case <-s.ended:
			c.hasProgressed.Store(true)
			return loan{}, nil
		case <-ctx.Done():
			return loan{}, ErrNoAnswer
		}
	}
}
