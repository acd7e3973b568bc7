package cluster

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"time"

	"rescind/gossip"

	"rescind"
	"rescind/follow/stream"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/storage/backup"
	"rescind/internal/storage/durable"
)

// Restored summarises the result of restoring a backup.
type Restored struct {
	Taken   time.Time // when the backup was made
	Records int       // the number of records in the backup
	Lapsed  int       // the number of records that were skipped because they had expired

	// FromFollower is true if a follower made the backup. Anyone who has the follower key can create such a backup.
	FromFollower bool
}

// Backup writes all revocations on this node to w. The backup includes every revocation that had arrived before the
// call, and may include some that arrive during it. A slow w does not block other operations.
//
// The file contains keyed hashes (digests) instead of token, session and user IDs, and is encrypted with the cluster
// key. Restore reports a truncated file as an error.
//
// The backup of a list in memory includes the list's start time, so a cluster that restores it refuses older tokens.
// Backup returns rescind.ErrNotReady while that time is not settled.
//
// Backup returns rescind.ErrClosed if the node is closed, because a closed node receives no revocations and may be out
// of date. A node whose disk has failed can still write a backup from memory.
func (n *Node) Backup(ctx context.Context, w io.Writer) (records int, err error) {
	if n.life.isClosing() {
		return 0, rescind.ErrClosed
	}
	v := n.state.latest()
	if v == nil {
		return 0, rescind.ErrNotReady
	}
	first, err := n.beginBackup(v)
	if err != nil {
		return 0, err
	}
	created := n.replica.Creation().At
	if created == 0 {
		return 0, fmt.Errorf("%w: this node holds no list yet", rescind.ErrNotReady)
	}
	sealer, check, err := n.cfg.backupSeal(false)
	if err != nil {
		return 0, err
	}
	options := backup.Options{KeyCheck: check, Created: created, Legacy: n.set.LegacyUntil() != 0}
	out, err := backup.NewWriter(w, sealer, options)
	if err != nil {
		return 0, err
	}
	if len(first) > 0 {
		if err := out.Add(first); err != nil {
			return 0, err
		}
	}
	return out.WriteSet(ctx, n.set, rescind.MillisOf(n.cfg.Now()))
}

// beginBackup returns the records that precede the set in a backup, or an error if the set cannot be backed up. Only a
// list in memory has such records, which carry its start time.
func (n *Node) beginBackup(v *view) ([]rescind.Record, error) {
	switch {
	case n.store.Volatile == nil:
	case !v.Synced:
		return nil, rescind.ErrNotReady
	case v.Count.Provisional || v.Count.AwaitsOlderList:
		return nil, fmt.Errorf("%w: the list is provisional, or an older list may still appear", rescind.ErrNotReady)
	case v.listStart > gossip.Always:
		return n.replica.StartRecords(v.listStart, n.cfg.Issuers, n.cfg.Now()), nil
	}
	return nil, nil
}

// Restore merges a backup into this node. The backup may come from a member or a follower of this cluster. Restoring is
// safe at any time, because a merge never undoes a revocation. The records replicate like new revocations, and Restore
// waits for other nodes as one Revoke does. The node keeps its own ID, because a backup holds only revocations.
//
// A new list keeps refusing the tokens from before its start time, because the backup lacks the logouts since it was
// taken. Only a backup that was taken after that start time lets those tokens pass.
//
// An error from package backup means that the file belongs to another cluster, uses a retired key, is truncated or is
// forged. Records that were read and authenticated before the error stay merged. Any other error is one that Revoke can
// return.
func (n *Node) Restore(ctx context.Context, r io.Reader) (Restored, error) {
	return n.restore(ctx, r, false)
}

// RestoreRetired is like Restore, but also accepts a backup that was made before a rotation of the cluster key.
// Anyone who has a retired key can forge such a file, so the caller must trust its source.
func (n *Node) RestoreRetired(ctx context.Context, r io.Reader) (Restored, error) {
	return n.restore(ctx, r, true)
}

func (n *Node) restore(ctx context.Context, r io.Reader, retired bool) (Restored, error) {
	if err := n.state.checkAccepting(); err != nil {
		return Restored{}, err
	}
	sealer, check, err := n.cfg.backupSeal(retired)
	if err != nil {
		return Restored{}, err
	}
	in := bufio.NewReader(r)
	fromFollower := backup.IsFromFollower(in)
	if fromFollower {
		if sealer.sealers, err = n.cfg.followerSealers(); err != nil {
			return Restored{}, err
		}
	}
	count, expired, last := 0, 0, rescind.Record{}
	creation := recordfmt.Creation{At: recordfmt.Always, Start: recordfmt.Always} // The file may lack that record.
	checks := backup.KeyChecks{Current: check, Legacy: n.cfg.legacyKeyCheck()}
	at, _, err := backup.Read(in, sealer, checks, func(records []rescind.Record) error {
		now := rescind.MillisOf(n.cfg.Now())
		live := records[:0]
		for _, rec := range records {
			switch {
			case n.replica.IsCreation(rec):
				creation = recordfmt.CreationOf(rec)
			case rec.IsPastRetention(now):
				expired++
			default:
				live, last = append(live, rec), rec
			}
		}
		count += len(live)
		return n.writer.readmit(ctx, live)
	})
	if record, isDue := n.restoredCreation(creation, at); err == nil && isDue {
		last, _ = n.records.merge(record)
	}
	if err == nil { // Every command publishes a view, which puts a restored start time into effect.
		err = n.loop.do(ctx, func(*gossip.Core) error { return nil })
	}
	if err == nil && last != (rescind.Record{}) {
		// Wait as a logout with the default ack level does. Acknowledgements are cumulative, so a peer that acknowledges
		// this repeat of the last record also has all earlier records.
		err = n.writer.persist(ctx, time.Now(), last, logoutWrite)
	}
	return Restored{Taken: at.Time(), Records: count + expired, Lapsed: expired, FromFollower: fromFollower}, err
}

// restoredCreation returns the list's creation record after the restore of a whole backup, which was taken at the given
// time. isDue is false if the record stays as it is.
//
// The list then continues the one in the backup. But it gets that list's start time only if the backup was taken after
// its own start. Otherwise the logouts between those two times are missing.
func (n *Node) restoredCreation(restored recordfmt.Creation, taken rescind.Millis) (_ rescind.Record, isDue bool) {
	own := n.replica.Creation()
	next := recordfmt.Creation{At: min(own.At, restored.At), Start: own.Start}
	if taken >= own.Start {
		next.Start = min(own.Start, restored.Start)
	}
	return n.replica.CreationRecord(next), next != own
}

// readmit adds records from a backup to the in-memory set and replicates them like new revocations. It waits until this
// node has stored them.
func (w *writer) readmit(ctx context.Context, records []rescind.Record) error {
	required := w.requirementsOf(localWrite, rescind.AckDefault)
	waiters := make([]*ackWaiter, 0, len(records))
	for _, rec := range records {
		joined, err := w.records.addRestored(rec)
		if err != nil {
			return err
		}
		waiter := w.newWaiter(time.Now(), required)
		if err := w.propose(ctx, joined, waiter); err != nil {
			return err
		}
		waiters = append(waiters, waiter)
	}
	for _, waiter := range waiters {
		if err := w.await(ctx, waiter); err != nil {
			return err
		}
	}
	return nil
}

// addRestored merges a record from a backup into the set, subject to the set's size limit. The record of a consumed
// one-time token is exempt from the limit, because dropping it would allow a second use. If this node has accepted a
// different use of the same token, the node reports a double use.
func (s *recordSet) addRestored(rec rescind.Record) (rescind.Record, error) {
	if isUse(rec) {
		joined, _ := s.merge(rec)
		return joined, nil
	}
	return s.add(rec)
}

// backupSeal returns the encryption keys for backups, and the key fingerprint that identifies this cluster. If the
// parameter retired is true, the keys also decrypt backups that were made before a rotation of the cluster key.
func (c Config) backupSeal(retired bool) (backupKeys, [16]byte, error) {
	sealers, err := c.sealers("backup")
	ring := c.ring()
	k := backupKeys{sealers: sealers, current: ring.Current, refused: ring.Retired}
	if retired {
		k.refused = 0
	}
	return k, c.keyCheck(), err
}

// followerSealers returns the ciphers for backups made by followers, one for each key that the cluster has had,
// oldest first.
func (c Config) followerSealers() (all []durable.Sealer, err error) {
	for _, secret := range c.ring().Secrets {
		s, err := backup.FollowerSealer(stream.DeriveKeys(secret, c.Cluster).BackupKey())
		if err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	return all, nil
}

// backupKeys encrypts and decrypts backups. It holds one cipher (sealer) for each key that the cluster has had, oldest
// first, and encrypts with sealers[current]. The ciphers in sealers[:refused] belong to keys that a rotation has
// retired. Open returns backup.ErrRetired for data that was encrypted with one of them.
type backupKeys struct {
	sealers          []durable.Sealer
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
