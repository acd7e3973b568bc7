//go:build unix

package replicas

import (
	"net/http"
	"strings"
	"testing"
)

// TestReplicasComeAndGo takes one API from its cold start, through scaling, crashes and a rolling replacement, to a total
// restart.
func TestReplicasComeAndGo(t *testing.T) {
	forEach(t, allTransports, func(_ *testing.T, d *deployment) {
		d.timed("cold start while DNS lists all replicas", func() { d.scaleUp(3) })
		logOutAndChangePassword(d, "ada")

		d.timed("scaling from 3 to 8", func() { d.scaleUp(5) })
		logOutAfterKilling(d, 6) // The two survivors know the earlier logouts only from other replicas.

		d.dns.listOnlyReady()
		d.timed("rolling replacement of 2", func() { replaceAll(d) })

		d.kill(len(d.ready))
		older := d.answers
		d.answers = nil
		d.timed("cold start while DNS lists only ready replicas", func() { d.scaleUp(3) })
		for _, a := range older {
			for _, r := range d.ready { // The token gets 503 while a list is provisional.
				if r.check(a.token) == accepted {
					d.t.Fatalf("%s passes at %s after a total restart", a.what, r.ip)
				}
			}
			d.expect(a.what, a.token, predated)
		}
		logOutAndChangePassword(d, "alan")
	})
}

// logOutAndChangePassword ends one session of a user, and then all. It needs three ready replicas.
func logOutAndChangePassword(d *deployment, user string) {
	a, b, c := d.ready[0], d.ready[1], d.ready[2]
	bystander, phone, laptop := a.logIn("bystander"), a.logIn(user), b.logIn(user)
	d.expect("the token of another user", bystander, accepted)
	d.checkAnswers(d.ready...)

	d.timed("logout, until all replicas refuse the token", func() {
		b.logOut(phone)
		d.expect("a token that was logged out", phone, revoked)
	})
	for _, r := range d.ready {
		r.demand(answer{"the user's other session", laptop, accepted})
	}

	// The README's program has no passwords. A change of password is a logout everywhere, and a login right after it.
	c.post("/logout-everywhere"+patiently, laptop, http.StatusOK)
	renewed := c.logIn(user)
	d.expect("a token from before the change of password", laptop, revoked)
	d.expect("the token from the change of password", renewed, accepted)
	d.checkAnswers(d.ready...)
}

func logOutAfterKilling(d *deployment, n int) {
	survivor := d.ready[n]
	token := survivor.logIn("grace")
	d.kill(n)
	d.timed("first logout after the kill", func() { survivor.logOut(token) })
	d.expect("a token that was logged out after the kill", token, revoked)
	d.checkAnswers(d.ready...)
}

// replaceAll replaces one replica after another. Each old replica takes a logout just before it gets SIGTERM.
func replaceAll(d *deployment) {
	for range len(d.ready) {
		d.scaleUp(1)
		old := d.ready[0]
		token := old.logIn("edsger")
		old.logOut(token)
		d.terminate()
		d.expect("a token that was logged out just before SIGTERM", token, revoked)
		d.checkAnswers(d.ready...)
	}
}

// TestFailingDNSGivesNoVerdict starts replicas that can resolve neither their seed nor the NATS server.
func TestFailingDNSGivesNoVerdict(t *testing.T) {
	forEach(t, allTransports, func(t *testing.T, d *deployment) {
		d.dns.listOnlyReady() // Otherwise the other replicas would find the two that cannot find them.
		cutOff := []*replica{d.start(servfail), d.start(noAnswer)}
		for _, r := range cutOff {
			r.await("the replica logs why it is not ready", func() bool {
				return r.isReady() || strings.Contains(r.Output(), "not ready")
			})
		}

		// These replicas start a list, so the first two have had more than enough time to do the same.
		d.scaleUp(3)
		logOutAndChangePassword(d, "ada")
		for _, r := range cutOff {
			if r.isReady() {
				t.Fatalf("%s is ready although its DNS fails", r.ip)
			}
		}

		d.dns.repair()
		d.timed("joining once DNS is back", func() { d.admit(cutOff...) })
	})
}

// TestNATSOutage checks that a logout is confirmed only if another transport carries it, and is not lost otherwise.
func TestNATSOutage(t *testing.T) {
	forEach(t, []transports{natsAlone, both}, func(_ *testing.T, d *deployment) {
		d.scaleUp(3)
		r := d.ready[0]
		token := r.logIn("ada")
		d.stopNATS()
		if !d.gossip {
			r.post("/logout", token, http.StatusAccepted)
			r.demand(answer{"a token whose logout is unconfirmed", token, revoked})
			d.startNATS()
		}
		d.timed("confirmed logout", func() { r.logOut(token) })
		d.kill(1)
		d.expect("a token that was logged out during the outage", token, revoked)
	})
}
