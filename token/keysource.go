package token

import (
	"cmp"
	"slices"
	"time"

	"rescind/internal/netpolicy"
)

// KeySource describes the keys of one issuer that come from a URL, for metrics.
type KeySource struct {
	Issuer string
	URL    string // without what may be secret in it

	// Keys is how many keys are at hand; 0: none have been had yet.
	Keys int

	// Age is how long ago the fetch of the last good set began, which a source
	// that is down does not take away. It means nothing while Keys is 0.
	Age time.Duration

	Failures uint64 // fetches that failed or brought no good set, in all

	// Skipped is how many keys the issuer publishes that can't be used: weak, malformed,
	// or under the kid of another. Tokens that they signed are refused. Reason says what
	// is wrong with the first of them.
	Skipped int
	Reason  string
}

// KeySources describes where keys are fetched from, by issuer. Safe for
// concurrent use.
func (v *Verifier) KeySources() []KeySource {
	var all []KeySource
	for _, t := range v.trust.Load().issuers {
		if t.remote != nil {
			all = append(all, v.keySource(t))
		}
	}
	slices.SortFunc(all, func(a, b KeySource) int { return cmp.Compare(a.Issuer, b.Issuer) })
	return all
}

func (v *Verifier) keySource(t *trusted) KeySource {
	s := KeySource{Issuer: t.Issuer}
	set := t.keys()
	if set != nil {
		s.Keys = set.Len()
	}
	if t.remote == nil {
		return s
	}
	s.URL, s.Failures = netpolicy.RedactURL(t.remote.URL()), t.remote.Failed()
	if set != nil {
		s.Age, s.Skipped = v.config.Now().Sub(t.remote.AsOf()), len(set.Skipped)
	}
	if s.Skipped > 0 {
		s.Reason = set.Skipped[0].Reason
	}
	return s
}
