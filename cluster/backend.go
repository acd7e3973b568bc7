package cluster

import (
	"context"
	"runtime"
	"sync"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/network/delivery"
	"rescind/internal/replica"
)

// backend is most of what depends on a node's store. openBackend chooses one, and the choice never changes:
//
//	databaseBackend   database_*.go   the application's SQL database
//	memoryBackend     memory_*.go     no store
//	diskBackend       disk_*.go       a data directory
//	jetStreamBackend  jetstream_*.go  a JetStream stream
//
// No backend embeds another. Each embeds backendDefaults, which has what most stores do alike, such as beginCommit. So
// a backend's files show only what is special about its store.
//
// A new store needs a backend, and its storage must pass internal/testing/storetest. Also look at the other code that
// asks which store the node has: the Config's own, plan.go, revoke.go, creation.go and node.go.
//
// A new SQL database needs a dialect instead of a backend. internal/storage/sqldb/dialect.go hard-codes two, so extend
// every sqldb.SQL, and every use of Server.IsPostgres, where false now means MySQL.
type backend interface {
	storage    // storage.go
	membership // opencluster.go
	lifetime
	checkRules
	writeRules
	loopRules
	reporting
}

// lifetime is a backend's part in starting and stopping the node. The methods run in this order.
type lifetime interface {
	// configureChecks adds what the store demands of a check, such as a lease.
	configureChecks(checks *replica.Config)

	// connect calls Node.connect, with the transports and the admission of peers that the store needs. A backend that
	// offers leases first sets them up on the followers' feed.
	connect(d Drivers) error

	// startWorkers starts the background work, after the storage is loaded. The work ends with ctx.
	startWorkers(ctx context.Context, workers *sync.WaitGroup)

	// pendingHandOver returns "" if the node may stop, and otherwise what would become of its latest revocations. The node
	// has been closing since the given time.
	pendingHandOver(ctx context.Context, since time.Duration) (fate string)

	// leave runs before the transports close. The loop has stopped by then, or has never started.
	leave(ctx context.Context) error
}

// checkRules say what a check may rely on. The methods are safe for concurrent use, and take no lock.
type checkRules interface {
	// answersChecks is for reports. A backend that overrides it must also put it into configureChecks.
	answersChecks() bool

	// stalenessOf returns how far the set may be behind the cluster at the time now, which may precede the view.
	stalenessOf(v *view, now time.Duration) time.Duration

	// outOfTouch returns how long before the time now the node was last in touch; see contact.go. whyOutOfTouch names the
	// likely cause if that is too long.
	outOfTouch(v *view, now time.Duration) time.Duration
	whyOutOfTouch(v *view) string

	// followersGrace is how much of that time the followers need not count.
	followersGrace() time.Duration

	// keepFresh keeps the staleness bound below limit for about the given length of time.
	keepFresh(limit, length time.Duration)
}

// writeRules say for whom a write waits. The methods are safe for concurrent use.
type writeRules interface {
	// writeMode selects the store's row in the table of plan.go.
	writeMode() writeMode

	// isIsolated reports whether the peers may have stopped counting this node as a member. They would then consider
	// themselves up to date while they lack this node's records.
	isIsolated(v *view) bool

	// obstacle explains, for a receipt, why the node cannot yet confirm a write at this level. It is "" if it can.
	obstacle(level rescind.Ack) string

	// ackMembers returns the names of the members that count for this level.
	ackMembers(level rescind.Ack) map[gossip.Origin]string

	// registered returns the replicas for which a plan with registeredReplicas waits.
	registered(ctx context.Context) (_ []gossip.Origin, isComplete bool)

	// noteLate takes those of the registered replicas that have not acknowledged a logout in time. It returns the ones
	// that should have answered, because they or this node have a transport.
	noteLate(isLate map[gossip.Origin]bool) (expected []gossip.Origin)

	// awaited selects the members for which a plan with everyMember waits.
	awaited(members []gossip.Member) []gossip.Member

	// clocksAhead returns how far the clocks of the replicas that only the store knows are ahead of this node's.
	clocksAhead() time.Duration
}

// loopRules are a backend's part in driving the protocol. Only the loop calls the methods.
type loopRules interface {
	// hasManyAcks reports whether batches and acknowledgements are so frequent that the loop should avoid a wake-up and a
	// tick for each. Any goroutine may call this method.
	hasManyAcks() bool

	// reportProgress runs when the backend has signalled loop.progress, and beforeTick runs before each tick.
	reportProgress(core *gossip.Core)
	beforeTick(core *gossip.Core, now time.Duration)

	// send gives a message to the network.
	send(out gossip.Outgoing)

	// beginCommit starts storing r.Commit, if there is one. isStored means that the commit has finished already.
	beginCommit(r gossip.Ready) (isStored bool)

	// completeAsOf returns a time such that the set holds every record that was acknowledged before it.
	completeAsOf(core *gossip.Core, v *view) (asOf time.Duration, known bool)

	// positions returns how far this node holds the records of each node, sorted by origin. If isGapless,
	// followers can resume from such a position.
	positions(core *gossip.Core) (_ []gossip.StreamProgress, isGapless bool)

	// judgeClock reports whether this node's clock differs too much from the others', and by how much.
	judgeClock(core *gossip.Core, now time.Duration) (behind time.Duration, isOff bool)

	// warnings returns the problems that this node has with its peers and its store.
	warnings(v *view) []Reason
}

// reporting is what operators and other programs learn from a backend. The methods are safe for concurrent use.
type reporting interface {
	// fillStatus adds the store's fields to s. While the node loads, v is nil, and fillStatus also sets s.Reasons.
	fillStatus(s *Status, v *view)

	// largeFleet returns the number of replicas if they are too many to be each other's members, and otherwise 0.
	largeFleet() int

	// restartWarnings returns the warnings for a record that also covers future tokens. what names the record.
	restartWarnings(what string) []string

	// beginBackup returns the records that precede the set in a backup, or the reason why the set is unfit for one.
	beginBackup(v *view) ([]rescind.Record, error)

	recordSettings(ctx context.Context, settings IssuerSettings)
}

// openBackend opens the store that the node's settings select.
func (d Drivers) openBackend(n *Node) (backend, error) {
	switch {
	case n.cfg.Memory != nil:
		return newMemoryBackend(n), nil
	case n.cfg.SQL != nil:
		return openDatabaseBackend(n)
	case n.cfg.SharedLog != nil:
		return d.openJetStreamBackend(n)
	}
	return d.openDiskBackend(n)
}

// backendDefaults has the methods that most backends share.
type backendDefaults struct {
	node *Node // Node.assemble fills the node's components in after the backend has opened.
}

func (b backendDefaults) connect(d Drivers) error { return b.node.connect(d, b.node.network.decode) }
func (b backendDefaults) answersChecks() bool     { return b.node.state.isServing() }

func (backendDefaults) leave(context.Context) error                        { return nil }
func (backendDefaults) keepFresh(_, _ time.Duration)                       {}
func (backendDefaults) obstacle(rescind.Ack) string                        { return "" }
func (backendDefaults) registered(context.Context) ([]gossip.Origin, bool) { return nil, false }
func (backendDefaults) noteLate(map[gossip.Origin]bool) []gossip.Origin    { return nil }
func (backendDefaults) largeFleet() int                                    { return 0 }
func (backendDefaults) followersGrace() time.Duration                      { return 0 }
func (backendDefaults) clocksAhead() time.Duration                         { return 0 }
func (backendDefaults) reportProgress(*gossip.Core)                        {}
func (backendDefaults) beforeTick(*gossip.Core, time.Duration)             {}
func (backendDefaults) hasManyAcks() bool                                  { return false }
func (backendDefaults) noteReceived([]rescind.Record)                      {}
func (backendDefaults) outage() (<-chan struct{}, error)                   { return nil, nil }
func (backendDefaults) recordSuperseded(bool, uint64) error                { return nil }
func (backendDefaults) restartWarnings(string) []string                    { return nil }
func (backendDefaults) beginBackup(*view) ([]rescind.Record, error)        { return nil, nil }

func (b backendDefaults) recordSettings(_ context.Context, settings IssuerSettings) {
	b.node.feed.setSettings(settings.Claims)
}

// stalenessOf is 0 for a node without members, because no other node writes.
func (b backendDefaults) stalenessOf(v *view, now time.Duration) time.Duration {
	if len(v.members) == 0 || !b.node.state.hasPeers {
		return 0
	}
	return max(now-v.asOf, 0)
}

// isIsolated is true from the node's start until a peer has confirmed one of its heartbeats, unless it knows no other
// members. It is also true once no peer has confirmed one for ForgetAfter.
func (b backendDefaults) isIsolated(v *view) bool {
	return b.node.state.hasPeers && (!v.counted || b.node.state.mayBeForgotten(v))
}

func (b backendDefaults) ackMembers(rescind.Ack) map[gossip.Origin]string {
	return b.node.state.ackMembers()
}

// awaited selects the members in memory, which cannot read a store.
func (backendDefaults) awaited(members []gossip.Member) (replicas []gossip.Member) {
	for _, m := range members {
		if m.InMemory {
			replicas = append(replicas, m)
		}
	}
	return replicas
}

func (b backendDefaults) send(out gossip.Outgoing) { b.node.network.send(out, b.soleTransport(out)) }

// soleTransport returns the transport that suffices for a message, or nil.
func (b backendDefaults) soleTransport(out gossip.Outgoing) delivery.Transport {
	if b.node.loop.gossipSuffices(out) {
		return b.node.network.memberlist
	}
	return nil
}

func (b backendDefaults) beginCommit(r gossip.Ready) (isStored bool) {
	if r.Commit == nil {
		return false
	}

	// If only one caller of Revoke is waiting, yield so that the transports send before the write starts. Sending takes
	// microseconds, while the write occupies this processor for longer. If several callers are waiting, the write is more
	// urgent.
	if r.Commit.Own <= b.node.loop.core.Durable()+1 {
		runtime.Gosched()
	}
	b.node.loop.committer.commits <- r.Commit
	return false
}

func (backendDefaults) positions(core *gossip.Core) ([]gossip.StreamProgress, bool) {
	return core.Held(), core.Gapless()
}

func (backendDefaults) completeAsOf(core *gossip.Core, v *view) (time.Duration, bool) {
	return core.Staleness(v.at)
}

func (backendDefaults) judgeClock(core *gossip.Core, now time.Duration) (time.Duration, bool) {
	return core.ClockOff(now)
}

func (b backendDefaults) warnings(v *view) []Reason {
	return append(b.node.network.warnings(v.at), b.node.monitor.recentMerge(v.at)...)
}
