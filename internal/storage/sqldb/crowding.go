package sqldb

import (
	"context"
	"database/sql"
	"fmt"
	"time"
)

// A pool is crowded if other users hold all its connections but the replica's. That has two causes.
//
// A busy pool passes its connections from query to query, so the application makes progress. The replica then keeps its
// connection, and opens no other: the server may have just enough places for the pools, and would refuse their logins.
//
// In a stuck pool, no connection changes hands, as when a migration tool holds them. The replica must then return the
// pool's last connection, and cannot expect to get it back. So it keeps an extra connection instead, which does not
// count towards the pool's limit. If the server refuses that one, the replica keeps none, and takes turns with the
// application. A wait for the full pool then fails with errNoExtra, so that the replica does not take it for an outage.

const (
	// stuckAfter is how long a full pool must stand still before it counts as stuck.
	stuckAfter = time.Second

	// examineEvery limits how often the pool's connections are examined, because that holds the pool's mutex.
	examineEvery = 100 * time.Millisecond

	// retryExtraAfter is the least time between two attempts to open an extra connection for a stuck pool. Each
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
	if p.isLimitedByPgxpool(stats) {
		return p.native.usage()
	}
	return usage{limit: stats.MaxOpenConnections, open: stats.OpenConnections, inUse: stats.InUse}
}

func (p *connections) isLimitedByPgxpool(stats sql.DBStats) bool {
	hasOwnLimit := stats.MaxOpenConnections > 0
	return p.native != nil && (!hasOwnLimit || p.native.size <= stats.MaxOpenConnections)
}

// isCrowded reports whether other users than the replicas hold all connections of the pool, or all but one.
func (k *keeper) isCrowded(pool usage) bool {
	return pool.limit > 1 && pool.inUse-int(k.borrowed.Load()) >= pool.limit-1
}

// isStuck reports whether the pool is stuck. It becomes stuck when it has been full for stuckAfter, and no connection
// has moved in that time. It stays stuck until a second connection moves, because the application's queries move the
// one that the replica has returned.
func (p *connections) isStuck(k *keeper) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if time.Since(k.examinedAt) < examineEvery {
		return k.wasStuck
	}
	k.examinedAt = time.Now()

	pool := p.usage()
	if !pool.isFull() {
		k.fullSince = time.Time{}
	} else if k.fullSince.IsZero() {
		k.fullSince = k.examinedAt
	}

	switch {
	case !k.isCrowded(pool):
		k.wasStuck = false
	case k.wasStuck:
		k.wasStuck = pool.inUse-p.countMoving() >= pool.limit-1
	default:
		hasStayedFull := pool.isFull() && time.Since(k.fullSince) >= stuckAfter
		k.wasStuck = hasStayedFull && p.countMoving() == 0
	}
	return k.wasStuck
}

// mustHoldOn reports whether a replica that gave up its connection could not simply take another one from the pool.
func (p *connections) mustHoldOn(k *keeper) bool { return p.isStuck(k) || p.usage().isFull() }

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
	if k.extras.Load() > 0 || k.isOpening || time.Since(k.triedAt) < k.pause {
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

// forgetRefusal is called when the replica has a connection again. A refusal says nothing about a later wait.
func (k *keeper) forgetRefusal() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.refusal != nil {
		k.refusal, k.pause = nil, 0
	}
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

// followPool begins to open an extra connection if the pool is stuck, and to replace that connection if the pool is
// busy. It reports whether the pool is stuck.
func (c *call) followPool(k *keeper) (isStuck bool) {
	if !c.isStuck(k) {
		if k.extras.Load() > 0 && c.usage().isFull() {
			c.rejoin(k)
		}
		return false
	}

	deliver := func(extra loan, refusal error) {
		if extra.conn != nil {
			c.offer(extra)
		}
		if isFirstRefusal := k.endOpening(refusal); isFirstRefusal {
			c.log.Warn(string(errNoExtra), "error", refusal)
		}
	}
	// The pool opens its own connections first, so that the extra one does not take their place at the server.
	if pool := c.usage(); pool.open >= pool.limit && k.beginOpening() {
		c.logIn(deliver)
	}
	return true
}

// rejoin waits in a goroutine for a connection of the busy pool, which then replaces the extra one. Statements use the
// extra connection until then, because the pool's queue may be longer than their patience.
func (c *call) rejoin(k *keeper) {
	if !k.isRejoining.CompareAndSwap(false, true) {
		return
	}
	isStarted := c.shared.logins.start(c.wanted, false, func(ctx context.Context) {
		defer k.isRejoining.Store(false)
		if borrowed, err := c.borrowNew(ctx, loginGrace); err == nil {
			if surplus, isFound := c.swap(borrowed); isFound {
				surplus.end()
			}
		}
	})
	if !isStarted {
		k.isRejoining.Store(false)
	}
}

// offer keeps an extra connection that no statement waits for, or else closes it.
func (p *connections) offer(extra loan) {
	k := p.keeper.Load()
	if k == nil || !p.mustHoldOn(k) || !p.put(extra) {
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
