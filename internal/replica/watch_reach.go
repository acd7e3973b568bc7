package replica

import (
	"cmp"
	"slices"

	"rescind/internal/protocol/progress"
)

// maxFormer limits how many former origins a node remembers.
const maxFormer = 1024

// reach is an immutable version vector: for each origin, it says how far the node holds that origin's records.
type reach struct {
	held []progress.Stream // The streams are sorted by origin.

	// former holds the last position of each origin that has disappeared from held, the latest one last. Such a member
	// may be running behind a partition, where no staleness bound covers its revocations. See Config.KeepsFormer.
	former []progress.Stream
}

// coverage says whether a reach covers a version. For several versions, the highest value applies.
type coverage int

const (
	isHeld    coverage = iota // The node holds the revocation.
	isUnknown                 // The node knows nothing of the origin.
	isLacking                 // The node knows the origin, and has not reached the version.
)

// coverageOf returns the highest coverage value of the versions, so the result is isHeld only if r covers them all.
func (r *reach) coverageOf(versions []Version) coverage {
	found := isHeld
	for _, v := range versions {
		stream, isKnown := r.streamOf(v.Origin)
		switch {
		case !isKnown:
			found = isUnknown
		case !stream.Covers(v.At):
			return isLacking
		}
	}
	return found
}

func (r *reach) streamOf(o progress.Origin) (progress.Stream, bool) {
	if i, found := search(r.held, o); found {
		return r.held[i], true
	}
	for _, stream := range r.former {
		if stream.Origin == o {
			return stream, true
		}
	}
	return progress.Stream{}, false
}

func search(held []progress.Stream, o progress.Origin) (int, bool) {
	return slices.BinarySearchFunc(held, o, func(s progress.Stream, o progress.Origin) int {
		return cmp.Compare(s.Origin, o)
	})
}

// equals reports whether r has exactly these positions. r may be nil.
func (r *reach) equals(held []progress.Stream) bool { return r != nil && slices.Equal(r.held, held) }

// formerAfter returns the field former for the next reach, whose positions are held. It contains the origins of r that
// held lacks, up to the latest maxFormer.
func (r *reach) formerAfter(held []progress.Stream) []progress.Stream {
	hasSameOrigin := func(a, b progress.Stream) bool { return a.Origin == b.Origin }
	if slices.EqualFunc(r.held, held, hasSameOrigin) {
		return r.former
	}
	former := slices.DeleteFunc(slices.Concat(r.former, r.held), func(s progress.Stream) bool {
		_, isPresent := search(held, s.Origin)
		return isPresent
	})
	return former[max(0, len(former)-maxFormer):]
}
