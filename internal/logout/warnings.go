package logout

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/internal/base/misprint"
	"rescind/internal/base/problem"
)

const (
	// rememberCauseFor is how long a cause is reported after the last revocation that it affected.
	rememberCauseFor = 24 * time.Hour

	// maxCauses bounds the causes that are remembered, since callers choose the issuer.
	maxCauses = 16
)

// Warnings finds the reasons why a revocation may end nothing, counts them, and remembers those
// that will affect the next revocation too. It is safe for concurrent use.
type Warnings struct {
	// OfIssuer returns the warnings that hold for every revocation of this issuer and scope.
	OfIssuer func(issuer string, scope rescind.Scope) []string

	// OfSubject returns the warnings that hold for one subject of an issuer. nil means that there are none.
	OfSubject func(issuer, subject string) []string

	// OfSigningKey returns the warnings that hold for one key of an issuer. nil means that there are none.
	OfSigningKey func(issuer, kid string) []string

	count atomic.Uint64

	mu     sync.Mutex // guards causes
	causes map[cause]occurrences
}

type cause struct {
	issuer string
	scope  rescind.Scope
}

type occurrences struct {
	count uint64
	last  time.Time
}

// Of returns the warnings that a revocation of key would get.
func (w *Warnings) Of(key rescind.Key) []string {
	return append(w.ofKey(key), w.ofIssuer(key)...)
}

func (w *Warnings) ofKey(key rescind.Key) []string {
	warnings := key.Warnings()
	if flaw := misprint.Of(key.ID); flaw != "" && len(warnings) == 0 {
		warnings = append(warnings, "The identifier may match no token, because it "+flaw+".")
	}
	if key.Scope == rescind.ScopeSub && w.OfSubject != nil {
		warnings = append(warnings, w.OfSubject(key.Issuer, key.ID)...)
	}
	if key.Scope == rescind.ScopeKID && w.OfSigningKey != nil {
		warnings = append(warnings, w.OfSigningKey(key.Issuer, key.ID)...)
	}
	return warnings
}

func (w *Warnings) ofIssuer(key rescind.Key) []string {
	if strings.HasPrefix(key.ID, rescind.DerivedIDPrefix) { // it was made from a token, not typed in
		return nil
	}
	return w.OfIssuer(key.Issuer, key.Scope)
}

// note returns the warnings of a revocation that has been stored, and counts them.
func (w *Warnings) note(key rescind.Key, hasReceipt bool, now time.Time) []string {
	ofIssuer := w.ofIssuer(key)
	if len(faults(ofIssuer)) > 0 {
		w.remember(cause{strings.Clone(key.Issuer), key.Scope}, now)
	}
	all := append(w.ofKey(key), ofIssuer...)
	if !hasReceipt {
		all = faults(all)
	}
	if len(all) > 0 {
		w.count.Add(uint64(len(all)))
	}
	return all
}

// add appends to noted each warning in ofNode that noted lacks, and counts the appended warnings.
func (w *Warnings) add(noted, ofNode []string) []string {
	for _, warning := range ofNode {
		if !slices.Contains(noted, warning) {
			noted = append(noted, warning)
			w.count.Add(1)
		}
	}
	return noted
}

// faults returns the warnings that point to something wrong. It leaves out the one that only says that this node has
// seen no token yet.
func faults(warnings []string) []string {
	return slices.DeleteFunc(slices.Clone(warnings), func(w string) bool { return w == problem.NoTokenSeen })
}

func (w *Warnings) remember(c cause, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.forgetLocked(now)
	if w.causes == nil {
		w.causes = make(map[cause]occurrences)
	}
	if seen, known := w.causes[c]; known || len(w.causes) < maxCauses {
		w.causes[c] = occurrences{seen.count + 1, now}
	}
}

func (w *Warnings) forgetLocked(now time.Time) {
	maps.DeleteFunc(w.causes, func(_ cause, o occurrences) bool { return now.Sub(o.last) > rememberCauseFor })
}

// Count returns how many warnings receipts have had.
func (w *Warnings) Count() uint64 { return w.count.Load() }

// Lasting is a warning that recent revocations got, and whose cause is still there.
type Lasting struct {
	Warning     string
	Revocations uint64
}

// Lasting returns the warnings of recent revocations whose cause persists, sorted by their text.
func (w *Warnings) Lasting(now time.Time) []Lasting {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.forgetLocked(now)
	counts := make(map[string]uint64)
	for c, o := range w.causes {
		for _, warning := range faults(w.OfIssuer(c.issuer, c.scope)) {
			counts[warning] += o.count
		}
	}
	var all []Lasting
	for _, warning := range slices.Sorted(maps.Keys(counts)) {
		all = append(all, Lasting{warning, counts[warning]})
	}
	return all
}
