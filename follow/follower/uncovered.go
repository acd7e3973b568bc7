package follower

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"rescind"
	"rescind/follow"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/replica"
)

// A logout with several records asks for acknowledgements only for the last one; see nodeapi.Store. That covers the
// earlier records only if the same member has stored them, and a follower may move to another member in between. The
// follower then sends the earlier records again, with the last one's ack level.

// maxUncovered limits the writes that a follower remembers for that purpose. It forgets each after memberWait.
const maxUncovered = 256

// uncovered holds the recent revocations that a member has stored with rescind.AckLocal, and that no later write's
// acknowledgements have covered. It is safe for concurrent use.
type uncovered struct {
	mu     sync.Mutex
	writes []*localWrite // The oldest is first.
}

type localWrite struct {
	follow.Write
	member string
	at     time.Duration
}

func (u *uncovered) add(w follow.Write, receipt rescind.Receipt) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.writes) == maxUncovered {
		u.writes = slices.Delete(u.writes, 0, 1)
	}
	u.writes = append(u.writes, &localWrite{Write: w, member: nodeapi.MemberOf(receipt), at: replica.SteadyClock()})
}

func (u *uncovered) list() []*localWrite {
	u.mu.Lock()
	defer u.mu.Unlock()
	oldest := replica.SteadyClock() - memberWait
	u.writes = slices.DeleteFunc(u.writes, func(w *localWrite) bool { return w.at < oldest })
	return slices.Clone(u.writes)
}

func (u *uncovered) remove(covered []*localWrite) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.writes = slices.DeleteFunc(u.writes, func(w *localWrite) bool { return slices.Contains(covered, w) })
}

// write is like send. If it succeeds, the acknowledgements also cover the revocations that preceded the call.
func (n *Node) write(ctx context.Context, q *request, apply func()) (rescind.Receipt, error) {
	own := *q.write // The link may change q.
	earlier := n.uncovered.list()
	receipt, err := n.send(ctx, q, apply)
	switch {
	case err != nil:
	case own.Ack != rescind.AckLocal:
		err = n.cover(ctx, earlier, nodeapi.MemberOf(receipt), own.Ack)
	case !recordfmt.IsDecision(own.Record): // Only its own call repeats a decision; see nodeapi.InOrder.
		n.uncovered.add(own, receipt)
	}
	return receipt, err
}

// cover repeats, with the level ack, each of the writes that was stored by a member other than the given one.
func (n *Node) cover(ctx context.Context, writes []*localWrite, member string, ack rescind.Ack) error {
	errs := make([]error, len(writes))
	var sending sync.WaitGroup
	for i, w := range writes {
		if w.member == member {
			continue
		}
		again := w.Write
		again.Ack = ack
		sending.Go(func() { _, errs[i] = n.send(ctx, &request{write: &again}, nil) })
	}
	sending.Wait()

	if err := cmp.Or(errs...); err != nil {
		return err
	}
	n.uncovered.remove(writes)
	return nil
}
