package sqllog

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"rescind"
	"rescind/internal/base/retry"
	"rescind/internal/base/telemetry"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/storage/durable"
)

// maintenance is the state of the background work on the tables. One goroutine owns it.
type maintenance struct {
	*Log
	list List

	trimmed   *trim          // This deletion is done.
	tidyAt    time.Duration  // The expired rows are deleted next at this time.
	expiredAt rescind.Millis // The list may lack the records that had expired by this time.
}

// maintain repairs, compacts and tidies the tables until ctx ends. An idle replica sends a few statements a minute
// for that.
func (l *Log) maintain(ctx context.Context, list List) {
	m := maintenance{
		Log:       l,
		list:      list,
		tidyAt:    l.cfg.Steady() + 5*time.Second,
		expiredAt: min(l.Clock().ExpiryTime, rescind.MillisOf(l.cfg.Now())),
	}

	pauses := retry.Backoff(time.Second, time.Minute)
	var pause time.Duration
	failures := 0
	for retry.PauseUnless(ctx, pause, l.wake) {
		err := m.work(ctx)
		hasFailed := err != nil && ctx.Err() == nil
		if !hasFailed || !l.Intact() { // The repair of a loss is too urgent for long pauses.
			pause = retry.Jitter(time.Second)
			pauses.Reset()
			continue
		}

		pause = pauses.NextBackOff()
		failures++
		if telemetry.ShouldLog(failures) {
			l.cfg.Logger.Warn("could not compact the tables in the database; trying again",
				"error", err, "so_far", failures)
		}
	}

	m.handOver(ctx)
	m.finish(ctx)
}

// handOverWithin limits how long a stopping replica tries to store what the log lacks.
const handOverWithin = 2 * time.Second

// handOver stores the records that the list holds and the log lacks, although ctx has ended. This replica may be their
// last holder.
func (m *maintenance) handOver(ctx context.Context) {
	ctx, release := m.whileOpen(context.WithoutCancel(ctx))
	defer release()
	ctx, cancel := context.WithTimeout(ctx, handOverWithin)
	defer cancel()

	m.unlogged.stopExpecting()
	for {
		err := m.adopt(ctx, m.cfg.Steady()) // Its read also notices a loss that has only just happened.
		if err == nil && m.recovery.isInProgress() {
			err = m.continueRecovery(ctx, m.list)
		}
		if m.Intact() && m.unlogged.prune(m.list) == 0 {
			return
		}

		if !retry.Pause(ctx, readEvery) {
			m.cfg.Logger.Warn("stopping with logouts that the database may lack; they are lost unless another replica "+
				"that holds them keeps running until the database works", "error", cmp.Or(err, context.Cause(ctx)))
			return
		}
	}
}

// finish stores the expiry clock and the key for the next start. It takes up to a second, although ctx has ended.
func (m *maintenance) finish(ctx context.Context) {
	clock, isTrusted := m.list.Clock()
	if !isTrusted {
		return
	}
	if m.ReadTrouble() != nil || m.knownMismatch() != nil {
		return
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_, _ = m.write(ctx, saveClock, m.sealClock(clock), m.cfg.KeyCheck[:]) // An older clock only keeps records longer.
	m.keepKey(ctx)
}

// work does what is due. A recovery comes first, and nothing else is done until it has ended.
func (m *maintenance) work(ctx context.Context) error {
	clock, isTrusted := m.list.Clock()
	m.expiredAt = max(m.expiredAt, clock.ExpiryTime)

	if m.recovery.isInProgress() {
		m.scheduleSettings(2 * time.Second) // A restore may still be filling that table.
		if err := m.continueRecovery(ctx, m.list); err != nil {
			return err
		}
		if m.recovery.isInProgress() {
			return nil
		}
	}
	if !isTrusted || m.ReadTrouble() != nil {
		return nil
	}

	latest := m.progress.Load()
	now := m.cfg.Steady()
	if now >= m.tidyAt {
		m.tidyAt = now + retry.Jitter(time.Minute)
		if err := m.tidy(ctx, clock); err != nil {
			return err
		}
	}
	m.keepSettings(ctx)
	return m.compactIfDue(ctx, latest, clock, now)
}

// tidy stores the expiry clock, deletes the expired rows, and makes sure that the key is stored.
func (m *maintenance) tidy(ctx context.Context, clock durable.Clock) error {
	if _, err := m.write(ctx, saveClock, m.sealClock(clock), m.cfg.KeyCheck[:]); err != nil {
		return err
	}
	if err := m.deleteExpired(ctx, clock.ExpiryTime); err != nil {
		return err
	}
	m.keepKey(ctx)
	return nil
}

// compactIfDue appends a copy of the list if the log needs one. Otherwise it deletes the rows that the latest copy
// replaces, once that is due.
func (m *maintenance) compactIfDue(ctx context.Context, p *progress, clock durable.Clock, now time.Duration) error {
	listBytes := int64(m.list.Len()) * recordfmt.Size
	isLarge := p.bytes > max(2*listBytes, minCompacted)
	isTrimPending := p.trim != nil && p.trim != m.trimmed

	switch {
	case p.isFaulty, isLarge && !isTrimPending:
		if err := m.checkExpiryClock(ctx); err != nil {
			return err
		}
		return m.copyList(ctx, m.list, clock.ExpiryTime, p.trim)
	case isTrimPending && now >= p.trim.due:
		if err := m.deleteReplaced(ctx, p.trim); err != nil {
			return err
		}
		m.trimmed = p.trim
	}
	return nil
}

// checkExpiryClock fails if the list may lack records that have not expired by the database's clock. A copy of such a
// list would drop those records for all replicas.
func (m *maintenance) checkExpiryClock(ctx context.Context) error {
	if err := m.readCluster(ctx); err != nil {
		return err
	}
	now := m.cluster.Load().now
	if m.expiredAt > now.Add(rescind.MaxClockSkew) {
		lead := m.expiredAt.Time().Sub(now.Time())
		return fmt.Errorf("this replica's clock is, or was, %v ahead of the database's", lead)
	}
	return nil
}

// deleteExpired deletes the expired registrations, and the claims that have expired at now.
func (l *Log) deleteExpired(ctx context.Context, now rescind.Millis) error {
	if l.Registry.isTidier() {
		if _, err := l.write(ctx, deletePeers, int64(0)); err != nil {
			return err
		}
	}
	for {
		deleted, err := l.write(ctx, deleteClaims, now.Time().Unix())
		if err != nil || deleted != step {
			return err
		}
	}
}
