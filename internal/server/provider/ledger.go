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

// Kind is a kind of message from a provider.
type Kind string

// The kinds of messages.
const (
	LogoutToken   Kind = "logout"
	SecurityEvent Kind = "event"
)

// Result is the outcome of processing a message.
type Result string

// The results of processing a message.
const (
	Applied  Result = "applied"  // the named session or subject has been logged out
	Empty    Result = "empty"    // the revocation was made, but matches no token that this node has seen
	Ignored  Result = "ignored"  // the message calls for no revocation
	Repeated Result = "repeated" // the message was applied before
	Refused  Result = "refused"  // the message is invalid; providers do not resend it
	Failed   Result = "failed"   // this node could not process the message; providers should resend it
)

// Results lists every Result.
var Results = []Result{Applied, Empty, Ignored, Repeated, Refused, Failed}

// Outcome describes how one message was processed. Issuer is a trusted provider, or "" if the message names none.
type Outcome struct {
	Issuer string
	Kind   Kind
	Result Result
	Reason string // an explanation for people, which quotes no part of the message

	// Proven reports whether the provider signed the message. Otherwise anybody may have sent it.
	Proven bool
}

// Ledger counts the outcomes of messages, and warns about messages that had no effect. Providers rarely look at
// responses, so such failures would otherwise go unnoticed. Its size is bounded by the number of providers. The
// zero value is ready to use, and it is safe for concurrent use.
type Ledger struct {
	mu  sync.Mutex // guards what follows, also within the entries
	all map[account]*entry
}

type account struct {
	issuer string
	kind   Kind
}

// Entry summarises one provider's messages of one kind.
type Entry struct {
	Issuer string
	Kind   Kind
	Count  map[Result]uint64

	// InVain counts the refused and empty messages since the last one that was applied. Latest is the most recent
	// of them, and LatestAt is its time.
	InVain   uint64
	Latest   Outcome
	LatestAt time.Time

	// Stream is the status that the provider last reported for its event stream, or "".
	Stream string
}

type entry struct {
	Entry
	warned, informed rate.Sometimes
}

// Note counts an outcome. It logs messages that had no effect, at a bounded rate.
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

// NoteStream records the status that a provider reports for its event stream.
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

// Entries returns a copy of all entries, sorted by issuer and kind.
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
