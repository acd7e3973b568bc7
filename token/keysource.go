package token

import (
	"cmp"
	"slices"
	"time"

	"rescind/internal/network/netpolicy"
)

// KeySource describes the keys of one issuer that come from a URL, for metrics.
type KeySource struct {
	Issuer string
	URL    string // with any secrets redacted

	// Keys is the number of usable keys. It is 0 until the first successful fetch.
	Keys int

	// Age is the time since the last successful fetch began. The keys stay in use while the source is down. Age is
	// meaningless while Keys is 0.
	Age time.Duration

	Failures uint64 // the total number of fetches that failed or returned an invalid set

	// Skipped is the number of published keys that are unusable because they are weak or malformed, or have a
	// duplicate kid. Tokens signed with them are rejected. Reason describes the problem with the first such key.
	Skipped int
	Reason  string
}

// KeySources describes each issuer whose keys are fetched from a URL, sorted by issuer. It is safe for concurrent
// use.
func (rep Reporter) KeySources() []KeySource {
	var all []KeySource
	for _, t := range rep.v.trust.Load().issuers {
		if t.remote != nil {
			all = append(all, rep.keySource(t))
		}
	}
	slices.SortFunc(all, func(a, b KeySource) int { return cmp.Compare(a.Issuer, b.Issuer) })
	return all
}

func (rep Reporter) keySource(t *trusted) KeySource {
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
		s.Age, s.Skipped = rep.v.config.Now().Sub(t.remote.AsOf()), len(set.Skipped)
	}
	if s.Skipped > 0 {
		s.Reason = set.Skipped[0].Reason
	}
	return s
}
