package transport

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"rescind/internal/base/retry"
	"rescind/internal/network/delivery"
	"rescind/internal/network/natsconn"
)

// A working NATS connection does not prove that messages arrive. A server may allow publishing but not subscribing, or
// allow only some subjects, and it reports each denial at most once. The node therefore probes each subject with a
// message to itself. It sends the probes over a second connection, because the main connection does not receive its own
// messages.

// probeMark is the first byte of a probe, which is a test message that a node sends to itself. The sender's node ID,
// the probe's number and the index of the subject follow. Other members receive the probes on the broadcast subject,
// and ignore them.
const probeMark = 'L'

const probeSize = 1 + 8 + 8 + 1

const (
	probeEvery      = time.Minute
	firstProbeRetry = 250 * time.Millisecond
	probeRetry      = 5 * time.Second // the longest interval after a failed probe
	probeTimeout    = 2 * time.Second
)

// These are the indexes of the probed subjects.
const (
	probeAll byte = iota
	probeOwn
	numProbes
)

// probes holds the state of the probes.
type probes struct {
	last   atomic.Uint64            // the number of the latest probe sent
	heard  [numProbes]atomic.Uint64 // the number of the latest probe received on each subject
	broken atomic.Pointer[string]   // why the latest probe failed, or nil
	wake   chan struct{}            // signals a change of the connection; has capacity 1
}

// grantsOf returns the permissions that a node needs for the NATS transport, in the syntax of a NATS server's
// configuration.
func grantsOf(cluster string, node delivery.Node) string {
	return fmt.Sprintf("publish: [%q, %q], subscribe: [%q, %q]",
		subjectAll(cluster), "rescind."+subjectToken(cluster)+".node.*", subjectAll(cluster), subjectNode(cluster, node))
}

// receiveProbe reports whether msg is a probe, and records its arrival if this node sent it.
func (n *NATS) receiveProbe(msg []byte) bool {
	if len(msg) != probeSize || msg[0] != probeMark {
		return false
	}
	kind := msg[probeSize-1]
	if delivery.Node(binary.BigEndian.Uint64(msg[1:])) == n.cfg.Node && kind < numProbes {
		n.probes.heard[kind].Store(binary.BigEndian.Uint64(msg[9:]))
	}
	return true
}

// runProbes probes the subjects periodically, and after each reconnection or denial, until ctx ends.
func (n *NATS) runProbes(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	var next time.Time
	afterFailure := retry.Backoff(firstProbeRetry, probeRetry)
	var connected int64 // the start time of the connection that was last probed
	for {
		select {
		case now := <-tick.C:
			n.logLimiter.Flush(now)
		case <-n.probes.wake:
		case <-ctx.Done():
			return
		}
		n.reopen(ctx)
		since := n.link.upSince.Load()
		newlyDenied := n.link.refused.Load() && n.probes.broken.Load() == nil
		if !n.link.up.Load() || since == connected && time.Now().Before(next) && !newlyDenied {
			continue
		}
		connected = since
		err := n.probe(ctx)
		if ctx.Err() != nil {
			return
		}
		n.recordProbe(err)
		if err != nil {
			next = time.Now().Add(afterFailure.NextBackOff())
			continue
		}
		afterFailure.Reset()
		next = time.Now().Add(retry.Jitter(probeEvery))
	}
}

// recordProbe records the result of a probe, and logs a change between success and failure.
func (n *NATS) recordProbe(err error) {
	before := n.probes.broken.Load()
	if err == nil {
		if before != nil || n.link.refused.Load() {
			// Silence up to now proves nothing about other members. The new time also causes one more probe, which finds
			// a denial that has arrived just now.
			n.link.upSince.Store(time.Now().UnixNano())
			n.link.refused.Store(false)
		}
		n.probes.broken.Store(nil)
		if before != nil {
			n.log.Info("nats: the self-test succeeds on every subject again")
			n.changed()
		}
		return
	}
	text := natsconn.Redact(err.Error())
	n.probes.broken.Store(&text)
	n.counters.fail(err)
	if before == nil {
		n.log.Warn("nats: connected, but messages are not delivered", "error", text)
		n.changed()
	}
}

func (n *NATS) changed() {
	if n.cfg.OnChange != nil && !n.closing.Load() {
		n.cfg.OnChange()
	}
}

// probe sends a probe on every subject, and returns nil once all have arrived. After a fault, it first subscribes
// again.
func (n *NATS) probe(ctx context.Context) error {
	number := n.probes.last.Add(1)
	if n.link.refused.Load() || n.probes.broken.Load() != nil {
		if err := n.resubscribe(); err != nil {
			return err
		}
	}
	subjects := n.subjects()
	if n.dialer.Get().HasNewFiles() { // A second connection would have other permissions than the main one.
		return n.probeByRefusals(number, subjects)
	}

	name := nats.Name("rescind " + n.cfg.Name + " (proves its subjects)")
	conn, hangUp, err := n.dialer.Get().ConnectOnce(ctx, name, nats.ErrorHandler(n.problem))
	if err != nil {
		n.log.Debug("nats: no second connection for the self-test", "error", describeError(n.dialer.Get().Explain(err)))
		return n.probeByRefusals(number, subjects)
	}
	defer hangUp()
	if err := n.publishProbes(conn, number, subjects); err != nil {
		return err
	}
	if err := n.awaitProbes(ctx, number, subjects); err != nil {
		return err
	}

	from, to := conn.ConnectedServerId(), n.conn.Load().ConnectedServerId()
	if from != to && from != "" && to != "" {
		n.link.spansServers.Store(true)
	}
	return nil
}

// subjects returns the subjects to which this node subscribes.
func (n *NATS) subjects() [numProbes]string {
	return [numProbes]string{probeAll: n.all, probeOwn: n.cfg.subjectOf(n.cfg.Node)}
}

// useSubjects subscribes to this node's subjects on another connection, and publishes on them.
func (n *NATS) useSubjects(conn *nats.Conn) error {
	for _, subject := range n.subjects() {
		if _, err := conn.SubscribeSync(subject); err != nil {
			return err
		}
		if err := conn.Publish(subject, probeMessage(n.cfg.Node, 0, numProbes)); err != nil { // Nobody awaits this index.
			return err
		}
	}
	return nil
}

func probeMessage(from delivery.Node, number uint64, index byte) []byte {
	msg := binary.BigEndian.AppendUint64([]byte{probeMark}, uint64(from))
	msg = binary.BigEndian.AppendUint64(msg, number)
	return append(msg, index)
}

// probeByRefusals is a weaker test of the NATS subjects than probe. It is the fallback when the server refuses the
// second connection that probe needs, for example at max_connections. It publishes on the main connection, which does
// not receive its own messages, so it cannot verify delivery. It fails only if publishing fails or the server has
// denied access to a subject.
func (n *NATS) probeByRefusals(number uint64, subjects [numProbes]string) error {
	before := n.conn.Load().LastError()
	if err := n.publishProbes(n.conn.Load(), number, subjects); err != nil {
		return err
	}
	return n.denialSince(before)
}

// publishProbes publishes one probe on each subject, and waits until the server has processed them.
func (n *NATS) publishProbes(conn *nats.Conn, number uint64, subjects [numProbes]string) error {
	for kind, subject := range subjects {
		if err := conn.Publish(subject, probeMessage(n.cfg.Node, number, byte(kind))); err != nil {
			return fmt.Errorf("publish on %s: %w", subject, err)
		}
	}
	if err := conn.FlushTimeout(probeTimeout); err != nil {
		return fmt.Errorf("publish a test message: %w", err)
	}
	return nil
}

func (n *NATS) awaitProbes(ctx context.Context, number uint64, subjects [numProbes]string) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	poll := time.NewTicker(5 * time.Millisecond)
	defer poll.Stop()
	for {
		missing := ""
		for kind, subject := range subjects {
			if n.probes.heard[kind].Load() < number {
				missing = subject
			}
		}
		if missing == "" {
			return nil
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			if err := n.conn.Load().LastError(); errors.Is(err, nats.ErrMaxSubscriptionsExceeded) {
				return fmt.Errorf("the transport needs two subscriptions; raise max_subscriptions: %w", err)
			}
			return fmt.Errorf("messages on %s do not arrive: "+
				"the server does not let this node publish or subscribe there; grant %s",
				missing, n.cfg.grants())
		}
	}
}
