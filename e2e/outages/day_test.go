package outages

import (
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/site"
)

// TestMemoryDay takes three replicas through a day's events. Only the replica behind the closed port may refuse a good
// request.
func TestMemoryDay(t *testing.T) {
	r := startReplicas(t, busy, 3)
	r.DNS.SetFaults(site.DNSFaults{Lag: time.Second})

	r.day()
	r.expectOutOfTouch(r.judge())
}

// TestMemoryDayAfterAnUpgrade begins with the last release, and returns to it after the day.
func TestMemoryDayAfterAnUpgrade(t *testing.T) {
	site.OnlyLong(t)
	if *previousHello == "" {
		t.Skip("the test needs -outages.previous-hello")
	}
	t.Parallel()
	for name, end := range map[string]func(*replicas, *site.Node){
		"clean stops": (*replicas).stop,
		"kills":       (*replicas).killOne,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, busy, 3)
			f.Program.Path = *previousHello
			r := f.startByAge()
			r.DNS.SetFaults(site.DNSFaults{Lag: time.Second})

			// Each mixture of the releases lasts long enough for a replica to become stale.
			endAndWait := func(n *site.Node) {
				end(r, n)
				r.wait(aftermath)
			}
			r.Note("the upgrade begins")
			r.Program.Path = *helloOverride
			r.rollOut(endAndWait)

			r.day()

			r.Note("the rollback begins")
			r.Program.Path = *previousHello
			r.rollOut(endAndWait)
			r.expectOutOfTouch(r.judge())
		})
	}
}

// day plays the events, with no more time between them than the rule of availability asks for. It begins and ends with
// three replicas.
func (r *replicas) day() {
	r.Note("a rollout stops the replicas cleanly")
	r.rollOut(r.stop)
	r.Note("a rollout kills the replicas")
	r.rollOut(r.killOne)

	r.wait(becomesMember)
	lost := r.Running()[0]
	r.lose(lost)
	r.AddNode().Start()
	r.wait(betweenLosses)

	r.Note("the fleet grows to six, and shrinks to two")
	r.run(r.AddNodes(3)...)
	r.wait(becomesMember)
	for _, n := range r.Running()[:4] {
		r.stop(n)
		r.remove(n)
	}
	r.remove(lost)
	r.run(r.AddNode())

	r.wait(becomesMember)
	oldest := r.Running()[0]
	r.closePort(oldest, rejectByICMP)
	r.outlast()
	r.repair(oldest)
	r.wait(maxRecovery)
}

// rollOut replaces the replicas one by one. It ends an old replica as soon as the successor serves.
func (r *replicas) rollOut(end func(*site.Node)) {
	for _, old := range r.Running() {
		r.run(r.AddNode())
		end(old)
		r.wait(time.Second) // The platform takes a moment to free the address.
		r.remove(old)
	}
}
