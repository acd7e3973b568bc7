package cluster

import (
	"errors"
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/base/defaults"
	"rescind/internal/replica"
	"rescind/internal/testing/sqlmodel"
)

var replicasInMemory = flag.Int("memory.replicas", 8, "the number of replicas in TestAKilledReplicaCostsNoService")

func withNamedDisks(c *Config) { c.Members = threeNames }

// eachMajority runs test with three members that go by a majority, and have the default policy.
func eachMajority(t *testing.T, test func(*testing.T, *rig)) {
	for store, change := range map[string]func(*Config){"memory": inMemory, "named disks": withNamedDisks} {
		runInVirtualTime(t, store, func(t *testing.T) {
			r := newRigWith(t, 3, true, false, change)
			time.Sleep(repairedWithin)
			test(t, r)
		})
	}
}

func TestAMemberThatIsCutOffRefusesChecks(t *testing.T) {
	eachMajority(t, func(t *testing.T, r *rig) {
		lone, others := r.nodes[0], r.nodes[1:]
		cutOff(lone, true)
		r.revoke(1, "missed", rescind.AckDefault)
		wantThroughout(t, pastTheLimit, rescind.Valid, others...)
		wantRefusing(t, lone, "does not reach enough")
		_, err := lone.Revoke(t.Context(), logoutOf("alone"), rescind.AckDefault)
		if !errors.Is(err, rescind.ErrUnconfirmed) {
			t.Errorf("a logout without a majority: %v, want ErrUnconfirmed", err)
		}
		wantThroughout(t, time.Minute, rescind.Valid, others...)
		wantVerdict(t, lone, tokenOf("missed"), rescind.Stale)

		cutOff(lone, false)
		for began := time.Now(); time.Since(began) < repairedWithin; time.Sleep(10 * time.Millisecond) {
			r.wantRefusedAtOnce(tokenOf("missed"))
		}
		wantThroughout(t, time.Second, rescind.Valid, r.nodes...)
	})
}

func TestNoLevelShortensTheWaitForEveryMember(t *testing.T) {
	eachMajority(t, func(t *testing.T, r *rig) {
		const pause = 60 * time.Millisecond
		withVirtualNet(func() { r.nodes[2].network.memberlist.(*virtualGossip).latency = pause })
		for _, ack := range []rescind.Ack{rescind.AckDefault, 1, rescind.AckMajority} {
			r.revoke(0, "at "+ack.String(), ack)
			r.wantRefusedAtOnce(tokenOf("at " + ack.String()))
		}

		cutOff(r.nodes[2], true)
		wantWait(t, "a logout beside an unreachable member", gossip.UrgentFor, func() { r.revoke(0, "late", 1) })
	})
}

func TestInMemoryANumberAlsoNeedsAMajority(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newRigWith(t, 5, true, false, func(c *Config) {
			inMemory(c)
			c.Ack, c.ForgetAfter = 1, time.Minute // All five stay members.
		})
		time.Sleep(repairedWithin)
		cutOff(r.nodes[4], true)
		wantThroughout(t, 2*pastTheLimit, rescind.Valid, r.nodes[:4]...)

		cutOff(r.nodes[3], true)
		cutOff(r.nodes[2], true)
		if _, err := r.nodes[0].Revoke(t.Context(), logoutOf("a"), 1); !errors.Is(err, rescind.ErrUnconfirmed) {
			t.Errorf("a logout that two of five hold: %v, want ErrUnconfirmed", err)
		}
	})
}

// The fleet is large enough for slow heartbeats. The replica vanishes, as when its machine loses power.
func TestAKilledReplicaCostsNoService(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newReplicas(t, *replicasInMemory, true, false)
		wantThroughout(t, pastTheLimit, rescind.Valid, r.nodes...)
		cutOff(r.nodes[0], true)
		wantThroughout(t, r.nodes[1].state.currentPolicy().ForgetAfter+pastTheLimit, rescind.Valid, r.nodes[1:]...)
		r.revoke(1, "after the kill", rescind.AckDefault)
	})
}

// The rollout turns ServeStale off, which changes how a replica confirms logouts and paces its heartbeats.
func TestARolloutInMemoryRefusesNoCheck(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newRigWith(t, 3, true, false, func(c *Config) { inMemory(c); c.ServeStale = true })
		r.awaitOneList()
		for i := range r.nodes {
			r.stop(i)
			r.cfgs[i].ServeStale = false
			<-r.start(i).Ready()
			r.revoke(i, fmt.Sprint("at ", i), rescind.AckDefault)
			wantThroughout(t, pastTheLimit, rescind.Valid, r.nodes...)
		}
	})
}

func TestNewReplicasWorkAfterAllWereKilled(t *testing.T) {
	t.Parallel()
	eachMode(t, func(t *testing.T, gossip, nats bool) {
		r := newReplicas(t, 3, gossip, nats)
		for i := range r.nodes {
			r.kill(i)
		}
		for i := range r.nodes {
			r.start(i)
		}
		for i, n := range r.nodes {
			<-n.Ready()
			wantVerdict(t, n, tokenOf("good"), rescind.Valid)
			r.revoke(i, fmt.Sprint("at ", i), rescind.AckDefault)
		}
		wantThroughout(t, time.Minute, rescind.Valid, r.nodes...)
	})
}

func TestSilentReplicasCostNoServiceBesideAHealthyDatabase(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 3)
		for i := range 2 {
			cutOff(r.nodes[i], true)
			r.links[i].SetFaults(sqlmodel.Faults{IsSilent: true})
		}
		successor := r.add(func(*Config) {})
		r.revoke(3, "a", rescind.AckDefault)
		wantThroughout(t, time.Minute, rescind.Valid, r.nodes[2], successor)
	})
}

func TestANodeThatCannotReadJetStreamRefusesChecks(t *testing.T) {
	inVirtualTimeWithNATS(t, func(t *testing.T) {
		r := newLogRig(t, 2, func(*Config) {})
		r.kill(1)
		n := r.nodes[0]
		wantThroughout(t, defaults.MaxStalenessOnJetStream, rescind.Valid, n)

		r.nats.Shutdown()
		wantThroughout(t, pastTheLimit+2*time.Second, rescind.Valid, n)
		if report := heartbeatToFollowers(n); !report.Known || report.Bound-report.Excused > replica.DefaultMaxStaleness {
			t.Errorf("the node answers checks, but its followers would not: %+v", report)
		}
		time.Sleep(defaults.MaxStalenessOnJetStream - pastTheLimit - 2*time.Second)
		wantRefusing(t, n, "cannot read the stream")
		if report := heartbeatToFollowers(n); report.Bound-report.Excused <= replica.DefaultMaxStaleness {
			t.Errorf("the node refuses checks, but its followers would not: %+v", report)
		}

		r.serve()
		time.Sleep(repairedWithin)
		wantVerdict(t, n, tokenOf("good"), rescind.Valid)
	})
}

func TestTheLogSaysWhenChecksAreRefused(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		var log operatorLog
		r := newDatabaseRig(t, 0)
		r.add(log.attach)
		r.setFaults(wrongPassword)
		time.Sleep(time.Minute)
		r.setFaults(sqlmodel.Faults{})
		time.Sleep(repairedWithin)
		log.wantLines(t, 1, "out of touch", "refuses the connection")
		log.wantLines(t, 1, "answers checks again")
	})
}

func TestTheDefaultsOfEachStore(t *testing.T) {
	t.Parallel()
	open := Config{DataDir: ".", Gossip: joining(), ServeStale: true}
	stream := Config{SharedLog: &SharedLog{}, NATS: &NATS{URL: "nats://127.0.0.1:1"}}
	for name, c := range map[string]struct {
		cfg       Config
		wantAck   rescind.Ack
		wantLimit time.Duration
	}{
		"one disk":          {Config{DataDir: "."}, rescind.AckLocal, 10 * time.Second},
		"open disks":        {open, rescind.AckMajority, 10 * time.Second},
		"memory":            {Config{Memory: &Memory{}}, rescind.AckMajority, 10 * time.Second},
		"memory, serve":     {Config{Memory: &Memory{}, ServeStale: true}, 1, 10 * time.Second},
		"JetStream":         {stream, rescind.AckLocal, 15 * time.Second},
		"JetStream, reject": {stream.With(Policy{RejectStale: true}), rescind.AckLocal, 10 * time.Second},
	} {
		got, err := c.cfg.resolved()
		if err != nil || got.Ack != c.wantAck || got.MaxStaleness != c.wantLimit {
			t.Errorf("%s: ack %v, limit %v, error %v; want %v and %v", name, got.Ack, got.MaxStaleness, err,
				c.wantAck, c.wantLimit)
		}
	}
}

func TestDisksWithPeersNeedMembersOrAPolicy(t *testing.T) {
	t.Parallel()
	for _, cfg := range []Config{
		{Name: "a", DataDir: ".", Gossip: joining()},
		{Name: "a", DataDir: ".", NATS: &NATS{URL: "nats://127.0.0.1:1"}},
	} {
		if err := cfg.using(allDrivers).Validate(); !strings.Contains(fmt.Sprint(err), "needs Config.Members") {
			t.Errorf("an open cluster with the default policy: %v", err)
		}
		named := cfg
		named.Members = []string{"a"}
		for _, good := range []Config{named, cfg.With(Policy{ServeStale: true}), cfg.With(Policy{RejectStale: true})} {
			if err := good.using(allDrivers).Validate(); err != nil {
				t.Error(err)
			}
		}
	}
}

// Such a node may use NATS only for strict one-time tokens.
func TestTheOnlyDiskOfAnOpenClusterConfirmsLogouts(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newRig(t, 1, false, true)
		r.revoke(0, "a", rescind.AckDefault)
	})
}

func TestAnOpenClusterNeedsAMajorityOfItsMembersAndNotOfItsSeeds(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newRigWith(t, 3, true, false, func(c *Config) {
			c.Bootstrap = c.Name == "n0"
			for range 6 {
				c.Gossip.Join = append(c.Gossip.Join, freeAddr(t))
			}
		})
		cutOff(r.nodes[2], true)
		r.revoke(1, "two of three", rescind.AckDefault)
		_, err := r.nodes[2].Revoke(t.Context(), logoutOf("one of three"), rescind.AckDefault)
		if !errors.Is(err, rescind.ErrUnconfirmed) {
			t.Errorf("a logout without a majority: %v, want ErrUnconfirmed", err)
		}
	})
}

func TestTheOnlyNamedMemberAnswersAsSoonAsItIsReady(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		n := alone(t, func(c *Config) { c.Members = []string{c.Name} })
		wantThroughout(t, pastTheLimit, rescind.Valid, n)
	})
}
