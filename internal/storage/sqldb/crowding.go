package sqldb

import (
	"fmt"
	"time"
)

// A replica must not keep the pool's last connection, because a migration tool may hold all the others for good. Nor
// can it lend its connection to a query that waits, because nothing shows whether that query will ever return it. So
// while the pool is crowded, the replica keeps an extra connection instead, which does not count towards the pool's
// limit. If the server refuses that one, the replica keeps none, and takes turns with the application.
// A wait for the full pool then fails with errNoExtra, so that the replica does not take it for an outage.

const (
	// extraFor is how long an extra connection is kept after the pool was last crowded.
	extraFor = 10 * time.Second

	// retryExtraAfter is the least time between two attempts to open an extra connection for a crowded pool. Each
	// refusal in a row doubles that time, up to maxRetryExtraAfter.
	retryExtraAfter    = time.Second
	maxRetryExtraAfter = 8 * time.Second
)

// usage counts the connections of a pool. A limit of 0 means none. Connections that are being opened are in use.
type usage struct{ limit, open, inUse int }

func (u usage) hasFree(count int) bool { return u.limit == 0 || u.limit-u.inUse >= count }

func (u usage) isFull() bool { return !u.hasFree(1) }

// usage returns the counts of the pool that has the lower limit, which may be a pgxpool.
func (p *connections) usage() usage {
	stats := p.db.Stats()
	hasOwnLimit := stats.MaxOpenConnections > 0
	if p.native != nil && (!hasOwnLimit || p.native.size <= stats.MaxOpenConnections) {
		return p.native.usage()
	}
	return usage{limit: stats.MaxOpenConnections, open: stats.OpenConnections, inUse: stats.InUse}
}

// noteCrowding reports whether the pool is crowded: it has opened all its connections, and other users than the
// replicas hold all of them, or all but one. An extra connection then takes no place at the server that the pool needs.
func (p *connections) noteCrowding(k *keeper) (isCrowded bool) {
	pool := p.usage()
	ofOthers := pool.inUse - int(k.borrowed.Load())
	isCrowded = pool.limit > 1 && pool.open >= pool.limit && ofOthers >= pool.limit-1
	if isCrowded {
		k.mu.Lock()
		defer k.mu.Unlock()
		// A refusal says nothing about a later crowding, or after a silence has brought an extra connection.
		if isOutdated := !k.wantsExtraLocked() || k.extras.Load() > 0; isOutdated && k.refusal != nil {
			k.refusal, k.pause = nil, 0
		}
		k.crowdedAt = time.Now()
	}
	return isCrowded
}

func (k *keeper) wantsExtra() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.wantsExtraLocked()
}

func (k *keeper) wantsExtraLocked() bool { return time.Since(k.crowdedAt) < extraFor }

// hasExtra reports whether an extra connection is open, or is about to be. A proxy that is full may let its login hang.
func (k *keeper) hasExtra() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	isExpected := k.isOpening && time.Since(k.triedAt) < retryExtraAfter
	return isExpected || k.extras.Load() > 0
}

// beginOpening reports whether the caller is to open an extra connection. It must then call endOpening.
func (k *keeper) beginOpening() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	isMissing := k.wantsExtraLocked() && k.extras.Load() == 0
	if !isMissing || k.isOpening || time.Since(k.triedAt) < k.pause {
		return false
	}
	k.isOpening = true
	k.triedAt = time.Now()
	return true
}

// endOpening takes the attempt's result of refusalOf. It reports whether that is this keeper's first refusal.
func (k *keeper) endOpening(refusal error) (isFirstRefusal bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.isOpening = false
	k.refusal = refusal
	if refusal == nil {
		k.pause = retryExtraAfter
		return false
	}

	k.pause = min(max(2*k.pause, retryExtraAfter), maxRetryExtraAfter)
	isFirstRefusal = !k.wasRefused
	k.wasRefused = true
	return isFirstRefusal
}

// whyNoExtra returns errNoExtra with its cause if the server has refused the extra connection, and otherwise nil.
func (p *connections) whyNoExtra() error {
	k := p.keeper.Load()
	if k == nil {
		return nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.refusal == nil {
		return nil
	}
	return fmt.Errorf("%w (%v)", errNoExtra, k.refusal)
}

// avoidCrowding begins to open an extra connection, if one is due. It reports whether the pool is crowded.
func (c *call) avoidCrowding(k *keeper) (isCrowded bool) {
	isCrowded = c.noteCrowding(k)
	deliver := func(extra loan, refusal error) {
		if extra.conn != nil {
			c.offer(extra)
		}
		if isFirstRefusal := k.endOpening(refusal); isFirstRefusal {
			c.log.Warn(string(errNoExtra), "error", refusal)
		}
	}
	if k.beginOpening() {
		c.logIn(deliver)
	}
	return isCrowded
}

// offer keeps an extra connection that no statement waits for, or else closes it.
func (p *connections) offer(extra loan) {
	k := p.keeper.Load()
	if k == nil || !k.wantsExtra() || !p.put(extra) {
		extra.end()
	}
}

// mayUse reports whether a statement may turn to the pool, or must wait for the extra connection.
//
// With an extra connection, the replica neither queues at the pool nor makes the application queue. database/sql logs
// in without a deadline for whoever waits in its queue, so a frozen server would keep that place after a failover.
//
// The exception is a read that has waited behind a write, which a lock may hold up for longer than a lease lasts. That
// read may take the pool's last place.
func (c *call) mayUse(k *keeper, pool usage, hasWaited bool) bool {
	if k.extras.Load() == 0 {
		return !pool.isFull() || !k.hasExtra()
	}
	isBehindWrite := hasWaited && !c.isWrite && k.extraWrites.Load() > 0
	return pool.hasFree(2) || (isBehindWrite && !pool.isFull())
}
