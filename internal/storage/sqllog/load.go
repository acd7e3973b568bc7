package sqllog

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"rescind"
	"rescind/internal/retry"
	"rescind/internal/telemetry"
)

// visitorRetries is how often a visitor tries again after the database has failed.
const visitorRetries = 2

// Load registers this replica, and yields every record in the log that has not expired. It judges expiry by the earlier
// of now and the stored clock. Load waits while the database is unavailable, and ReadTrouble then says why. It fails on
// an error that needs an operator.
func (l *Log) Load(ctx context.Context, now rescind.Millis, yield func(rescind.Record)) error {
	ctx, cancel := l.whileOpen(ctx)
	defer cancel()
	err := l.reading.do(ctx, func() error {
		l.reader = reader{mustPrepare: true, merge: func(records []rescind.Record, _ bool) {
			cutoff := min(now, l.Clock().Confirmed)
			for _, r := range records {
				if !r.Lapsed(cutoff) {
					yield(r)
				}
			}
		}}
		l.recovery.clearHistory()
		return nil
	})
	for pauses, failures := retry.Backoff(readEvery/4, maxPause), 0; err == nil; {
		if err = l.start(ctx, failures > 0); err == nil {
			l.warnOfUnsafeSetting(ctx)
			l.introduce(ctx)
			l.logStart(ctx)
			l.freshness.enable()
			return nil
		}
		givesUp := NeedsOperator(err) || (l.cfg.IsVisitor && failures == visitorRetries)
		if !givesUp && retry.Pause(ctx, pauses.NextBackOff()) {
			if failures++; failures > 2 && telemetry.ShouldLog(failures-2) { // Replicas that start together conflict.
				l.cfg.Logger.Warn("waiting for the database", "error", err, "attempts", failures)
			}
			l.failure.Store(&failure{l.cfg.Steady() - reportOutageAfter, err})
			err = nil
		}
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// logStart logs the database and the list's name, so that an operator notices replicas on different lists.
func (l *Log) logStart(ctx context.Context) {
	server, err := l.db.Server(ctx)
	if err != nil {
		return
	}
	key := "given"
	if l.cfg.StoredKey != nil {
		key = "stored"
	}
	var addresses []string
	for _, peer := range l.Peers() {
		if peer.Address != "" && len(addresses) < 3 {
			addresses = append(addresses, peer.Address)
		}
	}
	l.cfg.Logger.Info("the list is in the database", "database", server.Name, "cluster", l.cfg.Cluster, "key", key,
		"peers", len(l.Peers()), "some_peers", addresses)
}

// start reads the log, appends a row and reads that row back. If the log may have lost rows, start then gives the
// running replicas time to write them back. It also waits after an outage, because the outage may have been a restore
// or a failover.
func (l *Log) start(ctx context.Context, isAfterOutage bool) error {
	slow := time.AfterFunc(5*reportOutageAfter, func() {
		if err := l.ReadTrouble(); err != nil {
			l.cfg.Logger.Warn("waiting for the database", "error", err)
		}
	})
	defer slow.Stop()
	r, err := l.pollAndSnapshot(ctx)
	for hellos := 0; err == nil && !r.hasHello; hellos++ {
		if hellos == 3 { // One hello can be lost in a failover.
			return errNotReadBack
		}
		hello := entry{kind: kindHello}
		if r.fault() != 0 {
			hello.kind = kindRepairRequest
		}
		if err = l.appendOnce(ctx, hello); err == nil {
			r, err = l.pollAndSnapshot(ctx)
		}
	}
	began := l.cfg.Steady()
	for err == nil && r.mustAwaitWriteBack(isAfterOutage, began, l.cfg.Steady()-l.cfg.EmptyWait) {
		retry.Pause(ctx, min(readEvery, l.cfg.EmptyWait))
		r, err = l.pollAndSnapshot(ctx)
	}
	switch unregistered := cmp.Or(l.ownRow.failure.Load(), l.registry.failure.Load()); {
	case err != nil:
		return err
	case unregistered != nil:
		return unregistered.cause
	case r.damaged != 0:
		return fmt.Errorf("%w: DELETE FROM rescind_log WHERE cluster = '%s' AND seq = %d", errDamaged, l.cfg.Cluster,
			r.damaged)
	case r.missing != 0:
		l.cfg.Logger.Warn("rows were deleted from rescind_log, and no running replica holds their logouts", "seq", r.missing)
	case !r.isUsed: // Mark the log as used, so that the next replica to start need not wait.
		return l.appendOnce(ctx, entry{kind: kindRecords})
	}
	return nil
}

// mustAwaitWriteBack reports whether a starting replica must keep waiting for running replicas to write lost rows back.
// began is when the wait began, and since is Config.EmptyWait before now. After an outage, or with a faulty or unused
// log, the wait lasts at least EmptyWait. Each row of another replica's repair extends the wait.
func (r snapshot) mustAwaitWriteBack(isAfterOutage bool, began, since time.Duration) bool {
	isFaulty := r.fault() != 0
	return (isAfterOutage || isFaulty || !r.isUsed) && began > since ||
		isFaulty && r.copyAt.isAfter(since) || r.writeBackAt.isAfter(since)
}
