package memory

import (
	"fmt"
	"log/slog"
	"strings"
	"time"

	"rescind/cluster/internal/store"

	"rescind/gossip"
)

// refusedFor is how long a replica waits for a place in a full cluster. A killed replica frees its place sooner.
const refusedFor = 8 * time.Second

const (
	cureSeeds = "RESCIND_GOSSIP_JOIN must list every running replica, this one included (on Kubernetes, name a headless " +
		"Service), and every replica must reach the others by TCP and UDP at the addresses that they advertise " +
		"(RESCIND_GOSSIP_ADVERTISE); if RESCIND_NATS_URL is set, that server must be reachable"
	cureSize = "give the replicas a database (guard.Config.DB, or store.url for 'rescind serve'), or run fewer; raising " +
		"RESCIND_CLUSTER_MAX_MEMBERS also works, but each replica adds load on all others"

	// cureNATSAlone needs neither DNS nor an admin port. Under serve, a replica takes absent members for stopped.
	cureNATSAlone = "repair NATS, or the network to it; if those replicas have stopped for good, roll out " +
		"RESCIND_CHECKS_ON_STALE=serve, which forgets them and keeps the list, and remove it in a second rollout"
)

// cures holds the advice that the log adds to each kind of Reason.
var cures = map[store.ReasonKind]string{
	store.ReasonNoList:       cureSeeds,
	store.ReasonProvisional:  cureSeeds,
	store.ReasonForeignKey:   store.CureKey,
	store.ReasonOtherVersion: "upgrade the older nodes; " + store.CureKey,
	store.ReasonNoRoom:       cureSize,
	store.ReasonMinority: "repair the network; if those replicas have stopped for good, remove their addresses from the " +
		"name in RESCIND_GOSSIP_JOIN, or run 'rescind members forget' at each remaining replica, " +
		"which needs RESCIND_ADMIN_ADDR",
}

// replicaProblems reports the lasting problems of a replica in memory. Most embedded replicas have no admin port, so
// each problem goes to the log, together with the variable that cures it. Only the loop uses a replicaProblems.
type replicaProblems struct {
	log *slog.Logger

	unready, blocked, provisional, minority, unconfirmed store.Episode
	refused, nearlyFull                                  store.Episode
}

func cureFor(kind store.ReasonKind, hasGossip bool) string {
	if kind == store.ReasonMinority && !hasGossip {
		return cureNATSAlone
	}
	return cures[kind]
}

// withoutList logs why the replica holds no list. It returns an error if a foreign node on NATS has blocked the start
// for so long that the node is probably part of another application, or if the cluster stays full.
func (p *replicaProblems) withoutList(now time.Duration, why store.Reason, isBlockedOnNATS bool) error {
	cure := cures[why.Kind]
	isRefused := why.Kind == store.ReasonNoRoom
	if p.refused.Lasted(now, isRefused) >= refusedFor {
		return fmt.Errorf("the cluster has reached cluster.max-members (in Go: cluster.Config.MaxMembers): %s", cure)
	}
	if isRefused && p.refused.IsDue(now, refusedFor) {
		p.log.Warn("not ready: "+why.Text, "cure", cure)
	}
	if p.unready.Lasted(now, cure != "") >= store.UnreadyEvery && p.unready.IsDue(now, store.UnreadyEvery) {
		p.log.Warn("not ready: "+why.Text, "cure", cure)
	}
	if p.blocked.Lasted(now, isBlockedOnNATS) >= store.LastingAfter {
		return fmt.Errorf("this replica shares NATS and its cluster name with nodes that it cannot join: %s; %s",
			why.Text, cure)
	}
	return nil
}

// withList logs and returns the problems of a replica that holds a list.
func (p *replicaProblems) withList(now time.Duration, d *gossip.Decisions, hasGossip bool) (reasons []store.Reason) {
	report := func(e *store.Episode, r store.Reason) {
		if reasons = append(reasons, r); e.IsDue(now, store.LastingAfter) {
			p.log.Error(r.Text, "cure", cureFor(r.Kind, hasGossip))
		}
	}
	if p.provisional.Lasted(now, d.Provisional) >= store.LastingAfter {
		report(&p.provisional, store.Because(store.ReasonProvisional, "the revocation list is provisional, so logouts are "+
			"not confirmed, and may not reach the other replicas: %s", d.Evidence()))
	}
	if p.minority.Lasted(now, d.Minority); d.Minority {
		report(&p.minority, store.Because(store.ReasonMinority, "this replica is in a minority, and misses the logouts of "+
			"the replicas that it cannot reach: %.400s", strings.Join(d.MissingMembers, ", ")))
	}
	obstacle := d.Obstacle(1)
	isOtherObstacle := obstacle != "" && !d.Provisional && !d.Minority
	if p.unconfirmed.Lasted(now, isOtherObstacle) >= store.UnreadyEvery && p.unconfirmed.IsDue(now, store.LastingAfter) {
		p.log.Warn("logouts cannot be confirmed: "+obstacle, "seen", d.Evidence(), "cure", cureSeeds)
	}
	return reasons
}

// warnIfNearlyFull logs a warning, at most once an hour, if a deploy could not add a quarter more replicas.
func (p *replicaProblems) warnIfNearlyFull(v *store.View, limit int) {
	replicas := 1
	for _, m := range v.Members {
		if m.Alive {
			replicas++
		}
	}
	if 5*replicas > 4*limit && p.nearlyFull.IsDue(v.At, time.Hour) {
		p.log.Warn("the replicas in memory are close to their limit, beyond which a new one fails to start",
			"replicas", replicas, "limit", limit, "cure", cureSize)
	}
}
