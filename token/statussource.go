package token

import (
	"cmp"
	"slices"
	"time"

	"rescind"
)

// StatusSource describes the status lists of one issuer, for metrics.
type StatusSource struct {
	Issuer string

	Lists   int // the number of lists that are configured or that recent tokens referred to
	Missing int // how many of the lists have not been fetched yet, or have expired
	Bytes   int // the memory that the other lists use

	// Age is the time since the fetch of the oldest usable list began, or 0 if there is none.
	Age time.Duration

	Failures uint64 // the total number of fetches that failed or returned an invalid list
}

// StatusSources describes the status lists of each issuer that has StatusLists, sorted by issuer. It is safe for
// concurrent use.
func (rep Reporter) StatusSources() []StatusSource {
	var all []StatusSource
	for name, t := range rep.v.trust.Load().issuers {
		if t.lists != nil {
			all = append(all, t.lists.describe(name, rep.v.config.Now()))
		}
	}
	slices.SortFunc(all, func(a, b StatusSource) int { return cmp.Compare(a.Issuer, b.Issuer) })
	return all
}

func (s *statusLists) describe(issuer string, now time.Time) StatusSource {
	d := StatusSource{Issuer: issuer, Failures: s.failed.Load()}
	s.lists.Range(func(_, found any) bool {
		l := found.(*statusList)
		held := l.held.Load()
		d.Lists++
		if held.reliable(rescind.MillisOf(now.Add(-s.leeway))) {
			d.Bytes += held.list.Size()
			d.Age = max(d.Age, now.Sub(time.UnixMilli(l.asOf.Load())))
		} else {
			d.Missing++
		}
		return true
	})
	return d
}
