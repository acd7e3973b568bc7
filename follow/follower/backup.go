package follower

import (
	"context"
	"fmt"
	"io"

	"rescind"
	"rescind/internal/protocol/keys"
	"rescind/internal/storage/backup"
)

// Backup writes all revocations that this node holds to w, including the pending ones.
// cluster.Node.Restore merges the file into a member. The file is encrypted with a key that is
// derived from Config.Key.
//
// Backup needs no parent, since a follower may hold the last copy of the list. It returns
// rescind.ErrNotReady until the node has loaded a parent's list once, and rescind.ErrClosed
// after Close.
func (n *Node) Backup(ctx context.Context, w io.Writer) (records int, err error) {
	if n.alive.Err() != nil {
		return 0, rescind.ErrClosed
	}
	select {
	case <-n.readyCh:
	default:
		return 0, fmt.Errorf("%w: this follower has not loaded a parent's revocations yet", rescind.ErrNotReady)
	}
	own := n.keys.Get()
	options := backup.Options{
		KeyCheck: keys.Check(own.Digests), Created: n.replica.Creation().At, Legacy: n.set.LegacyUntil() != 0,
	}
	out, err := backup.NewFollowerWriter(w, own.BackupKey(), options)
	if err != nil {
		return 0, err
	}
	return out.WriteSet(ctx, n.set, rescind.MillisOf(n.wallClock()))
}
