package outages

import (
	"sync"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/site"
)

// The manual's rule of availability in memory has these times.
const (
	becomesMember = 3 * time.Second  // A replica is a member once it has been ready for this long.
	betweenLosses = 13 * time.Second // A further loss or crash costs nothing this long after a loss.
	lossToStop    = 6 * time.Second  // A clean stop costs nothing this long after a loss.
)

// noticesCrash is ample time for a replica to notice that a peer's process has ended.
const noticesCrash = 2 * time.Second

// untilRepair is the length of an excuse that a repair ends.
const untilRepair = time.Hour

// These rules for Filter close the gossip port in the ways in which firewalls do.
const (
	toGossipPort = "meta l4proto {tcp, udp} th dport " + site.GossipPort + " "
	rejectByICMP = toGossipPort + site.Reject
	rejectByRST  = "tcp dport " + site.GossipPort + " reject with tcp reset\n" + rejectByICMP
)

// replicas is a fleet of examples/hello in memory, whose users visit every replica that serves. The field nodes holds
// the first replicas, oldest first.
type replicas struct {
	*fleet
	users *users
}

// startReplicas returns once count replicas are members. It calls t.Parallel.
func startReplicas(t *testing.T, m mode, count int) *replicas {
	t.Parallel()
	return newFleet(t, m, count).startByAge()
}

// startByAge makes the first node the oldest, because the oldest member's side wins a tie. The ages of replicas that
// start a list together are random, so the other nodes then restart in turn.
func (f *fleet) startByAge() *replicas {
	f.Run(f.nodes...)
	for _, n := range f.nodes[1:] {
		f.ProveOneList(f.nodes...)
		n.Stop()
		f.Run(n)
	}
	f.ProveOneList(f.nodes...)

	r := &replicas{fleet: f, users: f.newUsers(f.nodes...)}
	r.wait(becomesMember)
	return r
}

// wait lets the users go on for the duration d.
func (r *replicas) wait(d time.Duration) {
	r.T.Helper()
	r.Observe(d, r.users.visitServing)
}

// outlast lets a fault of the network last. It begins with a logout at each replica, because the earliest logout of a
// fault can pass for the longest time.
func (r *replicas) outlast() {
	r.T.Helper()
	var logouts sync.WaitGroup
	defer logouts.Wait()
	for _, n := range r.Running() {
		logouts.Go(func() { r.users.logOut(n) })
	}
	r.wait(faultLength())
}

// run starts the nodes, and returns them once they serve.
func (r *replicas) run(nodes ...*site.Node) []*site.Node {
	r.T.Helper()
	r.Run(nodes...)
	r.users.visitServing()
	return nodes
}

// kill crashes the nodes in the middle of their requests. The seeds still list them.
func (r *replicas) kill(nodes ...*site.Node) {
	if 2*len(nodes) >= len(r.Running()) {
		r.users.allow202(noticesCrash) // Until the others notice the crash, a logout finds no majority.
	}
	r.Kill(nodes...)
	r.users.leave(nodes...)
}

// killOne is kill with the signature of stop.
func (r *replicas) killOne(n *site.Node) { r.kill(n) }

// stop ends a node's process cleanly. The seeds still list the node.
func (r *replicas) stop(n *site.Node) {
	r.Note("%v stops", n)
	n.Stop()
	r.users.leave(n)
}

// lose kills a node's machine. The seeds still list the node.
func (r *replicas) lose(n *site.Node) {
	r.users.leave(n) // A request to the lost machine would wait for minutes.
	n.Vanish()
}

// remove takes the address of a stopped node off the network and out of DNS.
func (r *replicas) remove(n *site.Node) {
	n.Disconnect()
	r.DNS.Unlist(n.IP)
}

// closePort applies a rule to all gossip between one node and the others. Only that node may then refuse requests.
func (r *replicas) closePort(one *site.Node, rule string) {
	r.Note("a firewall closes the gossip port between %v and the others", one)
	r.users.excuse(untilRepair, one)
	one.Filter(rule)
	for _, n := range r.Running() {
		if n != one {
			n.Filter("ip saddr != "+one.IP+" accept", rule)
		}
	}
}

// repair repairs the network, and gives the nodes that were out of touch their time to recover.
func (r *replicas) repair(outOfTouch ...*site.Node) {
	r.Repair()
	r.users.excuse(maxRecovery, outOfTouch...)
}

// judge waits for late effects, and fails the test if an answer has broken a promise.
func (r *replicas) judge() tally {
	r.T.Helper()
	if seen := r.users.soFar(); seen.refused > 0 { // Such a fleet may never recover, so do not wait for it.
		r.T.Fatalf("%d good requests were refused, want none; the first was sent %s", seen.refused, seen.firstRefusal)
	}
	r.AwaitServing(r.Running()...)
	r.users.visitServing()
	seen := r.expectService(r.users)
	r.expectLogouts(seen)
	return seen
}
