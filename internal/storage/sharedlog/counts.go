package sharedlog

import (
	"maps"
	"slices"
)

// counts holds the number of record messages that one origin has in the stream, by expiry bucket. A repeated message
// counts once.
type counts map[uint64]count

type count struct {
	messages uint64
	last     uint64 // the highest message number that was counted
}

// add counts the message with the given number in bucket. An origin writes to each bucket in ascending order, so a
// number that is not above the last one is a duplicate and is ignored.
func (c counts) add(bucket, number uint64) {
	if n := c[bucket]; number > n.last {
		c[bucket] = count{n.messages + 1, number}
	}
}

// forget removes the counts of expired buckets.
func (c counts) forget(isExpired func(bucket uint64) bool) {
	maps.DeleteFunc(c, func(bucket uint64, _ count) bool { return isExpired(bucket) })
}

// tallies converts c to the list that a mark carries, sorted by bucket. Buckets beyond maxTallies are added to the last
// tally.
func (c counts) tallies() (written []tally) {
	for _, bucket := range slices.Sorted(maps.Keys(c)) {
		n := c[bucket].messages
		if len(written) == maxTallies {
			written[maxTallies-1].messages += n
			continue
		}
		written = append(written, tally{bucket, n})
	}
	return written
}

// cover reports whether c includes at least as many messages as a mark's tallies in written, ignoring expired buckets.
func (c counts) cover(written []tally, isExpired func(bucket uint64) bool) bool {
	for i, t := range written {
		if isExpired(t.bucket) {
			continue
		}
		have := c[t.bucket].messages
		if i == maxTallies-1 { // the last possible tally also includes all later buckets
			for bucket, n := range c {
				if bucket > t.bucket {
					have += n.messages
				}
			}
		}
		if have < t.messages {
			return false
		}
	}
	return true
}
