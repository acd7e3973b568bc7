package transport

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"rescind/internal/base/retry"
	"rescind/internal/base/telemetry"
	"rescind/internal/network/delivery"
	"rescind/internal/network/netpolicy"
)

// presence is this process's entry in memberlist's member table: a name and an advertised address. Memberlist
// rejects a known name at another address as a conflict. If the address changes at run time, as a pod's address
// can, the process therefore rejoins under a new name, as if it had restarted.
type presence struct {
	list      *memberlist.Memberlist
	name      string
	advertise netip.AddrPort
	over      atomic.Bool // This entry was abandoned, so callbacks from its memberlist instance must be ignored.
}

// addressEvery is the interval between checks of the advertised address. Tests shorten it.
var addressEvery = 5 * time.Second

// createPresence creates a memberlist instance with a new name that advertises the given address.
func (m *Memberlist) createPresence(at netip.AddrPort) error {
	p := &presence{name: uniqueName(m.cfg.Name, m.cfg.Node), advertise: at}
	list, err := memberlist.Create(m.memberlistConfig(p))
	if err != nil {
		return err
	}
	p.list = list
	m.present.Store(p)
	return nil
}

// abandon announces that this process has left its old address, and shuts down the memberlist instance.
func (p *presence) abandon() error {
	if p.over.Swap(true) {
		return nil
	}
	return errors.Join(p.list.Leave(leaveWithin), p.list.Shutdown())
}

// shared wraps the sockets so that successive memberlist instances can use them. Its Shutdown does nothing, so the
// sockets stay open when an instance shuts down.
type shared struct{ *transport }

// Shutdown is part of memberlist.Transport.
func (shared) Shutdown() error { return nil }

// watchAddress rejoins the cluster whenever this node's address changes, until ctx ends. It contacts the members that
// it knew before the change, because the node may have no seeds. It retries until it has a peer, because a new address
// can appear before its routes do.
func (m *Memberlist) watchAddress(ctx context.Context) {
	var known []*member // the members known before the address changed, kept until the node has rejoined
	for failures := 0; ; {
		pause := addressEvery
		if m.seeksRoute() {
			pause = time.Second
		}
		if !retry.Pause(ctx, pause) {
			return
		}
		is := m.present.Load()
		to, err := m.addressNow(ctx, is.advertise)
		if err != nil || m.transport.loopbackOnly && !netpolicy.IsLoopback(to.String()) {
			continue // The host has no usable address at the moment.
		}
		if to != is.advertise || is.over.Load() {
			known = append(known, m.withdraw(is, to)...)
			err = m.createPresence(to)
			signal(m.joinNow)
		}
		if err == nil {
			err = m.rejoin(ctx, known)
		}
		if err == nil {
			known, failures = nil, 0
			continue
		}
		failures++
		m.counters.fail(err)
		if telemetry.ShouldLog(failures) {
			m.log.Warn("gossip: could not rejoin at the new address; trying again",
				"address", to, "error", err, "attempts", failures)
		}
	}
}

// stopWatchingAddress stops the goroutine watchAddress and waits for it. If that goroutine kept running during
// shutdown, it could create a memberlist instance that is never shut down.
func (m *Memberlist) stopWatchingAddress() {
	m.cancelAddressWatch()
	m.addressWatch.Wait()
}

// addressNow returns the address to advertise. It keeps the previous address as long as that address is valid: the
// configured Advertise host still resolves to it or, if Advertise is empty, a network interface still has it. A node
// that no member reaches also follows the route to its seeds, which may not have resolved when the node started.
func (m *Memberlist) addressNow(ctx context.Context, before netip.AddrPort) (netip.AddrPort, error) {
	if m.cfg.Advertise != "" {
		addrs, err := resolve(ctx, net.DefaultResolver, m.cfg.Advertise)
		if err != nil || slices.ContainsFunc(addrs, func(a netip.AddrPort) bool { return a.Addr() == before.Addr() }) {
			return before, err
		}
	} else {
		found, err := candidates()
		if err == nil && m.seeksRoute() {
			// A member may reach this node during the search.
			if routed, ok := m.addressTowardsSeeds(ctx, before.Addr()); ok && m.seeksRoute() {
				return routed, nil
			}
		}
		if err != nil || hasAddress(found, before.Addr()) {
			return before, err
		}
	}
	return m.pickAddress(ctx)
}

// seeksRoute reports whether the advertised address is only a guess, and no member is known to reach this node there.
// Having members proves nothing, because they may have joined through another address of this host.
func (m *Memberlist) seeksRoute() bool {
	return m.followsSeeds() && !slices.ContainsFunc(m.Paths(), func(p delivery.Path) bool { return p.TCPIn || p.UDPIn })
}

// pickAddress returns the address to advertise if the node has none.
func (m *Memberlist) pickAddress(ctx context.Context) (netip.AddrPort, error) {
	addr, err := advertiseAddress(ctx, m.bound, m.cfg.Advertise)
	if routed, ok := m.addressTowardsSeeds(ctx, addr.Addr()); ok {
		return routed, nil
	}
	return addr, err
}

// withdraw leaves the cluster under this node's old address, and returns the members that the node knew.
func (m *Memberlist) withdraw(was *presence, to netip.AddrPort) (known []*member) {
	log := m.log.Warn
	if m.seeksRoute() {
		log = m.log.Info // No member uses the old address.
	}
	log("gossip: the address of this node has changed", "before", was.advertise, "now", to)
	// An error is normal here. Responses go to the old address, so all members appear dead.
	if err := was.abandon(); err != nil {
		m.log.Debug("gossip: could not notify all members that the old address is no longer used", "error", err)
	}
	known = m.roster.leave()
	for _, member := range known {
		m.streams.empty(&member.lane, true)
	}
	m.changedSoon()
	return known
}

// rejoin contacts up to maxTargets of the members that this node knew before its address changed. It returns the errors
// of those attempts only if this node still has no peer.
func (m *Memberlist) rejoin(ctx context.Context, known []*member) error {
	if len(known) == 0 {
		return nil
	}
	rand.Shuffle(len(known), func(i, j int) { known[i], known[j] = known[j], known[i] })
	var errs []error
	for _, member := range known[:min(len(known), maxTargets)] {
		errs = append(errs, m.contact(ctx, member.addr))
	}
	if len(m.roster.reachable()) > 0 {
		return nil
	}
	return errors.Join(errs...)
}

// otherFamily wraps a dial error in a familyError if this host has no address in the IP family (IPv4 or IPv6) of the
// dialled address. Otherwise it returns the error unchanged.
func otherFamily(address string, err error, found []candidate) error {
	to, parsed := netip.ParseAddrPort(address)
	if parsed != nil || len(found) == 0 {
		return err
	}
	is4 := to.Addr().Unmap().Is4()
	if slices.ContainsFunc(found, func(c candidate) bool { return c.addr.Is4() == is4 }) {
		return err
	}
	has, is := "IPv4", "IPv6"
	if is4 {
		has, is = is, has
	}
	return &familyError{fmt.Sprintf("%s is an address of %s, and this host has only %s: all members need a common IP "+
		"family", address, is, has), err}
}

// familyError reports that two members have no IP family in common.
type familyError struct {
	text string
	err  error
}

func (e *familyError) Error() string { return e.text }
func (e *familyError) Unwrap() error { return e.err }
