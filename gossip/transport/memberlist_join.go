package transport

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rescind/internal/base/retry"
	"rescind/internal/base/telemetry"
	"rescind/internal/network/delivery"
	"rescind/internal/network/natsconn"
)

const (
	firstRetry  = 200 * time.Millisecond
	maxRetry    = 5 * time.Second  // maximum pause between attempts while this node is alone
	rejoinEvery = 30 * time.Second // maximum pause between attempts while this node has peers
	firstSettle = time.Second      // first pause between attempts once this node has peers; grows to rejoinEvery

	// maxTargets limits the number of addresses contacted concurrently. Once that many have responded, the
	// remaining addresses are skipped, because each contact exchanges the full member list.
	maxTargets = 8
)

const (
	dnsPrefix = "dns+"    // selects the A and AAAA records of a name
	srvPrefix = "dnssrv+" // selects the SRV records, which include ports
)

func checkSeed(seed string) error {
	if name, srv := strings.CutPrefix(seed, srvPrefix); srv {
		if name == "" || strings.ContainsAny(name, ":/ ") {
			return fmt.Errorf("gossip.join %q: use dnssrv+name without a port (in Go: cluster.Config.Gossip.Join)", seed)
		}
		return nil
	}
	host, port, err := splitHostPort(strings.TrimPrefix(seed, dnsPrefix))
	if err != nil {
		return fmt.Errorf("gossip.join %q: %w (in Go: cluster.Config.Gossip.Join)", seed, err)
	}
	if host == "" || port == 0 {
		return fmt.Errorf("gossip.join %q: use host:port, dns+name:port or dnssrv+name "+
			"(in Go: cluster.Config.Gossip.Join)", seed)
	}
	return nil
}

// keepJoined contacts the seeds until ctx ends. It retries quickly while this node is alone. Once it has peers, it
// slows down to every 30 seconds. It never stops, because a cluster that started during a partition consists of groups
// that do not know of each other. Seeds that are live members are skipped, so a healthy cluster pays nothing.
//
// During the first few rounds, keepJoined exchanges the member list with a random member even if all seeds are skipped.
// When members start simultaneously, memberlist's gossip about a new member may not reach every other member. Without
// this exchange, a member that missed the gossip would not learn of the new member for up to 30 seconds.
func (m *Memberlist) keepJoined(ctx context.Context) {
	if len(m.cfg.Join) == 0 {
		m.foundNoMember.Store(true) // Without seeds, other members must join this one.
		return
	}
	alone, withPeers := retry.Backoff(firstRetry, maxRetry), retry.Backoff(firstSettle, rejoinEvery)
	for failures, settling, joinedAt := 0, true, time.Now(); ; {
		err := m.join(ctx, settling)
		if err == nil || len(m.roster.reachable()) > 0 {
			joinedAt = time.Now()
		}
		if err != nil && ctx.Err() == nil {
			m.counters.fail(err)
			if time.Since(joinedAt) < m.cfg.JoinGrace {
				m.log.Debug("gossip: could not join a seed", "error", natsconn.Redact(err.Error()))
			} else if failures++; telemetry.ShouldLog(failures) {
				m.log.Warn("gossip: could not join a seed; trying again", "setting", "RESCIND_GOSSIP_JOIN",
					"error", natsconn.Redact(err.Error()), "attempts", failures)
			}
		}
		wait := alone.NextBackOff()
		if len(m.roster.reachable()) > 0 {
			alone.Reset()
			wait = withPeers.NextBackOff()
			settling = wait < rejoinEvery/3
		}
		if !retry.PauseUnless(ctx, wait, m.joinNow) {
			return
		}
	}
}

// foundNode is a process that a survey has found. Its node is 0 if the process did not answer as a member.
type foundNode struct {
	addr netip.AddrPort
	node delivery.Node
}

// joinFound joins the nodes that surveys find, until ctx ends. It does not wait for keepJoined, whose rounds take
// seconds if a seed is dead.
func (m *Memberlist) joinFound(ctx context.Context) {
	for {
		select {
		case found := <-m.found:
			if m.roster.find(found.node) != nil {
				continue // An earlier contact has introduced the node.
			}
			if err := m.contact(ctx, found.addr); err != nil && ctx.Err() == nil {
				m.counters.fail(err)
			}
		case <-ctx.Done():
			return
		}
	}
}

// SeedHasOtherKey reports whether a seed has recently answered with another key or another name, but not both.
func (m *Memberlist) SeedHasOtherKey() bool {
	return time.Since(time.Unix(0, m.otherKeyAt.Load())) < 2*maxRetry
}

// join contacts the seeds that are not members yet, and returns all errors. It handles the seeds concurrently, because
// a failing DNS lookup takes seconds. If the parameter anyway is true and no seed needed contacting, join contacts a
// random member instead.
func (m *Memberlist) join(ctx context.Context, anyway bool) error {
	c := contacts{skip: map[string]bool{m.Addr(): true, m.Advertised(): true}, slots: make(chan struct{}, maxTargets)}
	members := m.roster.reachable()
	for _, member := range members {
		c.skip[member.peer.Address] = true
	}
	errs := make([]error, len(m.cfg.Join))
	var seeds sync.WaitGroup
	for i, seed := range m.cfg.Join {
		seeds.Go(func() { errs[i] = m.joinSeed(ctx, seed, &c) })
	}
	seeds.Wait()
	if ctx.Err() == nil {
		m.tried.Store(true)
	}
	err := errors.Join(errs...)
	if c.taken.Load() == 0 && anyway && len(members) > 0 {
		if addr, ok := netip.ParseAddrPort(members[rand.N(len(members))].peer.Address); ok == nil {
			err = errors.Join(err, m.contact(ctx, addr))
		}
	}
	m.foundNoMember.Store(err == nil && len(m.roster.reachable()) == 0)
	return err
}

// contacts is the state of one round of joining.
type contacts struct {
	slots  chan struct{} // a semaphore of capacity maxTargets
	taken  atomic.Int64  // the number of addresses contacted
	joined atomic.Int64  // the number of addresses that responded

	mu   sync.Mutex // mu guards skip.
	skip map[string]bool
}

// first reports whether this is the first time that addr comes up in this round of joining, and remembers addr. It
// returns false for this node's own addresses and those of live members, which need no contact.
func (c *contacts) first(addr netip.AddrPort) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := c.skip[addr.String()]
	c.skip[addr.String()] = true
	return !known
}

// joinSeed resolves a seed and contacts its addresses. It skips the remaining addresses once maxTargets have
// responded in this round.
func (m *Memberlist) joinSeed(ctx context.Context, seed string, c *contacts) error {
	addrs, err := lookUp(ctx, net.DefaultResolver, seed)
	if len(addrs) == 0 {
		return fmt.Errorf("seed %s: %w", seed, err)
	}
	rand.Shuffle(len(addrs), func(i, j int) { addrs[i], addrs[j] = addrs[j], addrs[i] })
	errs := make([]error, len(addrs))
	var dials sync.WaitGroup
	for i, addr := range addrs {
		if !c.first(addr) {
			continue
		}
		dials.Go(func() {
			select {
			case c.slots <- struct{}{}:
				defer func() { <-c.slots }()
			case <-ctx.Done():
				return
			}
			if c.joined.Load() >= maxTargets {
				return
			}
			c.taken.Add(1)
			if errs[i] = m.contact(ctx, addr); errs[i] == nil {
				c.joined.Add(1)
			}
		})
	}
	dials.Wait()
	return errors.Join(errs...)
}

// SeedsTried reports whether every seed has been resolved and dialled at least once since the transport started,
// successfully or not.
func (m *Memberlist) SeedsTried() bool { return len(m.cfg.Join) == 0 || m.tried.Load() }

// Contact joins the member at an IP address and port that the caller has learned elsewhere, as if it were a seed.
func (m *Memberlist) Contact(ctx context.Context, address string) error {
	addr, err := netip.ParseAddrPort(address)
	if err != nil || address == m.Advertised() { // A member that had this node's address has stopped, or is elsewhere.
		return err
	}
	return m.contact(ctx, addr)
}

// contact exchanges member lists with the process at addr. It first tests connectivity in both directions (a path
// check). If that process cannot reach this node, contact does not join, because both sides would then wait in vain for
// responses.
func (m *Memberlist) contact(ctx context.Context, addr netip.AddrPort) error {
	path, err := m.checkPath(ctx, addr.String())
	// UDP worked but TCP did not. The process may have started during the check, so check again.
	if err == nil && !path.TCPOut && path.UDPOut {
		path, err = m.checkPath(ctx, addr.String())
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err() // Memberlist's Join would ignore the cancellation.
	case err != nil: // The process has another key or version. Let memberlist's Join below report the details.
	case !path.TCPOut && path.UDPOut:
		text := fmt.Sprintf("TCP to %s is blocked, although UDP works; joining needs TCP on that port: %s",
			addr, path.Why)
		m.unreached.Store(&text)
		return errors.New(text)
	case path.Family:
		m.unreached.Store(&path.Why)
		return errors.New(path.Why)
	case !path.TCPOut:
		return fmt.Errorf("%s can't be reached: %s", addr, path.Why)
	case !path.TCPIn && !path.UDPIn:
		text := fmt.Sprintf("%s can't reach this node at %s, which is the address that it advertises: %s; "+
			"set gossip.advertise to the address at which the others reach it "+
			"(in Go: cluster.Config.Gossip.Advertise)", addr, m.Advertised(), path.Why)
		m.unreached.Store(&text)
		return errors.New(text)
	default:
		m.unreached.Store(nil)
	}
	if _, err := m.present.Load().list.Join([]string{addr.String()}); err != nil {
		// Memberlist does not wrap the underlying error, so match its text.
		if strings.Contains(err.Error(), undecrypted) {
			m.counters.countUnknownKey()
			m.otherKeyAt.Store(time.Now().UnixNano())
		}
		if strings.HasSuffix(err.Error(), "EOF") || strings.Contains(err.Error(), "EOF\n") {
			return fmt.Errorf("%s closed the connection: it may have a different cluster.name "+
				"(in Go: cluster.Config.Cluster), "+
				"or too many connections: %w", addr, err)
		}
		return err
	}
	return nil
}
