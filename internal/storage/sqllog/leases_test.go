package sqllog

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A backup's lock blocks the renewals, and the reads go on. The row then expires, and logouts stop waiting.
func TestNoLeaseWithoutARegistration(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		writer := w.start()
		parent := w.startParent()
		if !parent.AwaitLease(parent.cfg.Steady()) || parent.Promise() != nil {
			t.Fatalf("a registered replica has no lease: %v", parent.Promise())
		}

		w.change(func() { parent.blocksRenewals = true })
		time.Sleep(2*renewEvery + FreshFor)
		if !writer.IsRegistered(parent.origin) {
			t.Fatal("the row has expired before the lease")
		}
		for range 30 {
			granted := parent.leasesDuring(time.Second)
			if parent.AwaitLease(parent.cfg.Steady()) || len(granted) > 0 || !parent.recorded().isLate {
				t.Fatalf("the replica has a lease, or lets its followers wait; it has granted %d", len(granted))
			}
		}
		if err := parent.Promise(); !errors.Is(err, errUnregistered) || !errors.Is(err, errDown) {
			t.Errorf("the promise is off because of %v", err)
		}
		if warnings := strings.Count(parent.logged.String(), "has no lease"); warnings != 1 || parent.Waits() > 0 {
			t.Errorf("the replica has warned %d times, and %d checks have waited", warnings, parent.Waits())
		}

		w.change(func() { parent.blocksRenewals = false })
		time.Sleep(2 * renewEvery)
		if !parent.AwaitLease(parent.cfg.Steady()) || parent.Promise() != nil {
			t.Errorf("the lease does not return: %v", parent.Promise())
		}
	})
}

// A logout may have been committed and answered between the read's beginning and the registration.
func TestReadThatBeganBeforeTheRegistrationGivesNoLease(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		writer := w.start()
		n := w.start()
		var triedAt time.Time
		w.change(func() {
			n.blocksRenewals = true
			n.after = func(s statement) {
				if s == registerPeer {
					triedAt = time.Now()
				}
			}
		})
		time.Sleep(2 * RegistrationTTL)
		var renewsAt time.Time
		w.change(func() {
			n.blocksRenewals = false
			renewsAt = triedAt.Add(blockedFor + maxPause)
		})

		time.Sleep(time.Until(renewsAt) - time.Second)
		n.logoutWaits() // No listing is due after this one, so the statement that is held back reads the log.
		time.Sleep(time.Until(renewsAt) - readEvery - 10*time.Millisecond)
		thaw := n.freeze()
		time.Sleep(readEvery + time.Millisecond)
		w.change(func() { n.thaw = nil })
		writer.commit(records(0, 1))
		time.Sleep(20 * time.Millisecond)
		if err := n.checkRegistered(); err != nil {
			t.Fatal(err)
		}

		thaw()
		time.Sleep(time.Millisecond + time.Microsecond)
		if n.AwaitLease(n.cfg.Steady()) {
			n.wantAll(records(0, 1))
		}
		time.Sleep(readEvery)
		if !n.AwaitLease(n.cfg.Steady()) {
			t.Error("the next read gives no lease")
		}
	})
}

// A writer whose clock runs fast stops waiting a little early.
func TestLeaseAllowsForClockDrift(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.start()
		time.Sleep(time.Second + readEvery/2)
		w.change(func() { n.failure = errDown })
		_, readAt := n.Held()

		time.Sleep(readAt + FreshFor - time.Millisecond - n.cfg.Steady())
		if !n.AwaitLease(n.cfg.Steady()) {
			t.Error("the lease ends too early")
		}
		time.Sleep(time.Millisecond - FreshFor/1000)
		if n.AwaitLease(n.cfg.Steady()) {
			t.Error("the lease outlasts the wait of a writer whose clock is fast by a thousandth")
		}
	})
}

// Once the registration is deleted, no logout waits.
func TestCloseEndsTheLease(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.start()
		time.Sleep(readEvery / 2)
		w.change(func() { n.latency = 50 * time.Millisecond })
		time.Sleep(readEvery/2 + 10*time.Millisecond) // A read is under way, and ends after Close has begun.
		n.stop()
		if n.AwaitLease(n.cfg.Steady()) || n.Promise() == nil {
			t.Error("a replica that has stopped keeps its lease")
		}
	})
}

// The row expires by the time of the statement, however late the replica sees the answer.
func TestRenewalCountsFromItsBeginning(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.start()
		time.Sleep(meetFor)
		hasRenewed := make(chan struct{})
		w.change(func() {
			n.after = func(s statement) {
				if s == renewPeer && !n.blocksRenewals {
					n.skip(RegistrationTTL)
					n.blocksRenewals = true
					close(hasRenewed)
				}
			}
		})

		<-hasRenewed
		time.Sleep(FreshFor)
		if n.checkRegistered() == nil || n.AwaitLease(n.cfg.Steady()) {
			t.Error("the replica relies on a row that has expired while the answer to its renewal was late")
		}
	})
}

// A listing that is under way may precede the commit, and so miss a replica whose read has missed the logout.
func TestLogoutSharesNoEarlierListing(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		writer := w.start()
		time.Sleep(meetFor + readEvery/2)
		thaw := writer.freeze()
		var earlier []Peer
		var earlierLogout sync.WaitGroup
		earlierLogout.Go(func() { earlier, _ = writer.CurrentPeers(t.Context()) })
		synctest.Wait()

		holder := w.start()
		time.AfterFunc(time.Millisecond, thaw)
		peers, isComplete := writer.CurrentPeers(t.Context())
		earlierLogout.Wait()
		if len(earlier) > 0 {
			t.Fatal("the earlier listing has not preceded the registration")
		}
		if _, isFound := findPeer(peers, holder.origin); !isFound || !isComplete {
			t.Errorf("the later logout finds %v (complete: %t), want the replica that has just registered", peers, isComplete)
		}
	})
}

func TestFailedListingIsIncomplete(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		writer := w.start()
		w.start()
		w.change(func() { writer.failure = errDown })

		ctx, cancel := context.WithTimeout(t.Context(), FreshFor)
		defer cancel()
		if peers, isComplete := writer.CurrentPeers(ctx); isComplete {
			t.Errorf("after a failed listing, a logout waits only for %v", peers)
		}
	})
}
