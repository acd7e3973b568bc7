package cluster

import (
	"log/slog"
	"testing"
	"time"

	"rescind"
	"rescind/gossip"
)

func TestTheLogNamesWhoJoinsAndLeaves(t *testing.T) {
	t.Parallel()
	for name, hasNATS := range map[string]bool{"gossip": false, "NATS": true} {
		runInVirtualTime(t, name, func(t *testing.T) {
			transport := withGossip
			if hasNATS {
				url := startNATS(t, freeAddr(t)).ClientURL()
				transport = func(c *Config) {
					c.Gossip = nil
					c.NATS = &NATS{URL: url}
				}
			}
			r := newDatabaseRig(t, 0)
			log := r.addLogged(transport)
			r.add(transport)
			r.add(transport)
			r.settle()
			log.wantLines(t, 1, "a member has joined", "member=n1", r.nodes[1].GossipAddr())
			log.wantLines(t, 1, "a member has joined", "connected=2")

			r.stop(1)
			r.powerOff(2)
			time.Sleep(time.Minute)
			log.wantLines(t, 1, "a member is gone", "member=n1", "state=left")
			log.wantLines(t, 1, "a member is gone", "member=n2", "connected=0")
			log.wantLines(t, 0, "level=WARN")
		})
	}
}

func TestAFirstStartLogsNoWarningAndNoRevocation(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 0)
		asGuard := func(c *Config) { c.RememberLifetime = true }
		first := r.addLogged(asGuard)
		r.settle()
		first.wantLines(t, 0, "level=WARN")
		first.wantLines(t, 1, "started an empty revocation list")
		r.addLogged(asGuard).wantLines(t, 1, "msg=loaded", "revocations=0")

		r.revoke(0, "a", rescind.AckDefault)
		r.addLogged(asGuard).wantLines(t, 1, "msg=loaded", "revocations=1")
	})
}

func memberLogInto(log *operatorLog) memberLog {
	return memberLog{
		network:   new(network),
		log:       slog.New(slog.NewTextHandler(log, nil)),
		connected: map[gossip.Origin]string{},
	}
}

// A member is alive as soon as another one reports it. It has no name then, and a firewall may keep it away for good.
func TestAMemberJoinsWithItsOwnHeartbeat(t *testing.T) {
	var log operatorLog
	l := memberLogInto(&log)
	reporter := gossip.Member{Origin: 1, Name: "a", Alive: true, Protocol: 1}
	reported := gossip.Member{Origin: 2, Name: gossip.Origin(2).String(), Alive: true}

	l.observe(time.Hour, []gossip.Member{reporter, reported}, 0)
	log.wantLines(t, 1, "a member has joined")

	l.observe(time.Hour, []gossip.Member{reported}, 0)
	log.wantLines(t, 1, "a member is gone", "member=a", "connected=0")

	reported.Name = "b"
	reported.Protocol = 1
	l.observe(time.Hour, []gossip.Member{reported}, 0)
	log.wantLines(t, 1, "a member has joined", "member=b", "connected=1")
}

func TestManyMembersAreCountedOnceAMinute(t *testing.T) {
	var log operatorLog
	l := memberLogInto(&log)
	members := make([]gossip.Member, 999)
	for i := range members {
		members[i] = gossip.Member{Origin: gossip.Origin(1 + i), Alive: true, Protocol: 1}
	}

	for count := 100; count <= len(members); count++ {
		l.observe(time.Hour, members[:count], 0)
	}
	l.observe(time.Hour+time.Minute, members, 0)
	l.observe(2*time.Hour, members, 0)
	log.wantLines(t, 2)
	log.wantLines(t, 1, "replicas=1000")

	l.observe(3*time.Hour, members[:2], 0)
	l.observe(3*time.Hour, members[:1], 0)
	log.wantLines(t, 2, "a member has joined")
	log.wantLines(t, 1, "a member is gone", "state=forgotten")
}
