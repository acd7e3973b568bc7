package transport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"rescind/internal/retry"
)

// A census checks that no member is running other than the heard nodes, which are those whose heartbeats reach the
// caller. A transport's Census method returns nil if the transport works and finds no other member. Otherwise it
// returns the reason. A failure or a timeout is an error too, because it can hide a running member.

// reconnectedWithin is how long after this node the other members may need to return from an outage of the NATS server.
// It covers the longest pause of redialDelay, and a heartbeat.
const reconnectedWithin = maxRedial + time.Second

// Census returns nil if every other member's messages would reach this node through NATS: the connection has been up
// for three seconds, and the server answers now. Census waits for the rest of those three seconds.
func (n *NATS) Census(ctx context.Context, _ []Node) error {
	wasUp, upSince := n.link.up.Load(), n.link.upSince.Load()
	if wasUp && !retry.Pause(ctx, reconnectedWithin-time.Since(time.Unix(0, upSince))) {
		return context.Cause(ctx)
	}
	if broken := n.probes.broken.Load(); broken != nil {
		return errors.New(*broken)
	}
	if !wasUp || !n.link.quiet() || n.link.upSince.Load() != upSince {
		return errors.New("there is no working connection to a NATS server")
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if err := n.conn.FlushWithContext(ctx); err != nil {
		return fmt.Errorf("the NATS server does not answer: %w", err)
	}
	return nil
}

// Census resolves the seeds, and tests their addresses and those of the live members. It returns nil if each address
// refuses connections, or belongs to this node or to one of the heard nodes. A name that does not exist has no
// addresses. If an address belongs to another node, the transport joins that node in the background.
func (m *Memberlist) Census(ctx context.Context, heard []Node) error {
	addrs, lookupErr := m.lookUpSeeds(ctx)
	known := map[string]bool{m.Addr(): true, m.Advertised(): true}
	for _, member := range m.roster.reachable() {
		if slices.Contains(heard, member.peer.Node) {
			known[member.peer.Address] = true
		} else {
			addrs = append(addrs, member.addr)
		}
	}
	var tests errgroup.Group
	tests.SetLimit(maxCensusTests)
	for _, addr := range addrs {
		if !known[addr.String()] {
			known[addr.String()] = true
			tests.Go(func() error { return m.accountFor(ctx, addr, heard) })
		}
	}
	return errors.Join(lookupErr, tests.Wait())
}

// maxCensusTests limits how many addresses a census tests at the same time.
const maxCensusTests = 32

// lookUpSeeds returns the addresses of all seeds that it can resolve, and the errors of the others.
func (m *Memberlist) lookUpSeeds(ctx context.Context) ([]netip.AddrPort, error) {
	found := make([][]netip.AddrPort, len(m.cfg.Join))
	var lookups errgroup.Group
	for i, seed := range m.cfg.Join {
		lookups.Go(func() (err error) {
			if found[i], err = lookUp(ctx, strictResolver(), seed); isOnlyNotFound(err) {
				return nil
			}
			return err
		})
	}
	err := lookups.Wait()
	return slices.Concat(found...), err
}

// strictResolver returns a resolver whose lookups fail if any of their queries fails. The default resolver moves on to
// the next search domain after a timeout, and may then report that the name does not exist.
func strictResolver() *net.Resolver {
	return &net.Resolver{PreferGo: net.DefaultResolver.PreferGo, Dial: net.DefaultResolver.Dial, StrictErrors: true}
}

// isOnlyNotFound reports whether err, or each of the errors that it joins, says that a name does not exist.
func isOnlyNotFound(err error) bool {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return !slices.ContainsFunc(joined.Unwrap(), func(err error) bool { return !isOnlyNotFound(err) })
	}
	dnsErr, ok := errors.AsType[*net.DNSError](err)
	return ok && dnsErr.IsNotFound
}

// accountFor returns nil if no process listens at addr, or if that process is this node or one of the heard nodes.
func (m *Memberlist) accountFor(ctx context.Context, addr netip.AddrPort, heard []Node) error {
	path, err := m.checkPath(ctx, addr.String())
	switch {
	case err != nil:
		signal(m.joinNow) // Joining reports whether the process has another key.
		return fmt.Errorf("%s does not answer as a member of this cluster: %w", addr, err)
	case path.closed && !path.UDPOut:
		return nil
	case !path.TCPOut:
		return fmt.Errorf("%s can't be reached: %s", addr, path.Why)
	case path.Node == m.cfg.Node || slices.Contains(heard, path.Node):
		return nil
	}
	signal(m.joinNow)
	return fmt.Errorf("a node is running at %s, but its heartbeats have not arrived", addr)
}

// isConnectionRefused reports whether a dial failed because nothing listens at the address.
func isConnectionRefused(err error) bool {
	const onWindows = syscall.Errno(10061) // WSAECONNREFUSED
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, onWindows)
}

// signal wakes the receiver of ch, which has a capacity of 1. It never blocks.
func signal(ch chan<- struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}
