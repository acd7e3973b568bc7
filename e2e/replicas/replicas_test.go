package replicas

import (
	"net/http"
	"slices"
	"testing"

	"rescind/cmd/node/e2e/internal/site"
)

// TestReplicasComeAndGo takes one API from its cold start, through scaling, crashes and a rolling replacement, to a
// total restart.
func TestReplicasComeAndGo(t *testing.T) {
	inParallel(t, eachTransport, func(t *testing.T, choice transports) {
		d := deploy(t, choice)
		d.timed("cold start while DNS lists all replicas", func() { d.scaleUp(3) })
		d.logOutAndChangePassword("ada", d.Running())

		d.timed("scaling from 3 to 8", func() { d.scaleUp(5) })
		d.logOutAfterKilling(6) // The two survivors know the earlier logouts only from other replicas.

		d.DNS.SetFaults(site.DNSFaults{OnlyServing: true})
		d.timed("rolling replacement of 2", d.replaceAll)

		d.restartAll()
		d.logOutAndChangePassword("alan", d.Running())
	})
}

// logOutAndChangePassword ends one session of a user, and then all. It needs three replicas.
func (d deployment) logOutAndChangePassword(user string, nodes []*site.Node) {
	a, b, c := nodes[0], nodes[1], nodes[2]
	a.LogInAs("bystander")
	phone := a.LogInAs(user)
	laptop := b.LogInAs(user)
	d.CheckAll(nodes...)

	d.timed("logout, until all replicas refuse the token", func() {
		b.LogOut(phone)
		d.awaitRefusal(phone, revoked, nodes...)
	})
	d.CheckAll(nodes...)

	// The program has no passwords. A change of password is a logout everywhere, and a login right after it.
	laptop.Begin()
	c.Expect("logging out everywhere", c.Send("POST /logout-everywhere", laptop.Raw), http.StatusOK)
	c.LogInAs(user)
	d.awaitRefusal(laptop, revoked, nodes...)
	d.CheckAll(nodes...)
}

// logOutAfterKilling kills the oldest replicas.
func (d deployment) logOutAfterKilling(count int) {
	nodes := d.Running()
	survivors := nodes[count:]
	token := survivors[0].LogIn()
	d.Kill(nodes[:count]...)
	d.timed("first logout after the kill", func() { survivors[0].LogOut(token) })
	d.awaitRefusal(token, revoked, survivors...)
	d.CheckAll(survivors...)
}

// replaceAll replaces one replica after another. Each old replica takes a logout just before it gets SIGTERM.
func (d deployment) replaceAll() {
	for _, old := range d.Running() {
		d.scaleUp(1)
		token := old.LogIn()
		old.LogOut(token)
		old.Terminate()
		d.awaitRefusal(token, revoked, d.Running()...)
		d.CheckAll(d.Running()...)
	}
}

// restartAll demands that no older token passes after a total restart, and that the replicas then say why.
func (d deployment) restartAll() {
	for _, n := range d.Nodes() {
		d.DNS.Unlist(n.IP)
	}
	d.Kill(d.Running()...)
	d.DNS.SetFaults(site.DNSFaults{})

	older := slices.Concat(d.Good(), d.Ended())
	for _, token := range older {
		token.Confirm()
		token.DemandReason("")
	}

	d.Steady = false // An older token gets 503 while a list is provisional.
	d.timed("total restart", func() { d.scaleUp(3) })
	for _, token := range older {
		d.awaitRefusal(token, predated, d.Running()...)
	}
	d.Steady = true
}

// TestFailingDNSGivesNoVerdict starts replicas that can resolve neither their seed nor the NATS server.
func TestFailingDNSGivesNoVerdict(t *testing.T) {
	inParallel(t, eachTransport, func(t *testing.T, choice transports) {
		d := deploy(t, choice)
		cutOff := []*site.Node{d.add(), d.add()}
		d.DNS.SetFaults(site.DNSFaults{
			Failures: map[string]site.DNSFailure{cutOff[0].IP: site.ServFail, cutOff[1].IP: site.NoAnswer},
		})
		for _, n := range cutOff {
			d.DNS.Unlist(n.IP) // Otherwise the other replicas would find the two that cannot find them.
			n.Start()
		}
		for _, n := range cutOff {
			d.Await("the replica logs why it is not ready", func() bool {
				return n.IsServing() || n.Logged("not ready") != nil
			})
		}

		// These replicas start a list, so the first two have had more than enough time to do the same.
		d.logOutAndChangePassword("ada", d.scaleUp(3))
		if slices.ContainsFunc(cutOff, (*site.Node).IsServing) {
			t.Fatal("a replica is ready although its DNS fails")
		}

		d.DNS.SetFaults(site.DNSFaults{OnlyServing: true})
		d.timed("joining once DNS is back", func() { d.AwaitServing(cutOff...) })
	})
}

// TestNATSOutage checks that a logout is confirmed only if another transport carries it, and is not lost otherwise.
func TestNATSOutage(t *testing.T) {
	inParallel(t, map[string]transports{"nats": natsAlone, "both": both}, func(t *testing.T, choice transports) {
		d := deploy(t, choice)
		n := d.scaleUp(3)[0]
		token := n.LogIn()
		token.DemandReason(revoked)
		d.NATS[0].Kill()
		if !choice.gossip {
			n.Expect("a logout without a transport", n.TryLogOut(token, ""), http.StatusAccepted)
			n.Expect("a token whose logout is unconfirmed", n.Check(token), http.StatusUnauthorized)
			d.NATS[0].Start()
		}
		d.timed("confirmed logout", func() { n.LogOut(token) })
		n.Kill()
		d.awaitRefusal(token, revoked, d.Running()...)
	})
}
