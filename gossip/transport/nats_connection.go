package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"rescind/internal/network/natsconn"
	"rescind/internal/protocol/survey"
)

// link caches the state of the connection to the NATS server, so that readers never wait for the NATS client's lock.
type link struct {
	mu         sync.Mutex // mu serializes calls of link.refresh, so that a stale reading cannot overwrite a newer one.
	reconnects uint64     // the NATS client's count at the latest refresh; guarded by mu
	up         atomic.Bool
	maxPayload atomic.Int64           // the server's message size limit in bytes
	server     atomic.Pointer[string] // the host:port of the latest connection
	upSince    atomic.Int64           // when the connection last came up or recovered, in Unix nanoseconds
	refused    atomic.Bool            // The server has denied access to a subject, and no probe has passed since.

	identity     atomic.Pointer[survey.NATSServer] // the server of the latest connection, or nil
	spansServers atomic.Bool                       // A probe has arrived that was published at another server.

	login         atomic.Pointer[string] // why authentication with the server fails, or nil
	loginsRefused atomic.Uint64
}

func (l *link) takes(size int) bool { return l.up.Load() && int64(size) <= l.maxPayload.Load() }

// refresh updates the cached state. It marks a new connection as up only after a round trip, because only then has
// the server registered this node's subscriptions.
func (l *link) refresh(conn *nats.Conn) {
	if conn.IsConnected() {
		_ = conn.FlushTimeout(probeTimeout) // If the connection is lost again, the client reports that separately.
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	up := conn.IsConnected()
	if up {
		l.maxPayload.Store(conn.MaxPayload())
		server := conn.ConnectedAddr() // The URL might contain a token, so use the address.
		l.server.Store(&server)
		if identity, ok := identify(conn); ok {
			l.identity.Store(&identity)
		}
	}

	// The client may reconnect before it reports the loss. Only its count shows such a gap.
	reconnects := conn.Stats().Reconnects
	isNew := !l.up.Load() || reconnects != l.reconnects
	if up && isNew {
		l.upSince.Store(time.Now().UnixNano())
	}
	l.reconnects = reconnects
	l.up.Store(up)
}

// quietPeriod is how long a connection must be up before silence proves that there are no other members. It spans
// several heartbeats.
const quietPeriod = 2 * time.Second

// quiet reports whether this node would have received a message from any other member by now. That is so if the
// connection has been up for quietPeriod and the server has not denied access to any subject.
func (l *link) quiet() bool {
	return l.up.Load() && !l.refused.Load() && time.Since(time.Unix(0, l.upSince.Load())) > quietPeriod
}

const maxRedial = 2 * time.Second

func redialDelay(pass int) time.Duration { return natsconn.RedialDelay(pass, maxRedial) }

func (n *NATS) options() []nats.Option {
	// The NATS client reports some failed handshakes twice: to the ErrorHandler, and then as a failed connection
	// attempt. This variable remembers the first report, so that the second is skipped. It needs no lock, because the
	// client calls all handlers from one goroutine.
	var reported error
	options := []nats.Option{
		nats.Name("rescind " + n.cfg.Name),
		nats.NoEcho(),
		nats.CustomReconnectDelay(redialDelay),
		// Do not buffer while disconnected. The replication protocol fetches missed records more efficiently than a
		// burst of old messages would deliver them.
		nats.ReconnectBufSize(-1),
		nats.FlusherTimeout(2 * time.Second), nats.ReconnectOnFlusherError(),
		nats.ReconnectHandler(func(conn *nats.Conn) {
			n.linkChanged(conn, nil)
			n.counters.reconnects.Add(1)
		}),
		nats.DisconnectErrHandler(n.linkChanged),
		nats.ReconnectErrHandler(func(conn *nats.Conn, err error) {
			if !errors.Is(err, reported) {
				n.problem(conn, nil, err)
			}
			reported = nil
		}),
		nats.ErrorHandler(func(conn *nats.Conn, sub *nats.Subscription, err error) {
			reported = err
			n.problem(conn, sub, err)
		}),
		nats.ClosedHandler(func(*nats.Conn) { n.ended.Done() }),
	}
	return options
}

// connect creates the connection and the subscriptions. If the server is unreachable, the NATS client establishes the
// connection later. The client also restores the subscriptions after every reconnection.
func (n *NATS) connect(ctx context.Context) error {
	subscribed := make(chan struct{})
	onConnect := func(conn *nats.Conn) {
		<-subscribed // The link must not count as up before it can receive.
		n.linkChanged(conn, nil)
	}

	n.ended.Add(1)
	conn, err := n.dialer.Get().Connect(ctx, onConnect, n.options()...)
	if err != nil {
		n.ended.Done()
		return err
	}
	n.conn.Store(conn)
	err = n.subscribeAll()
	close(subscribed)
	if err != nil {
		conn.Close()
		n.ended.Wait()
		return err
	}
	n.link.refresh(conn) // The connect handler does this too, but asynchronously.
	return nil
}

// subscribeAll subscribes to this node's subjects. It first ends any earlier subscriptions.
func (n *NATS) subscribeAll() error {
	n.overrun()
	n.subsMu.Lock()
	earlier := n.subs
	n.subs, n.lostEarlier = nil, n.lost
	n.subsMu.Unlock()
	for _, sub := range earlier {
		_ = sub.Unsubscribe() // It fails only if the subscription has ended with its connection.
	}
	for _, subject := range n.subjects() {
		if err := n.subscribe(subject); err != nil {
			return fmt.Errorf("subscribe to %s: %w", subject, err)
		}
	}
	return nil
}

func (n *NATS) subscribe(subject string) error {
	sub, err := n.conn.Load().Subscribe(subject, func(msg *nats.Msg) { n.receive(msg.Data) })
	if err != nil {
		return err
	}
	n.ended.Add(1)
	ended := sync.OnceFunc(n.ended.Done)
	sub.SetClosedHandler(func(string) { ended() })
	if !sub.IsValid() { // The connection was closed before the handler was set.
		ended()
	}
	n.subsMu.Lock()
	n.subs = append(n.subs, sub)
	n.subsMu.Unlock()
	return sub.SetPendingLimits(cmp.Or(n.cfg.MaxPending, maxPending), maxPendingBytes)
}

func (n *NATS) receive(msg []byte) {
	if n.receiveProbe(msg) {
		return
	}
	if !sendable(msg) {
		n.counters.fail(errTooLarge)
		return
	}
	n.gate.deliver(n.Name(), msg)
}

// linkChanged is called by the NATS client when the connection is established or lost.
func (n *NATS) linkChanged(conn *nats.Conn, err error) {
	n.link.refresh(conn)
	if n.closing.Load() {
		return
	}
	signal(n.probes.wake)
	if !n.link.up.Load() {
		n.link.refused.Store(false) // The next server may allow the subject.
	}
	if n.link.up.Load() {
		n.link.login.Store(nil)
	}
	if err != nil {
		err = n.explain(err)
		n.counters.fail(err)
	}
	up, server := n.link.up.Load(), conn.ConnectedAddr()
	n.logLimiter.Do(time.Now(), "connection", func(muted int) {
		if up {
			n.log.Info("nats: connected", "server", server, "muted", muted)
		} else {
			n.log.Warn("nats: disconnected; trying again", "error", describeError(err), "muted", muted)
		}
	})
	if n.cfg.OnChange != nil {
		n.cfg.OnChange()
	}
}

func describeError(err error) string {
	if err == nil {
		return "none given"
	}
	return natsconn.Redact(err.Error())
}

// problem is called by the NATS client for asynchronous errors, such as a failed dial, a denied permission or a slow
// handler.
func (n *NATS) problem(_ *nats.Conn, _ *nats.Subscription, err error) {
	if n.closing.Load() {
		return
	}
	if errors.Is(err, nats.ErrSlowConsumer) {
		n.overrun()
	}
	if errors.Is(err, nats.ErrPermissionViolation) {
		n.link.refused.Store(true)
		signal(n.probes.wake)
	}
	err = n.explain(err)
	n.counters.fail(err)
	upSince := n.link.upSince.Load()
	n.logLimiter.Do(time.Now(), kindOf(err), func(muted int) {
		if n.link.upSince.Load() != upSince { // The limiter has held the error back until after a reconnection.
			return
		}
		n.log.Warn("nats: connection error", "error", natsconn.Redact(err.Error()), "muted", muted)
	})
}

// kindOf classifies an error, so that each class has its own rate limit in the log.
func kindOf(err error) string {
	if _, refused := errors.AsType[*natsconn.RefusedError](err); refused {
		return "login"
	}
	for kind, one := range map[string]error{"permission": nats.ErrPermissionViolation, "slow": nats.ErrSlowConsumer} {
		if errors.Is(err, one) {
			return kind
		}
	}
	return "trouble"
}

// explain rewords err for operators, and records it if it is an authentication failure.
func (n *NATS) explain(err error) error {
	err = n.dialer.Get().Explain(err)
	if refused, ok := errors.AsType[*natsconn.RefusedError](err); ok {
		text := natsconn.Redact(refused.Error())
		n.link.loginsRefused.Add(1)
		n.link.login.Store(&text)
	}
	return err
}

// isWorking reports whether there is a connection on which messages arrive.
func (n *NATS) isWorking() bool { return n.link.up.Load() && n.probes.broken.Load() == nil }

// overrun returns the number of incoming messages that the NATS client dropped because the handler was slow. It caches
// the number, because a closed subscription does not report it.
func (n *NATS) overrun() uint64 {
	n.subsMu.Lock()
	defer n.subsMu.Unlock()
	sum := n.lostEarlier
	for _, sub := range n.subs {
		if dropped, err := sub.Dropped(); err == nil {
			sum += uint64(dropped)
		}
	}
	n.lost = max(n.lost, sum)
	return n.lost
}
