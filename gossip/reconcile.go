package gossip

import (
	"cmp"

	"rescind"
	"rescind/gossip/internal/wire"
	"rescind/internal/recordfmt"
)

// Bounds of one step of a comparison.
const (
	fanOut    = 16   // parts that a range is divided into
	leafSize  = 32   // records that are listed rather than divided
	maxListed = 2048 // records in a step
)

// RangeSet is what a comparison needs of a set of records; *filter.Set has it.
type RangeSet interface {
	// SumRange returns the sum of the records in a range.
	SumRange(recordfmt.Range) recordfmt.Sum

	// Split divides a range into at most n parts that follow each other
	// without a gap. If it holds two records or more, no part holds all.
	Split(g recordfmt.Range, n int) []recordfmt.Part

	// RecordsIn returns the records in a range in order, or false if there are
	// more than limit.
	RecordsIn(g recordfmt.Range, limit int) ([]rescind.Record, bool)
}

// Outcome is what a step of a comparison has found. It belongs to Core.Compared.
type Outcome struct {
	reply            []Part
	lacking, surplus []rescind.Record
	listed           int
	most             int    // records and parts in reply; the answer to the first part finds room in any case
	short            uint64 // how many records the other has more, at least
	fetches          bool   // see Comparison
}

// Against takes the step: it holds what the member said against the set. The
// first step of a round tells the sum of all that no node sweeps within
// CompareSpan, from a bucket on that recordfmt.FirstUnswept yields, or from where the pass has come to. It reads the
// set and nothing else, so it may run on any goroutine while the core goes on.
//
// Parts are answered in order. Those for which the answer has no room become one range with one sum, which
// the next step divides again. So no difference is dropped, and all before the first part of a step is done.
func (c Comparison) Against(set RangeSet, from recordfmt.Bucket) Outcome {
	o := Outcome{most: cmp.Or(c.most, wire.MaxRecords), fetches: c.fetches}
	if c.parts == nil {
		if c.whole {
			from-- // it holds records that are needed, beside those that may be gone
		}
		g := recordfmt.Range{From: recordfmt.Bound{Bucket: from}, To: recordfmt.End}
		if g.From.Less(c.resume) && c.resume.Less(g.To) {
			g.From = c.resume
		}
		o.reply = []Part{summed(set, g)}
		return o
	}
	last := len(c.parts) - 1
	for i, p := range c.parts {
		answer := o.narrow
		if p.Listed {
			answer = o.differences
		}
		if !o.add(answer(set, p), i == last) {
			o.reply = append(o.reply, summed(set, recordfmt.Range{From: p.Range.From, To: c.parts[last].Range.To}))
			break
		}
	}
	return o
}

func summed(set RangeSet, g recordfmt.Range) Part {
	return Part{Part: recordfmt.Part{Range: g, Sum: set.SumRange(g)}}
}

// room is how many parts the reply may hold: at least two halves and the rest.
func (o *Outcome) room() int { return max(3, min(wire.MaxParts, o.most)) }

// add appends the answer to one part, and reports whether it had room. Unless that part is the last, a place
// stays free for the rest.
func (o *Outcome) add(answer []Part, last bool) bool {
	parts, listed := len(o.reply)+len(answer), o.listed
	if !last {
		parts++
	}
	for _, p := range answer {
		listed += len(p.Records)
	}
	if len(o.reply) > 0 && len(answer) > 0 && (parts > o.room() || listed > maxListed || parts+listed > o.most) {
		return false
	}
	o.reply, o.listed = append(o.reply, answer...), listed
	return true
}

// narrow answers the sum of a range.
func (o *Outcome) narrow(set RangeSet, theirs Part) []Part {
	mine := summed(set, theirs.Range)
	if mine.Sum == theirs.Sum {
		return nil
	}
	here, there := mine.Sum.Count, theirs.Sum.Count
	o.short += there - min(here, there)
	switch {
	case here > uint64(min(leafSize, o.room()-2)): // a list leaves room for itself and for the rest
		return o.divide(set, theirs.Range)
	case there > leafSize || here == 0 || o.fetches && there > 0:
		return []Part{mine} // it is theirs to divide, or to list
	}
	records, ok := set.RecordsIn(theirs.Range, leafSize)
	if !ok { // some came since they were counted
		return o.divide(set, theirs.Range)
	}
	return []Part{{Part: recordfmt.Part{Range: theirs.Range}, Listed: true, Records: records}}
}

func (o *Outcome) divide(set RangeSet, g recordfmt.Range) (parts []Part) {
	for _, p := range set.Split(g, min(fanOut, o.room()-1)) {
		parts = append(parts, Part{Part: p})
	}
	return parts
}

// differences holds all that a member has of a small range against the set. That needs no answer, unless
// the range is not small here.
func (o *Outcome) differences(set RangeSet, theirs Part) []Part {
	mine, ok := set.RecordsIn(theirs.Range, 4*leafSize)
	if !ok {
		return o.divide(set, theirs.Range)
	}
	held := make(map[rescind.Digest]rescind.Record, len(mine))
	for _, r := range mine {
		held[r.Digest] = r
	}
	for _, t := range theirs.Records {
		r, ok := held[t.Digest]
		delete(held, t.Digest)
		joined := r.Join(t)
		if !ok || joined != r {
			o.lacking = append(o.lacking, t)
		}
		if ok && joined != t {
			o.surplus = append(o.surplus, joined)
		}
	}
	for _, r := range mine {
		if _, ok := held[r.Digest]; ok {
			o.surplus = append(o.surplus, r)
		}
	}
	return nil
}
