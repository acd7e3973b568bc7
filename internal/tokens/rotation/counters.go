package rotation

import (
	"time"

	"rescind"
)

// A node merges the values of a counter by their maximum, so each counter has its time in the highest bits:
//
//	newest  | iat in seconds, 32 bits          | fingerprint, 28 bits         | generation, 2 bits |
//	uses    | last use in milliseconds, 42 bits | since the first use, 18 bits | generation, 2 bits |
//	quick   | use in seconds, 32 bits          | since iat in seconds, 30 bits                     |
//
// While the use in quick is 0, its lower bits count records instead.
//
// This layout is stored, and must not change.
const (
	generationBits  = 2
	fingerprintBits = 28
	sinceFirstBits  = 18
	sinceIatBits    = 30
)

// generation counts the tokens that the counters have held, modulo 4. The two counters travel as separate records, and
// describe the same token only if their generations are equal.
type generation uint8

const generationMask = 1<<generationBits - 1

func (g generation) next() generation { return (g + 1) & generationMask }

// newest identifies the newest used token of a session. The zero value means that there is none.
type newest struct {
	iat         time.Duration // since 1970, in whole seconds
	fingerprint uint32
	generation  generation
}

// noToken is the fingerprint of a value that comes from a sample. Such a value retires only the clearly older tokens.
const noToken = 0

func (n newest) encode() rescind.Counter {
	token := rescind.Counter(n.iat/time.Second)<<fingerprintBits | rescind.Counter(n.fingerprint)
	return token<<generationBits | rescind.Counter(n.generation)
}

func decodeNewest(c rescind.Counter) newest {
	return newest{
		iat:         time.Duration(c>>generationBits>>fingerprintBits) * time.Second,
		fingerprint: uint32(c>>generationBits) & (1<<fingerprintBits - 1),
		generation:  generation(c & generationMask),
	}
}

// uses holds when a session's tokens were used. Repeats do not count. The zero value means that no use is known.
type uses struct {
	// first is when the counter "newest" was last advanced, which is when its token was used. If that was more than four
	// minutes before last, decodeUses returns a later time, which still lies outside any grace period.
	first rescind.Millis

	// last is when any token of the session was last used. It exceeds first only under Options.RetryUntilUsed, after
	// a sample or the use of a token with a record of its own.
	last rescind.Millis

	generation generation
}

func (u uses) encode() rescind.Counter {
	sinceFirst := min(u.last-u.first, 1<<sinceFirstBits-1)
	times := u.last<<sinceFirstBits | sinceFirst
	return rescind.Counter(times)<<generationBits | rescind.Counter(u.generation)
}

func decodeUses(c rescind.Counter) uses {
	times := rescind.Millis(c >> generationBits)
	last := times >> sinceFirstBits
	sinceFirst := times & (1<<sinceFirstBits - 1)
	return uses{first: last - sinceFirst, last: last, generation: generation(c & generationMask)}
}

// quick describes the quick uses of a session: those of tokens that were too young to become the newest. The zero
// value means that there was none.
type quick struct {
	records int // records counts the tokens with a record of their own, up to maxQuickRecords.
	sample  sample
}

// sample is one of the latest quick uses, once maxQuickRecords have been counted. The zero value means that there is
// none. Encoding may make the use later and the token older, which never makes another token a replay.
type sample struct {
	used rescind.Millis
	iat  time.Duration // since 1970, in whole seconds
}

func (q quick) encode() rescind.Counter {
	if q.sample.used == 0 {
		return rescind.Counter(q.records)
	}

	used := rescind.Counter(q.sample.used+999) / 1000
	sinceIat := max(used-rescind.Counter(q.sample.iat/time.Second), 0)
	return used<<sinceIatBits | sinceIat
}

func decodeQuick(c rescind.Counter) quick {
	used := c >> sinceIatBits
	if used == 0 {
		return quick{records: int(c)}
	}

	sinceIat := c & (1<<sinceIatBits - 1)
	return quick{
		records: maxQuickRecords,
		sample:  sample{used: rescind.Millis(used) * 1000, iat: time.Duration(used-sinceIat) * time.Second},
	}
}
