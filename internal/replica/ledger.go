package replica

import (
	"container/list"
	"math"
	"sync"

	"rescind"
	"rescind/filter"
)

// maxFailed bounds the entries that outlive their calls. Beyond it, the entry that failed
// longest ago is dropped, since its caller is the least likely to retry.
const maxFailed = 1 << 17

// noCutoff is a cutoff that covers no token.
const noCutoff = rescind.Millis(math.MinInt64)

// Ledger tracks the revocations that a node has accepted and that are not known to be as durable as their ack
// requires. A token that only such a revocation covers may repeat its logout. The ledger is kept in memory and
// never refuses a revocation.
//
// A node calls Begin for each revocation, Confirm if it becomes durable, and End in any case.
type Ledger struct {
	doubted doubted
	set     *filter.Set
	limit   int // of failed.Len()

	// mu is held while Begin changes the set, so a reader that has seen a record in the set
	// also finds the record's entry.
	mu      sync.Mutex
	entries map[rescind.Digest]*entry
	failed  list.List // the digests of entries without an open call, oldest first
}

// entry is the state of one digest. A cutoff stands for the tokens issued up to that time.
type entry struct {
	durable     rescind.Millis // cutoff that was in the set before the calls, or has been confirmed since
	stored      rescind.Millis // cutoff that is on one member's disk
	askedLocal  rescind.Millis // greatest cutoff asked for with rescind.AckLocal
	askedOthers rescind.Millis // greatest cutoff asked for with another ack
	ack         rescind.Ack    // the latest explicit ack of the calls in askedOthers, or else AckDefault

	expiresAt rescind.Millis
	open      int           // calls between Begin and End
	failed    *list.Element // in Ledger.failed; nil while open > 0
}

func newLedger(set *filter.Set, limit int) *Ledger {
	return &Ledger{set: set, limit: limit, entries: map[rescind.Digest]*entry{}}
}

// Begin marks record as unconfirmed and calls apply, which puts the record into the set. If
// apply fails, Begin returns its error, marks nothing, and End must not be called. apply is nil
// on a relay, whose set receives the record from its parent. apply must not use the ledger.
func (l *Ledger) Begin(record rescind.Record, ack rescind.Ack, apply func() error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	held, found := l.set.Lookup(record.Digest)
	if apply != nil {
		if err := apply(); err != nil {
			return err
		}
	}
	e := l.entries[record.Digest]
	if e == nil {
		e = &entry{durable: noCutoff, stored: noCutoff, askedLocal: noCutoff, askedOthers: noCutoff}
		l.entries[record.Digest] = e
	}
	if found && !e.accountsFor(held) {
		e.durable = max(e.durable, held.IssuedBefore)
	}
	e.ask(record.IssuedBefore, ack)
	e.expiresAt = max(e.expiresAt, record.ExpiresAt)
	e.open++
	l.unlistLocked(e)
	return nil
}

// Confirm notes that a write of record with ack has succeeded with receipt.
func (l *Ledger) Confirm(record rescind.Record, ack rescind.Ack, receipt rescind.Receipt) {
	l.doubted.remove(record.Digest)
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.entries[record.Digest]
	if e == nil {
		return
	}
	e.stored = max(e.stored, record.IssuedBefore)
	if e.askedOthers <= e.durable || satisfies(ack, receipt, e.ack) {
		e.durable = max(e.durable, record.IssuedBefore)
	}
	if e.open == 0 && e.settled() {
		l.removeLocked(record.Digest)
	}
}

// satisfies reports whether a success with ack also settles a call that asked for wanted,
// which is not rescind.AckLocal.
func satisfies(ack rescind.Ack, receipt rescind.Receipt, wanted rescind.Ack) bool {
	others, missing := len(receipt.Acknowledged), len(receipt.Missing)
	switch ack {
	case wanted:
		return true
	case rescind.AckLocal: // only if every member happens to have the record
		return others > 0 && missing == 0 && others >= int(wanted)
	case rescind.AckDefault: // at a follower; the member's default may be AckLocal
		return others > 0 || missing == 0 && wanted < 0
	}
	return true
}

// End closes the call that Begin opened for d. An entry that is still unconfirmed stays in the ledger.
func (l *Ledger) End(d rescind.Digest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.entries[d]
	if e.open--; e.open > 0 {
		return
	}
	if e.settled() {
		l.removeLocked(d)
		return
	}
	e.failed = l.failed.PushBack(d)
	if l.failed.Len() > l.limit {
		l.removeLocked(l.failed.Front().Value.(rescind.Digest))
	}
}

// unconfirmed reports whether held, which covers a token issued at issuedAt, does so only
// because of an unconfirmed revocation.
func (l *Ledger) unconfirmed(held rescind.Record, issuedAt rescind.Millis) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.entries[held.Digest]
	if e == nil || issuedAt <= e.durable || !e.accountsFor(held) {
		return false
	}
	return issuedAt <= e.askedOthers || issuedAt > e.stored
}

// dropExpired removes the entries whose records had expired at now.
func (l *Ledger) dropExpired(now rescind.Millis) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for d, e := range l.entries {
		if e.open == 0 && (rescind.Record{ExpiresAt: e.expiresAt}).Lapsed(now) {
			l.removeLocked(d)
		}
	}
}

func (l *Ledger) removeLocked(d rescind.Digest) {
	l.unlistLocked(l.entries[d])
	delete(l.entries, d)
}

func (l *Ledger) unlistLocked(e *entry) {
	if e.failed != nil {
		l.failed.Remove(e.failed)
		e.failed = nil
	}
}

// ask notes that a call has requested cutoff with ack.
func (e *entry) ask(cutoff rescind.Millis, ack rescind.Ack) {
	if ack == rescind.AckLocal {
		e.askedLocal = max(e.askedLocal, cutoff)
		return
	}
	if ack != rescind.AckDefault || e.askedOthers <= e.durable {
		e.ack = ack
	}
	e.askedOthers = max(e.askedOthers, cutoff)
}

// accountsFor reports whether this node's calls explain held's cutoff. A later cutoff comes
// from a revocation that another node accepted.
func (e *entry) accountsFor(held rescind.Record) bool {
	return held.IssuedBefore <= max(e.askedLocal, e.askedOthers)
}

// settled reports whether every call has got the durability that it asked for.
func (e *entry) settled() bool {
	return e.askedOthers <= e.durable && e.askedLocal <= max(e.durable, e.stored)
}
