package issuertext

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"rescind"
	"rescind/internal/logout"
	"rescind/internal/storage/issuerrow"
	"rescind/token"
)

// Recorded reads the settings that the application's replicas have recorded. Its methods are safe for concurrent use.
// Package singleflight could share the reads, but would add a module to every program that imports guard.
type Recorded struct {
	reader  issuerrow.Reader
	decoded atomic.Pointer[decodedRead] // The logout of a token usually finds its table here.

	mu sync.Mutex // mu guards shared.

	// shared is the read that is under way, or nil. A burst of logouts would otherwise fill the pool with reads.
	shared *settingsRead
}

// settingsRead is one read of the database. Its results are set before done is closed.
type settingsRead struct {
	done     chan struct{}
	snapshot *issuerrow.Snapshot
	err      error
}

type decodedRead struct {
	snapshot *issuerrow.Snapshot
	table    Table
}

// NewRecorded returns a Recorded that reads through a member's reader.
func NewRecorded(reader issuerrow.Reader) *Recorded { return &Recorded{reader: reader} }

// HarmlessTo is Table.HarmlessTo for the member's last read. Before the first read, no name is harmless.
func (r *Recorded) HarmlessTo(own token.TrustedIssuer) []string {
	last := r.reader.LastSettings()
	if last == nil {
		return nil
	}
	return r.decode(last).HarmlessTo(own)
}

// Recent is like Read, but does no I/O once the node has read the table after the guard's first token. That read has
// the row of the token's application, because an application starts before it mints a token. A guard that listens for
// followers is never Untried, so it may use an earlier read until the one after its first token has finished.
func (r *Recorded) Recent(hasSeenToken bool) (Table, error) {
	last := r.reader.LastSettings()
	if hasSeenToken && last != nil && last.Standing > issuerrow.Untried {
		return r.decode(last), nil
	}
	return r.Read(hasSeenToken)
}

// Read reads the table. If that fails, a guard that has seen a token falls back on its node's last read. In a
// known outage it does so at once, because the user's tokens still pass during the read.
func (r *Recorded) Read(hasSeenToken bool) (Table, error) {
	mayFallBack := hasSeenToken && r.reader.LastSettings() != nil
	if mayFallBack && r.reader.LogOutage() != nil {
		return r.decode(r.reader.LastSettings()), nil
	}

	shared, isNew := r.join()
	if isNew {
		r.run(shared)
	}
	<-shared.done
	if shared.err == nil {
		return r.decode(shared.snapshot), nil
	}

	if mayFallBack {
		return r.decode(r.reader.LastSettings()), nil
	}
	return nil, fmt.Errorf("%w: the logout is stored, but this program could not read the replicas' settings, and so "+
		"cannot tell whether the logout ends their tokens; repeat the logout: %w", rescind.ErrUnavailable, shared.err)
}

func (r *Recorded) decode(snapshot *issuerrow.Snapshot) Table {
	decoded := r.decoded.Load()
	if decoded == nil || decoded.snapshot != snapshot {
		decoded = &decodedRead{snapshot: snapshot, table: TableOf(snapshot)}
		r.decoded.Store(decoded)
	}
	return decoded.table
}

// join returns the read whose result the caller gets. If that read is new, the caller must run it.
func (r *Recorded) join() (_ *settingsRead, isNew bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	isNew = r.shared == nil
	if isNew {
		r.shared = &settingsRead{done: make(chan struct{})}
	}
	return r.shared, isNew
}

func (r *Recorded) run(read *settingsRead) {
	defer close(read.done)
	ctx, cancel := context.WithTimeout(context.Background(), logout.DefaultAckTimeout)
	defer cancel()
	read.snapshot, read.err = r.reader.ReadSettings(ctx)

	r.mu.Lock()
	defer r.mu.Unlock()
	r.shared = nil
}
