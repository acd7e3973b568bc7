package ssf

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/internal/base/retry"
)

// register is a Node that holds one record, for an hour.
type register struct {
	mu      sync.Mutex
	record  rescind.Record
	loading atomic.Bool
}

func (*register) MaxLifetime() time.Duration { return time.Hour }

func (n *register) Check(rescind.Token) rescind.Verdict {
	if n.loading.Load() {
		return rescind.Unknown
	}
	return rescind.Valid
}

func (n *register) Explain(rescind.Token) []rescind.Finding {
	n.mu.Lock()
	defer n.mu.Unlock()
	held := !n.loading.Load() && time.Now().Before(n.record.ExpiresAt.Time())
	return []rescind.Finding{{Scope: rescind.ScopeJTI, Record: n.record, Held: held}}
}

func (n *register) Revoke(_ context.Context, r rescind.Revocation, _ rescind.Ack) (rescind.Receipt, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	before, expires, err := r.Times(time.Now(), time.Hour)
	n.record = n.record.Join(rescind.Record{IssuedBefore: before, ExpiresAt: expires})
	return rescind.Receipt{}, err
}

// The status is set at one node, and applies at another node that has the events.
func TestStatusHoldsOnEveryNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := new(register)
		shop := &pusher{t: t, answer: func(int, setClaims, *http.Request) *http.Response { return accepted() }}
		receiver := pollBy("shop")
		receiver.Push = pushTo("shop").Push
		start := func() *Transmitter {
			tx := startTransmitter(t, newMemLog(), shop, func(c *TransmitterConfig) { c.Node = node }, receiver)
			t.Cleanup(tx.Close)
			return tx
		}
		told, other := start(), start()
		set := func(to status) {
			if _, err := told.change(t.Context(), told.outlets[0], func(s *stream) error {
				s.status = to
				return nil
			}); err != nil {
				t.Fatal(err)
			}
		}
		after := func(d time.Duration, delivered uint64, waiting int) {
			t.Helper()
			retry.Pause(t.Context(), d)
			if s := other.Stats()[0]; s.Delivered != delivered || s.Queued != waiting {
				t.Fatalf("%+v; want %d delivered and %d waiting", s, delivered, waiting)
			}
		}
		set(paused)
		ended(other, "ada", Origin{})
		after(2*node.MaxLifetime(), 0, 1)
		node.loading.Store(true)
		other.Close()
		other = start()
		ended(other, "ada", Origin{})
		after(time.Minute, 0, 1)
		node.loading.Store(false)
		set(enabled)
		after(2*followEvery, 1, 0)
		set(paused)
		ended(other, "bob", Origin{})
		after(time.Second, 1, 1)
		set(disabled)
		ended(other, "eve", Origin{})
		after(2*followEvery, 1, 0)
	})
}
