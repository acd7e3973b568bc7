package provider

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// Kind is a kind of messages.
type Kind string

// The kinds of messages.
const (
	LogoutToken   Kind = "logout"
	SecurityEvent Kind = "event"
)

// Result is what became of a message.
type Result string

// What becomes of messages.
const (
	Applied  Result = "applied"  // what it names has ended
	Empty    Result = "empty"    // what it names is revoked, but no token that was seen here names it
	Ignored  Result = "ignored"  // it ends nothing
	Repeated Result = "repeated" // it was applied before
	Refused  Result = "refused"  // it is not acceptable; providers do not send it again
	Failed   Result = "failed"   // this node could not take it; providers should send it again
)

// Results are all of them.
var Results = []Result{Applied, Empty, Ignored, Repeated, Refused, Failed}

// Outcome is what became of one message. Issuer is that of a trusted provider, or "" where the
// message names none.
type Outcome struct {
	Issuer string
	Kind   Kind
	Result Result
	Reason string // for people, without any part of the message

	// Proven: the provider has signed it. Otherwise anybody may have sent it.
	Proven bool
}

// Ledger counts what became of messages, and warns of those that came to nothing: providers
// seldom look at the answers, so nobody else would. It holds as much as there are
// providers. The zero value is ready, and it is safe for concurrent use.
type Ledger struct {
	mu  sync.Mutex // guards what follows, also within the entries
	all map[account]*entry
}

type account struct {
	issuer string
	kind   Kind
}

// Entry is what became of all messages of one kind of one provider.
type Entry struct {
	Issuer string
	Kind   Kind
	Count  map[Result]uint64

	// InVain is how many were refused, or empty, since one was applied. Latest is the latest
	// of them, at LatestAt.
	InVain   uint64
	Latest   Outcome
	LatestAt time.Time

	// Stream is what the provider told last of the stream of its events, or "".
	Stream string
}

type entry struct {
	Entry
	warned, informed rate.Sometimes
}

// Note counts o, and tells log at a bounded rate what came to nothing.
func (l *Ledger) Note(log *slog.Logger, o Outcome) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.entryLocked(o.Issuer, o.Kind)
	e.Count[o.Result]++
	attrs := []any{
		"issuer", cmp.Or(o.Issuer, "unknown"), "kind", string(o.Kind), "result", string(o.Result), "reason", o.Reason,
	}
	switch o.Result {
	case Applied:
		e.InVain = 0
		return
	case Repeated:
		return
	case Ignored:
		e.informed.Do(func() { log.Info("a message from an identity provider required no revocation", attrs...) })
		return
	case Refused, Empty:
		e.InVain++
		e.Latest, e.LatestAt = o, time.Now()
	}
	e.warned.Do(func() {
		log.Warn("a message from an identity provider was rejected or matches no tokens",
			append(attrs, "signed", o.Proven, "since-the-last-good-one", e.InVain)...)
	})
}

// NoteStream notes what the provider says of its stream of events.
func (l *Ledger) NoteStream(log *slog.Logger, issuer, status string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.entryLocked(issuer, SecurityEvent)
	if e.Stream == status {
		return
	}
	e.Stream = status
	if status == StreamEnabled {
		log.Info("the identity provider has resumed sending security events", "issuer", issuer)
		return
	}
	log.Warn("the identity provider has stopped sending security events", "issuer", issuer, "status", status)
}

func (l *Ledger) entryLocked(issuer string, kind Kind) *entry {
	at := account{issuer, kind}
	if l.all[at] == nil {
		if l.all == nil {
			l.all = make(map[account]*entry)
		}
		often := func() rate.Sometimes { return rate.Sometimes{First: 3, Interval: time.Minute} }
		l.all[at] = &entry{Entry{Issuer: issuer, Kind: kind, Count: make(map[Result]uint64)}, often(), often()}
	}
	return l.all[at]
}

// Entries returns a copy of all, by issuer and kind.
func (l *Ledger) Entries() []Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	var all []Entry
	for _, e := range l.all {
		copied := e.Entry
		copied.Count = maps.Clone(e.Count)
		all = append(all, copied)
	}
	slices.SortFunc(all, func(a, b Entry) int {
		return cmp.Or(cmp.Compare(a.Issuer, b.Issuer), cmp.Compare(a.Kind, b.Kind))
	})
	return all
}
