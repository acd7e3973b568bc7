package stream

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// A parent that has not answered within attemptDelay may hang, so Dial tries the next one in parallel (RFC 8305
	// section 5).
	attemptDelay = 250 * time.Millisecond

	// repeatDelay takes the place of attemptDelay if there is only one address. A balancer may lead the next attempt to
	// another machine, and the kernel would repeat a lost SYN only after a second.
	repeatDelay = 450 * time.Millisecond

	// maxBusy limits how long a parent's Busy keeps it out of the rounds.
	maxBusy = 10 * time.Second
)

// attempts is the state of one call of Dial. dialWait limits it to 20 connections.
type attempts struct {
	dialer  *Dialer
	results chan outcome
	open    int // This many goroutines have yet to send to results.
}

// outcome is the result of a lookup, or of an attempt to connect.
type outcome struct {
	resolved []string
	address  string
	conn     *Conn
	err      error
}

// run returns the first connection. It fails when all attempts that it has started have failed.
func (a *attempts) run(ctx context.Context) (*Conn, error) {
	d := a.dialer
	var failed error
	pace := time.NewTimer(a.startNext(ctx))
	defer pace.Stop()
	for a.open > 0 {
		select {
		case <-pace.C:
			if ctx.Err() == nil {
				pace.Reset(a.startNext(ctx))
			}
		case o := <-a.results:
			a.open--
			switch {
			case o.resolved != nil:
				d.newRound(o.resolved)
				pace.Reset(a.startNext(ctx))
			case o.err == nil:
				d.last = o.address
				return o.conn, nil
			default:
				d.last = o.address
				if failed == nil || errors.Is(o.err, ErrForeign) {
					failed = o.err
				}
			}
		}
	}
	return nil, failed
}

// startNext tries the round's next address, or looks up the addresses of a new round. It returns when to call it again.
func (a *attempts) startNext(ctx context.Context) (delay time.Duration) {
	d := a.dialer
	a.open++
	if len(d.round) == 0 {
		go func() {
			all, err := d.resolve(ctx)
			a.results <- outcome{resolved: all, err: err}
		}()
		return repeatDelay
	}

	address := d.round[0]
	d.round = d.round[1:]
	go func() {
		conn, err := d.connect(ctx, address)
		a.results <- outcome{address: address, conn: conn, err: err}
	}()
	if len(d.all) == 1 {
		return repeatDelay
	}
	return attemptDelay
}

// discardRest waits for the slower attempts, whose context has ended, and closes their connections.
func (a *attempts) discardRest() {
	for range a.open {
		if late := <-a.results; late.conn != nil {
			late.conn.Close()
		}
	}
}

// busyParents remembers which parents have asked the follower to stay away. The zero value is ready for concurrent use.
type busyParents struct {
	mu    sync.Mutex
	until map[string]time.Time // The key is a parent's address.
}

func (b *busyParents) note(address string, wait time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.until == nil {
		b.until = map[string]time.Time{}
	}
	b.until[address] = time.Now().Add(min(wait, maxBusy))
}

// leaveOut returns the addresses that are not busy. If all are, it returns all, because the follow.Child then pauses.
func (b *busyParents) leaveOut(all []string) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.until, func(_ string, until time.Time) bool { return time.Until(until) <= 0 })
	free := slices.DeleteFunc(slices.Clone(all), func(address string) bool {
		_, isBusy := b.until[address]
		return isBusy
	})
	if len(free) == 0 {
		return all
	}
	return free
}
