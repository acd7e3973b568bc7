package cluster

import (
	"bufio"
	"context"
	"io"
	"time"

	"rescind"
	"rescind/follow/stream"
	"rescind/internal/keys"
	"rescind/internal/storage/backup"
	"rescind/internal/storage/sharedlog"
)

// Restored says what became of a backup.
type Restored struct {
	Taken   time.Time // when it was made
	Records int       // that it holds
	Lapsed  int       // of them, whose tokens have all expired meanwhile; they are left out

	// FromFollower is true for a follower's backup, which anyone with the follower key can make.
	FromFollower bool
}

// Backup writes all revocations that this node holds to w: those acknowledged
// anywhere that had arrived here when it was called, and some of those that come
// meanwhile. It may take as long as w does and keeps nobody waiting. The file holds
// digests and not identifiers, is encrypted with the cluster's key and without its
// end useless. A closed node hears of nothing any more, so the error is then
// rescind.ErrClosed; one whose disk has failed still writes what it holds.
func (n *Node) Backup(ctx context.Context, w io.Writer) (records int, err error) {
	if n.closing.Load() {
		return 0, rescind.ErrClosed
	}
	if n.view.Load() == nil {
		return 0, rescind.ErrNotReady
	}
	sealer, check, err := n.backupSeal(false)
	if err != nil {
		return 0, err
	}
	out, err := backup.NewWriter(w, sealer, backup.Options{KeyCheck: check, Legacy: n.set.LegacyUntil() != 0})
	if err != nil {
		return 0, err
	}
	return out.WriteSet(ctx, n.set, rescind.MillisOf(n.cfg.Now()))
}

// Restore merges a backup of a member or a follower of this cluster, which is safe at any time:
// a merge never undoes a revocation. Restore returns once all records are as durable as Config.Ack requires. They
// replicate like any revocation. A backup holds only revocations, so the node keeps its identity.
//
// An error of package backup says that the file is of another cluster or a retired key,
// cut off or forged; what came before, and was authentic, has been merged. Other errors
// are those of Revoke.
func (n *Node) Restore(ctx context.Context, r io.Reader) (Restored, error) {
	return n.restore(ctx, r, false)
}

// RestoreRetired is Restore that also takes a backup from before a change of the cluster's
// key. Whoever has a retired key can make such a file, so the caller must know where it is from.
func (n *Node) RestoreRetired(ctx context.Context, r io.Reader) (Restored, error) {
	return n.restore(ctx, r, true)
}

func (n *Node) restore(ctx context.Context, r io.Reader, retired bool) (Restored, error) {
	if err := n.accepting(); err != nil {
		return Restored{}, err
	}
	sealer, check, err := n.backupSeal(retired)
	if err != nil {
		return Restored{}, err
	}
	in := bufio.NewReader(r)
	fromFollower := backup.IsFromFollower(in)
	if fromFollower {
		if sealer.sealers, err = n.followerSealers(); err != nil {
			return Restored{}, err
		}
	}
	lapsed, last := 0, rescind.Record{}
	checks := backup.KeyChecks{Current: check, Legacy: n.cfg.legacyKeyCheck()}
	at, count, err := backup.Read(in, sealer, checks, func(records []rescind.Record) error {
		now := rescind.MillisOf(n.cfg.Now())
		live := records[:0]
		for _, rec := range records {
			if rec.Lapsed(now) {
				lapsed++
				continue
			}
			live, last = append(live, rec), rec
		}
		if err := n.checkRestorable(live); err != nil {
			return err
		}
		return n.readmit(ctx, live)
	})
	if err == nil && last != (rescind.Record{}) {
		err = n.confirmStream(ctx, last)
	}
	return Restored{Taken: at.Time(), Records: int(count), Lapsed: lapsed, FromFollower: fromFollower}, err
}

// confirmStream waits until as many nodes as the policy's ack requires hold this node's whole stream. It appends
// record, which is already in the set, to the stream once more. Nodes hold a stream without gaps, so a node that
// acknowledges this record has all earlier records too.
func (n *Node) confirmStream(ctx context.Context, record rescind.Record) error {
	ack := n.replica.Ack(rescind.AckDefault)
	if ack == rescind.AckLocal {
		return nil
	}
	_, err := n.commitRecord(ctx, time.Now(), record, true, ack)
	return err
}

// readmit puts records into the set and this node's stream, and waits until all
// are durable.
func (n *Node) readmit(ctx context.Context, records []rescind.Record) error {
	waiters := make([]*ackWaiter, 0, len(records))
	for _, rec := range records {
		joined, err := n.readmitOne(rec)
		if err != nil {
			return err
		}
		w := newAckWaiter(time.Now(), rescind.AckLocal, nil)
		if err := n.propose(ctx, joined, w); err != nil {
			return err
		}
		waiters = append(waiters, w)
	}
	for _, w := range waiters {
		if err := n.awaitDisk(ctx, w); err != nil {
			return err
		}
	}
	return nil
}

// readmitOne joins a record into the set, within the limit. A use of a one-time
// token is compared with those of this node, as if another had sent it, and so
// is not refused for want of room: to forget a use is worse.
func (n *Node) readmitOne(rec rescind.Record) (rescind.Record, error) {
	if _, used := rec.Use(); used {
		joined, _ := n.merge(rec)
		return joined, nil
	}
	return n.accept(rec)
}

// backupSeal returns the keys of backups, which open those of retired keys only if asked to,
// and the key check.
func (n *Node) backupSeal(retired bool) (backupKeys, [16]byte, error) {
	sealers, err := n.cfg.sealers("backup")
	ring := n.cfg.ring()
	k := backupKeys{sealers: sealers, current: ring.Current, refused: ring.Retired}
	if retired {
		k.refused = 0
	}
	return k, keyCheckOf(keys.OfDigests(n.cfg.Key, n.cfg.Cluster)), err
}

// followerSealers returns the sealer of followers' backups under each key that the cluster has
// had, oldest first.
func (n *Node) followerSealers() (all []sharedlog.Sealer, err error) {
	for _, secret := range n.cfg.ring().Secrets {
		s, err := backup.FollowerSealer(stream.DeriveKeys(secret, n.cfg.Cluster).BackupKey())
		if err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	return all, nil
}

// backupKeys seals with the current key, and opens with all but the first refused ones.
type backupKeys struct {
	sealers          []sharedlog.Sealer
	current, refused int
}

// Seal implements backup.Sealer.
func (k backupKeys) Seal(plain []byte) []byte { return k.sealers[k.current].Seal(plain) }

// Open implements backup.Sealer.
func (k backupKeys) Open(sealed []byte) ([]byte, error) {
	for i, s := range k.sealers {
		if plain, err := s.Open(sealed); err == nil && i < k.refused {
			return nil, backup.ErrRetired
		} else if err == nil {
			return plain, nil
		}
	}
	return nil, backup.ErrForged
}
