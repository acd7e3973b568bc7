package count

import (
	"maps"
	"slices"
	"time"

	"rescind/internal/protocol/survey"
)

// usualAnswerLimit is the number of addresses to which Route 53 and Cloud Map limit an answer.
const usualAnswerLimit = 8

// listings remembers what the seeds have listed. A missing address is evidence only if the seed has listed the address
// before, and if its answer is complete.
type listings struct {
	listedAt map[listing]time.Duration // When a survey last showed each listing.
	longest  map[string]int            // The size of each seed's longest answer.
}

type listing struct{ seed, address string }

// observe adds the listings of s. It drops old listings whose address belongs to no known replica.
func (l *listings) observe(s *survey.Survey) {
	for _, seed := range s.Seeds {
		l.longest[seed.Name] = max(l.longest[seed.Name], len(seed.Addresses))
		for _, address := range seed.Addresses {
			l.listedAt[listing{seed.Name, address}] = s.At
		}
	}
	inUse := slices.Collect(maps.Values(s.Addresses))
	maps.DeleteFunc(l.listedAt, func(k listing, at time.Duration) bool {
		return s.At-at > survey.Patience && !slices.Contains(inUse, k.address)
	})
}

func (l *listings) hasListed(seed survey.Seed, address string) bool {
	_, ok := l.listedAt[listing{seed.Name, address}]
	return ok
}

func (l *listings) anyHasListed(s *survey.Survey, address string) bool {
	return slices.ContainsFunc(s.Seeds, func(seed survey.Seed) bool { return l.hasListed(seed, address) })
}

// mayBeTruncated reports whether the DNS server may have left addresses out of the seed's answer, given the number of
// members. An answer that is shorter than an earlier one has not hit a limit.
func (l *listings) mayBeTruncated(seed survey.Seed, members int) bool {
	n := len(seed.Addresses)
	return n == l.longest[seed.Name] && (n < members || n == usualAnswerLimit)
}
