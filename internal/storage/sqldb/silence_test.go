package sqldb

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// freezable is a server that can freeze. Its kernel then still accepts connections.
type freezable struct {
	primary
	loginTakes time.Duration

	thawed    atomic.Pointer[chan struct{}] // The pointer is nil while new connections reach a server that runs.
	hanging   atomic.Int64                  // This many logins wait for the frozen server.
	abandoned atomic.Int64                  // MySQL counts these logins towards max_connect_errors.
}

// newFreezable returns a pool of four at such a server. Without a dialect, it is treated like MySQL.
func newFreezable(t *testing.T) (*freezable, *Pool) {
	server := &freezable{answer: after(time.Millisecond), answerAsFormer: after(time.Hour)}
	db := sql.OpenDB(server)
	db.SetMaxOpenConns(4)
	t.Cleanup(func() { db.Close() })
	p := Open(db)
	p.KeepConnection(quiet)
	t.Cleanup(p.Release)
	if err := ping(t.Context(), p, new(patience)); err != nil {
		t.Fatal(err)
	}
	return server, p
}

func (s *freezable) Connect(ctx context.Context) (driver.Conn, error) {
	if thawed := s.thawed.Load(); thawed != nil {
		s.hanging.Add(1)
		defer s.hanging.Add(-1)
		select {
		case <-*thawed:
		case <-ctx.Done():
			s.abandoned.Add(1)
			return nil, ctx.Err()
		}
	}
	if err := after(s.loginTakes)(ctx); err != nil {
		return nil, err
	}
	return s.primary.Connect(ctx)
}

func (s *freezable) freeze() {
	s.former.Store(s.dials.Load())
	s.thawed.Store(new(make(chan struct{})))
}

func (s *freezable) thaw() { close(*s.thawed.Swap(nil)) }

// failOver leaves the former primary frozen.
func (s *freezable) failOver() { s.thawed.Store(nil) }

func ping(ctx context.Context, p *Pool, kind *patience) error {
	return p.use(ctx, kind, false, func(c *call) error {
		_, err := c.exec("SELECT", nil)
		return err
	})
}

// pingUntilAnswered repeats a statement as a replica repeats its read, and gives each attempt at most limit.
func pingUntilAnswered(t *testing.T, p *Pool, kind *patience, limit time.Duration) {
	for end := time.Now().Add(2 * time.Hour); time.Now().Before(end); {
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		err := ping(ctx, p, kind)
		cancel()
		if err == nil {
			return
		}
		time.Sleep(readEvery)
	}
	t.Error("the statement is never answered")
}

// The statements of sessions share the *sql.DB, and end with their requests.
func TestNoLoginIsAbandonedAtAFrozenServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, replica := newFreezable(t)
		server.freeze()
		var callers sync.WaitGroup
		callers.Go(func() { pingUntilAnswered(t, replica, new(patience), time.Hour) })

		time.Sleep(firstPatience + time.Second)
		callers.Go(func() { pingUntilAnswered(t, replica, new(patience), time.Hour) })
		sessions, refresh := New(replica.db), new(patience)
		for range leastAtOnce {
			callers.Go(func() { pingUntilAnswered(t, sessions, refresh, time.Second) })
		}

		time.Sleep(100 * time.Second)
		wantInUse(t, replica.db, 0)
		if hanging := server.hanging.Load(); hanging > 20 {
			t.Errorf("%d logins wait at the server, want at most 20", hanging)
		}

		server.thaw()
		thawed := time.Now()
		callers.Wait()
		if took := time.Since(thawed); took > time.Second {
			t.Errorf("the statements succeed %v after the freeze", took)
		}
		if abandoned := server.abandoned.Load(); abandoned > 0 {
			t.Errorf("%d logins were abandoned", abandoned)
		}
		if open := server.open.Load(); open > 4 {
			t.Errorf("%d connections remain open", open)
		}
	})
}

func TestLoginsThatHangDoNotDelayAFailover(t *testing.T) {
	for _, election := range []int{3, 7, 11, 20, 100, 102, 104, 106, 3600} {
		synctest.Test(t, func(t *testing.T) {
			server, p := newFreezable(t)
			server.freeze()
			var reader sync.WaitGroup
			reader.Go(func() { pingUntilAnswered(t, p, new(patience), time.Hour) })
			time.Sleep(time.Duration(election) * time.Second)
			if hanging := server.hanging.Load(); hanging > maxLogins+2 {
				t.Errorf("%d logins hang after %d s", hanging, election)
			}

			server.failOver()
			began := time.Now()
			reader.Wait()
			if took := time.Since(began); took > firstPatience<<maxDoublings {
				t.Errorf("after an election of %d s, the read needs %v", election, took)
			}

			time.Sleep(loginGrace + time.Second)
			if hanging := server.hanging.Load(); hanging > 0 {
				t.Errorf("%d logins still hang at the former primary", hanging)
			}
		})
	}
}

func TestTheFirstLogoutAfterAFailoverDoesNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, p := newFreezable(t)
		server.freeze()
		var reader sync.WaitGroup
		defer reader.Wait()
		reader.Go(func() { pingUntilAnswered(t, p, new(patience), time.Hour) })
		time.Sleep(time.Minute)

		server.failOver()
		began := time.Now()
		if err := ping(t.Context(), p, new(patience)); err != nil || time.Since(began) > readEvery {
			t.Errorf("the logout ends after %v with %v", time.Since(began), err)
		}
	})
}

func TestASlowLoginGetsThrough(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, p := newFreezable(t)
		server.loginTakes = 6 * time.Second
		server.former.Store(server.dials.Load())

		began := time.Now()
		pingUntilAnswered(t, p, new(patience), time.Hour)
		if took := time.Since(began); took > 20*time.Second {
			t.Errorf("the statement succeeds after %v", took)
		}
	})
}

// timeOutTwice begins a silence, and a login in it.
func timeOutTwice(t *testing.T, p *Pool) {
	t.Helper()
	for range 2 {
		if err := ping(t.Context(), p, new(patience)); err == nil {
			t.Fatal("a frozen server answers")
		}
	}
}

func TestTheLastReleaseEndsTheLoginsThatHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, first := newFreezable(t)
		last := Open(first.db)
		wantHanging := func(when string, want int64) {
			t.Helper()
			if got := server.hanging.Load(); got != want {
				t.Errorf("%d logins hang %s, want %d", got, when, want)
			}
		}
		server.freeze()
		timeOutTwice(t, first)

		first.Release()
		first.Release()
		wantHanging("while a Pool is open", 1)
		last.Release()
		wantHanging("after the last release", 0)

		sessions := New(first.db)
		timeOutTwice(t, sessions)
		late := &call{connections: &sessions.connections, wanted: t.Context()}
		late.logIn(func(loan, error) {})
		synctest.Wait()
		wantHanging("without an owner", 0)

		if sessions.shared.logins.silence.Load() != nil {
			t.Error("a silence lasts that no login can end")
		}
	})
}

// uninterruptible ignores the context of a login, as lib/pq does.
type uninterruptible struct{ *freezable }

func (s uninterruptible) Connect(context.Context) (driver.Conn, error) {
	return s.freezable.Connect(context.Background())
}

func TestALoginThatIgnoresItsContextDoesNotHoldUpARelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := new(freezable)
		server.freeze()
		db := sql.OpenDB(uninterruptible{server})
		p := Open(db)
		timeOutTwice(t, p)

		began := time.Now()
		p.Release()
		if took := time.Since(began); took > time.Second {
			t.Errorf("the release takes %v", took)
		}
		db.Close()
		server.thaw()
		synctest.Wait()
		if open := server.open.Load(); open > 0 {
			t.Errorf("%d late connections stay open", open)
		}
	})
}

func TestTheLastPlaceOfThePoolStaysFreeDuringAFreeze(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, p := newFreezable(t)
		hold(t, p.db, 3)
		getStuck(t, p)

		server.freeze()
		var callers sync.WaitGroup
		defer callers.Wait()
		defer server.thaw()
		for range 2 {
			callers.Go(func() { pingUntilAnswered(t, p, new(patience), time.Hour) })
		}
		for range doubtAfter / readEvery {
			time.Sleep(readEvery)
			wantInUse(t, p.db, 3)
		}
	})
}

func TestASilenceBeginsBeforeTheConnectionIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, p := newFreezable(t)
		server.answerAsFormer = func(ctx context.Context) error {
			<-ctx.Done()
			if p.shared.logins.silence.Load() == nil {
				t.Error("the statement is cancelled before the silence has begun")
			}
			return ctx.Err()
		}

		server.freeze()
		if err := ping(t.Context(), p, new(patience)); !errors.Is(err, ErrNoAnswer) {
			t.Errorf("got %v, want ErrNoAnswer", err)
		}
	})
}

// A proxy that is full lets further logins hang, while its connections work.
func TestACrowdedPoolIsUsedIfOnlyLoginsHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, p := newFreezable(t)
		hold(t, p.db, 3)
		server.thawed.Store(new(make(chan struct{})))
		getStuck(t, p)

		release := hold(t, p.db, 1)
		if err := ping(t.Context(), p, new(patience)); err == nil {
			t.Fatal("a statement succeeds without a connection")
		}
		release()
		if err := ping(t.Context(), p, new(patience)); err != nil {
			t.Errorf("after a wait for the pool, the statement fails: %v", err)
		}

		p.shared.logins.beginSilence()
		began := time.Now()
		pingUntilAnswered(t, p, new(patience), time.Hour)
		if took := time.Since(began); took > 2*doubtAfter {
			t.Errorf("after a timeout, a statement succeeds only after %v", took)
		}
	})
}

func TestASlowRefusalIsNoOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, p := newFreezable(t)
		server.loginTakes = 3 * time.Second
		server.refuse(errors.New("password authentication failed (SQLSTATE 28P01)"))
		server.former.Store(server.dials.Load())

		kind := new(patience)
		for range 3 {
			if errors.Is(ping(t.Context(), p, kind), errLogin) {
				return
			}
		}
		t.Error("no statement reports the refusal")
	})
}
