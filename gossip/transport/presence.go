package transport

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"rescind/internal/netpolicy"
	"rescind/internal/telemetry"
)

// presence is this process in memberlist's member table: a name, and the address at
// which others reach it. Memberlist refuses a name at another address as a conflict, so
// where the address changes while the process runs, as a pod's may, the process takes
// part anew under another name, as if it had been restarted.
type presence struct {
	list      *memberlist.Memberlist
	name      string
	advertise netip.AddrPort
	over      atomic.Bool // given up: what its list says of others is no longer true
}

// addressEvery is the time between looks at the address that others are told.
// Tests shorten it.
var addressEvery = 5 * time.Second

// appear takes part under a new name, at an address.
func (m *Memberlist) appear(at netip.AddrPort) error {
	p := &presence{name: uniqueName(m.cfg.Name, m.cfg.Node), advertise: at}
	list, err := memberlist.Create(m.memberlistConfig(p))
	if err != nil {
		return err
	}
	p.list = list
	m.present.Store(p)
	return nil
}

// giveUp says that nobody is at the old address any more, and ends its list.
func (p *presence) giveUp() error {
	if p.over.Swap(true) {
		return nil
	}
	return errors.Join(p.list.Leave(leaveWithin), p.list.Shutdown())
}

// shared is the transport of one presence after the other: it outlives their lists.
type shared struct{ *transport }

// Shutdown is part of memberlist.Transport.
func (shared) Shutdown() error { return nil }

// watchAddress moves this member where its address changes, until ctx ends. Whoever was a
// member is then asked for the list, since there need not be a seed; and again until there is
// company, since a new address may be there before the way to others.
func (m *Memberlist) watchAddress(ctx context.Context) {
	tick := time.NewTicker(addressEvery)
	defer tick.Stop()
	var known []*member // not found again yet
	for failures := 0; ; {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		is := m.present.Load()
		to, err := m.addressNow(ctx, is.advertise)
		if err != nil || m.transport.loopbackOnly && !netpolicy.IsLoopback(to.String()) {
			continue // where this host has no address for a while, there is nothing to tell
		}
		if to != is.advertise || is.over.Load() {
			known = append(known, m.withdraw(is, to)...)
			err = m.appear(to)
		}
		if err == nil {
			err = m.findAgain(ctx, known)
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

// stay ends the looking for another address: a list that it began would be ended by nobody.
func (m *Memberlist) stay() {
	m.settle()
	m.moving.Wait()
}

// addressNow returns the address at which this member is reached: the one before for as
// long as it is still one of those that the settings lead to.
func (m *Memberlist) addressNow(ctx context.Context, before netip.AddrPort) (netip.AddrPort, error) {
	if m.cfg.Advertise != "" {
		addrs, err := resolve(ctx, m.cfg.Advertise)
		if err != nil || slices.ContainsFunc(addrs, func(a netip.AddrPort) bool { return a.Addr() == before.Addr() }) {
			return before, err
		}
	} else {
		found, err := candidates()
		if err != nil || slices.ContainsFunc(found, func(c candidate) bool { return c.addr == before.Addr() }) {
			return before, err
		}
	}
	return advertiseAddress(ctx, m.bound, m.cfg.Advertise)
}

// withdraw gives up what this process was at another address, and returns who was a member then.
func (m *Memberlist) withdraw(was *presence, to netip.AddrPort) (known []*member) {
	m.log.Warn("gossip: the address of this node has changed", "before", was.advertise, "now", to)
	if err := was.giveUp(); err != nil { // usual: answers go to the old address, so all seem to be dead
		m.log.Debug("gossip: could not notify all members that the old address is no longer used", "error", err)
	}
	known = m.roster.leave()
	for _, member := range known {
		m.streams.empty(&member.lane, true)
	}
	m.changedSoon()
	return known
}

// findAgain asks some of those that were members for the list. An error says that there is nobody.
func (m *Memberlist) findAgain(ctx context.Context, known []*member) error {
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

// otherFamily explains an address that this host can't reach because it has none of
// that family, or returns err.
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

// familyError says that two members have no family of addresses in common.
type familyError struct {
	text string
	err  error
}

func (e *familyError) Error() string { return e.text }
func (e *familyError) Unwrap() error { return e.err }
