package replica

import (
	"context"
	"sync"
	"sync/atomic"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// Tokens holds the watched tokens, and calls a token's callback when a record revokes that token. Create one with
// NewTokens.
type Tokens struct {
	count atomic.Int64  // so that a record costs nothing while nobody watches
	woken chan struct{} // holds one token while due is not empty

	mu       sync.Mutex // guards what follows, and the links of all watches
	byDigest map[rescind.Digest]*watchLink
	due      []*tokenWatch // revoked, and not yet notified
}

// tokenWatch is one watched token. Tokens.byDigest has a linked list of watches for each digest, and a watch is in one
// list for each of its token's identifiers. So a record finds its watches with one lookup.
type tokenWatch struct {
	links    []watchLink
	legacy   legacyWatch
	issuedAt rescind.Millis
	revoked  func()
	gone     bool // in no list any more
}

// watchLink is one watch's place in the list of one digest.
type watchLink struct {
	watch          *tokenWatch
	digest         rescind.Digest
	previous, next *watchLink
}

// NewTokens returns watches of no token.
func NewTokens() *Tokens {
	return &Tokens{woken: make(chan struct{}, 1), byDigest: map[rescind.Digest]*watchLink{}}
}

// Watch calls revoked once, as soon as Fire gets a record that covers tk, or immediately if set already has one. Run
// makes the call, so revoked must be quick. It may still be running when stop returns.
func (t *Tokens) Watch(set WatchedSet, tk rescind.Token, revoked func()) (stop func()) {
	w := &tokenWatch{issuedAt: tk.IssuedAt, revoked: revoked}
	w.legacy = newLegacyWatch(set, &tk)
	w.links = make([]watchLink, 1, recordfmt.NumScopes)
	w.links[0] = watchLink{watch: w, digest: awaitsLegacy}
	for _, scope := range rescind.Scopes() {
		if id := tk.Value(scope); id != "" {
			key := rescind.Key{Scope: scope, Issuer: tk.Issuer, ID: id}
			w.links = append(w.links, watchLink{watch: w, digest: set.Digest(key)})
		}
	}
	t.add(w)
	// Check the set only after registering. Fire finds the watch for later records, and this check finds the earlier
	// ones.
	if set.Revoked(&tk) {
		t.take(w)
	}
	return func() { t.remove(w) }
}

// Len returns how many tokens are watched.
func (t *Tokens) Len() int { return int(t.count.Load()) }

// WatchedSet is the set to which records are added before they are passed to Fire.
type WatchedSet interface {
	Digest(rescind.Key) rescind.Digest
	LegacyDigest(rescind.Key) (d rescind.Digest, ok bool)
	Revoked(*rescind.Token) bool
}

func (t *Tokens) add(w *tokenWatch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.linkLocked(w)
	t.count.Add(1)
}

// linkLocked puts w into the list of each of its digests.
func (t *Tokens) linkLocked(w *tokenWatch) {
	for i := range w.links {
		link := &w.links[i]
		if first := t.byDigest[link.digest]; first != nil {
			link.next, first.previous = first, link
		}
		t.byDigest[link.digest] = link
	}
}

// remove ends w if nothing else has.
func (t *Tokens) remove(w *tokenWatch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.removeLocked(w)
}

func (t *Tokens) removeLocked(w *tokenWatch) (was bool) {
	if w.gone {
		return false
	}
	w.gone = true
	t.unlinkLocked(w)
	t.count.Add(-1)
	return true
}

// unlinkLocked undoes linkLocked.
func (t *Tokens) unlinkLocked(w *tokenWatch) {
	for i := range w.links {
		link := &w.links[i]
		switch {
		case link.previous != nil:
			link.previous.next = link.next
		case link.next != nil:
			t.byDigest[link.digest] = link.next
		default:
			delete(t.byDigest, link.digest)
		}
		if link.next != nil {
			link.next.previous = link.previous
		}
	}
}

// take ends w and queues its notification.
func (t *Tokens) take(w *tokenWatch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.removeLocked(w) {
		t.due = append(t.due, w)
	}
	t.wakeLocked()
}

// Fire ends every watch that r covers, and queues its notification.
func (t *Tokens) Fire(r rescind.Record) {
	if t.count.Load() == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if recordfmt.IsLegacy(r) {
		t.linkLegacyLocked()
	}
	for link := t.byDigest[r.Digest]; link != nil; {
		next := link.next // Read this before removeLocked unlinks the watch.
		if r.Covers(link.watch.issuedAt) && t.removeLocked(link.watch) {
			t.due = append(t.due, link.watch)
		}
		link = next
	}
	t.wakeLocked()
}

func (t *Tokens) wakeLocked() {
	if len(t.due) == 0 {
		return
	}
	select {
	case t.woken <- struct{}{}:
	default:
	}
}

// Run delivers the queued notifications until ctx ends.
func (t *Tokens) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.woken:
		}
		t.Flush()
	}
}

// Flush calls the callbacks that are due, on the caller's goroutine.
func (t *Tokens) Flush() {
	t.mu.Lock()
	due := t.due
	t.due = nil
	t.mu.Unlock()
	for _, w := range due {
		w.revoked()
	}
}
