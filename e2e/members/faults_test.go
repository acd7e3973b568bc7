package members

import (
	"fmt"
	"syscall"
	"time"
)

// fault is one temporary failure. It returns after it has undone the failure, except that it does not restore the
// network.
type fault struct {
	name string
	do   func(*run)
}

var all = []fault{
	{"kill -9 of one member", func(r *run) { r.restart(2*time.Second, r.oneOf(upTo(members, sparedMember)...)) }},
	{"one-way partition: one member hears nobody", func(r *run) {
		i := r.member()
		r.deafen(i, r.others(i)...)
		r.wait(5 * time.Second)
	}},
	{"disk full", (*run).diskFull},
	{"a third of all packets lost", func(r *run) {
		for i := range nodes + 1 {
			r.Must(r.Network.Thin(i, 0.3))
		}
		r.wait(6 * time.Second)
	}},
	{"SIGSTOP of a member for 10 s", func(r *run) { r.pause(r.member()) }},
	{"NATS killed, and back after 3 s", func(r *run) {
		r.nats.Kill()
		r.wait(3 * time.Second)
		r.startNATS()
	}},
	{"two members, a relay and NATS parted from the rest", func(r *run) {
		few := append(r.rand.Perm(members)[:2], r.oneOf(relay, sparedRelay), natsHost)
		r.part(few, upTo(nodes, few...))
		r.wait(6 * time.Second)
	}},
	{"slow links", func(r *run) {
		for i := range nodes + 1 {
			how, err := r.Network.Slow(i)
			r.Must(err)
			r.variant = how
		}
		r.wait(6 * time.Second)
	}},
	{"NATS black-holed: no packet, no reset", func(r *run) {
		for i := range members {
			r.deafen(i, natsHost)
		}
		r.deafen(natsHost, upTo(members)...)
		r.wait(6 * time.Second)
	}},
	{"kill -9 of all but the spared nodes", func(r *run) { r.restart(0, upTo(nodes, sparedMember, sparedRelay)...) }},
	{"kill -9 of a follower", func(r *run) { r.restart(2*time.Second, r.oneOf(relay, leaf)) }},
	{"SIGSTOP of a follower for 10 s", func(r *run) { r.pause(r.follower()) }},
	{"one-way partition: one follower hears nobody", func(r *run) {
		i := r.follower()
		r.deafen(i, r.others(i)...)
		r.wait(5 * time.Second)
	}},
	{"all followers parted from the members", func(r *run) {
		r.part(upTo(members), []int{sparedRelay, relay, leaf})
		r.wait(6 * time.Second)
	}},
	{"one-way partition: NATS hears nobody and one member is not heard", func(r *run) {
		i := r.member()
		for _, k := range r.others(i) {
			r.deafen(k, i)
		}
		r.deafen(natsHost, upTo(members)...)
		r.wait(5 * time.Second)
	}},
}

// blackout leaves only what is on disks. It ends the spared nodes too, so it is not among the faults that repeat.
var blackout = fault{"kill -9 of all nodes and NATS at once", func(r *run) {
	r.nats.End(syscall.SIGKILL)
	r.restart(0, upTo(nodes)...)
	r.startNATS()
}}

// restart kills nodes at once, and starts them after a while.
func (r *run) restart(after time.Duration, hosts ...int) {
	for _, i := range hosts {
		r.nodes[i].Process().End(syscall.SIGKILL)
	}
	r.wait(after)
	for _, i := range hosts {
		r.start(i)
	}
}

func (r *run) pause(i int) {
	r.nodes[i].Freeze()
	r.wait(10 * time.Second)
	r.nodes[i].Thaw()
}

func (r *run) diskFull() {
	if r.kind.sharedLog {
		r.natsDiskFull()
		return
	}
	i := small
	free := r.fillDisk()
	r.Must(r.client.fillLog(i))
	select {
	case <-r.nodes[i].Process().Done():
	case <-time.After(30 * time.Second):
		r.T.Error("a node that can't write has not ended")
	}
	r.nodes[i].Kill()
	// A supervisor starts it again while the disk is full. What the node left
	// without writing is taken too.
	r.fillDisk()
	r.start(i)
	select {
	case <-r.nodes[i].Process().Done():
	case <-time.After(30 * time.Second):
		r.T.Error("a node that can't write has started")
		r.nodes[i].Kill()
	}
	free()
	r.start(i)
}

// natsDiskFull ends with a restart of the server, because JetStream stops writing after a failed write.
func (r *run) natsDiskFull() {
	free := r.fillDisk()
	r.Must(r.client.fillLog(small))
	r.nats.Kill()
	free()
	r.startNATS()
}

// oneOf chooses a node, and notes it for the log.
func (r *run) oneOf(hosts ...int) int {
	i := hosts[r.rand.IntN(len(hosts))]
	r.variant = fmt.Sprintf("(n%d)", i)
	return i
}

func (r *run) member() int { return r.oneOf(upTo(members)...) }

func (r *run) follower() int { return r.oneOf(sparedRelay, relay, leaf) }

func (r *run) others(i int) []int { return upTo(nodes+1, i) }

// part cuts every link between two groups, both ways.
func (r *run) part(a, b []int) {
	for _, i := range a {
		r.deafen(i, b...)
	}
	for _, i := range b {
		r.deafen(i, a...)
	}
}

// deafen drops what comes to a host from others: half of a partition.
func (r *run) deafen(host int, from ...int) { r.Must(r.Network.Deafen(host, from...)) }

// wait lets a fault last.
func (r *run) wait(d time.Duration) { <-time.After(d) }
