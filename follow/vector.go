package follow

import (
	"cmp"
	"slices"

	"rescind/internal/protocol/progress"
)

// Vector is a version vector: a node's position in each member's stream, sorted by origin. Positions have the same
// meaning on every node of a cluster, so a receipt's version does too.
type Vector []progress.Stream

func (v Vector) find(o progress.Origin) (int, bool) {
	return slices.BinarySearchFunc(v, o, func(h progress.Stream, o progress.Origin) int {
		return cmp.Compare(h.Origin, o)
	})
}

// holds reports whether v covers every position in w.
func (v Vector) holds(w Vector) bool {
	for _, h := range w {
		i, known := v.find(h.Origin)
		var own progress.Stream
		if known {
			own = v[i]
		}
		if !holds(own, h) {
			return false
		}
	}
	return true
}

func holds(own, h progress.Stream) bool {
	if h.Past == (progress.Position{}) {
		return !h.Based && h.At.Seq == 0 || own.Covers(h.At)
	}
	return own.Covers(h.Past) && (h.At.Seq == 0 || own.Covers(h.At))
}

// join returns a copy of v that also covers the given positions. It does not modify v, which other goroutines may be
// reading.
func (v Vector) join(news []progress.Stream) Vector {
	joined := slices.Clone(v)
	for _, h := range news {
		if i, known := joined.find(h.Origin); known {
			joined[i] = joinHeld(joined[i], h)
		} else {
			joined = slices.Insert(joined, i, h)
		}
	}
	return joined
}

// joinHeld merges two positions in the same stream into the position of a node that holds the records of both. Within
// one epoch, Based is taken from the newer report h, because the epoch may have turned out to have no base.
func joinHeld(old, h progress.Stream) progress.Stream {
	switch {
	case h.At.Epoch < old.At.Epoch:
		// Ignoring h would be unsafe. A relay would understate what it holds, and so let a child resume that lacks h's
		// records.
		if !old.Covers(pastOf(h)) {
			old.Past = pastOf(h)
		}
		return old
	case h.At.Epoch == old.At.Epoch:
		h.At.Seq = max(h.At.Seq, old.At.Seq)
		h.Past = later(h.Past, old.Past)
		return h
	case h.Based && h.Past == (progress.Position{}):
		return h // h already covers all earlier epochs, wherever they ended
	}
	h.Past = later(h.Past, pastOf(old))
	return h
}

// pastOf returns the position that h still proves once a later epoch has begun.
func pastOf(h progress.Stream) progress.Position {
	if h.Based {
		return later(h.Past, h.At)
	}
	return h.Past
}

func later(p, q progress.Position) progress.Position {
	if p.Before(q) {
		return q
	}
	return p
}

// without returns the entries of w that are missing from v or differ from v's.
func (w Vector) without(v Vector) []progress.Stream {
	var news []progress.Stream
	for _, h := range w {
		if i, known := v.find(h.Origin); !known || v[i] != h {
			news = append(news, h)
		}
	}
	return news
}
