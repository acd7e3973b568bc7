package diagnosis

import (
	"fmt"
	"strings"
)

// counted reports problems that the counters have shown in the last minutes.
func counted(v View) (found []Problem) {
	now, before := v.Counters, v.Before
	for _, c := range []struct {
		n uint64
		Problem
	}{
		{now.Refused - before.Refused, finding("foreign-messages")},
		{now.Unsound - before.Unsound, finding("unsound")},
		{now.Healed - before.Healed, finding("healed")},
		{now.Malformed - before.Malformed, finding("malformed")},
		{now.TooStale - before.TooStale, finding("too-stale")},
		{now.WaitTimeouts - before.WaitTimeouts, finding("version-waits")},
		{now.WaitsRefused - before.WaitsRefused, finding("version-waits-refused")},
		{now.Dropped - before.Dropped, finding("messages-dropped")},
		{now.Unsigned + now.ForgedAcks + now.Epochs + now.Numbers + now.Newcomers - before.Unsigned -
			before.ForgedAcks - before.Epochs - before.Numbers - before.Newcomers, finding("rogue-member")},
		{now.TurnedAway - before.TurnedAway, finding("turned-away")},
		{now.Crowded - before.Crowded, finding("streams-crowded-out")},
		{now.ReadsDropped - before.ReadsDropped, finding("reads-dropped")},
	} {
		found = append(found, c.seen(c.n)...)
	}
	return found
}

// uses reports problems with one-time tokens.
func uses(v View) (found []Problem) {
	now, before := v.Counters, v.Before
	return append(finding("double-use").seen(now.DoubleUses-before.DoubleUses),
		finding("undecided").seen(now.ConsumeUndecided-before.ConsumeUndecided)...)
}

// seen returns p with n, the number of its occurrences in the last minutes. It returns nil if there were none.
func (p Problem) seen(n uint64) []Problem {
	if n == 0 || n >= 1<<63 { // the counter went back: Before is from an earlier process run
		return nil
	}
	p.What = strings.TrimSuffix(p.What, ".") + fmt.Sprintf(": %d in the last few minutes.", n)
	return []Problem{p}
}
