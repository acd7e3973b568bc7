package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/gossip"
	"rescind/internal/identity"
	"rescind/internal/rules"
	"rescind/internal/storage/durable"
)

// Memory configures a replica without a disk. The replicas hold the revocation list in memory, and spread it through
// Config.Gossip, Config.NATS or both. While one replica that holds a revocation lives, the revocation holds. If all
// replicas stop, users must log in again: a total restart never revives a token.
//
// For that purpose the list has a start time, and knows every revocation since then. Check returns rescind.Predated for
// a token that was issued earlier. A token without a time of issue gets that verdict until the list is older than
// Config.MaxLifetime.
//
// A starting replica copies the list and its start time from a peer. If it finds none, it starts a new list after three
// seconds. It waits longer if a transport fails or seeds are silent, and stays unready if most seeds are silent. A new
// list is provisional, and confirms no revocation, until two conditions hold: most replicas are reached, and either the
// seeds lead to a replica or NATS works. docs/internals/membership.md has the rules.
//
// By default, Revoke succeeds once one other live replica holds the revocation, or at once if this replica is alone.
// The ack levels "all" and "majority" count live replicas. With Config.RejectStale, the default is a majority of all
// members, and a minority confirms nothing.
//
// A suspension, or the revocation of a key, a client or an issuer, can also cover future tokens. A total restart
// forgets such records, and the new list accepts the tokens that are issued after its start. Their receipts warn of
// that.
type Memory struct {
	// EmptyUntil is for the first deployment, when valid tokens exist but none has been revoked. A list that starts
	// before this time has no start time, so existing tokens pass. Until then, a total restart does undo revocations.
	// The time may be at most seven days ahead. A time in the past has no effect.
	EmptyUntil time.Time
}

// checkMemory returns an error if Config.Memory is invalid. Package rules has its conflicts with other features.
func (c Config) checkMemory() error {
	switch {
	case c.Memory == nil:
	case c.SharedLog != nil:
		return errors.New("cluster: Config.Memory cannot be combined with Config.SharedLog, because a node has one " +
			"store; remove one of them")
	case c.Memory.EmptyUntil.After(c.Now().Add(rules.MaxEmptyFor)):
		return fmt.Errorf("cluster: Config.Memory.EmptyUntil is %s, more than seven days ahead; set it to a time shortly "+
			"after the first deployment", c.Memory.EmptyUntil.UTC().Format(time.RFC3339))
	}
	return nil
}

// InMemory reports whether Config.Memory is set.
func (n *Node) InMemory() bool { return n.cfg.Memory != nil }

// ListStart returns the start time of the revocation list; see [Memory]. It returns the zero time if the list has no
// start time, or if this node holds no list yet. A store keeps the start time of a list that came from memory.
func (n *Node) ListStart() time.Time {
	if v := n.state.latest(); v != nil && v.listStart > gossip.Always {
		return v.listStart.Time()
	}
	return time.Time{}
}

// startRecords returns the records that carry a start time into a store or a backup.
func (n *Node) startRecords(start rescind.Millis) []rescind.Record {
	return n.replica.StartRecords(start, n.cfg.Issuers, n.cfg.Now())
}

// forgottenAtRestart returns the warnings for a record that also covers future tokens. The start time of a new list
// does not cover those tokens, so a total restart lets them pass. what names the record in a sentence.
func (c Config) forgottenAtRestart(what string) []string {
	if c.Memory == nil {
		return nil
	}
	return []string{fmt.Sprintf("The replicas keep this %s only in memory, and forget it if all of them stop. "+
		"Repeat it after a total restart, or use JetStream or disks.", what)}
}

// memoryStorage is the storage of a node with Config.Memory. It keeps nothing, so the node has a new ID at every start.
type memoryStorage struct {
	local
	newIDAtStart
	id  durable.Identity
	now func() time.Time
}

func newMemoryStorage(cfg Config) *memoryStorage {
	key := identity.New()
	return &memoryStorage{id: durable.Identity{Origin: key.Origin(), Key: key, Epoch: 1}, now: cfg.Now}
}

func (*memoryStorage) mode(open *openMode) mode { return newMemoryMode(open) }

func (s *memoryStorage) Identity() durable.Identity { return s.id }

// load starts the expiry clock at the wall clock's time. Without a stored time, a node would expire nothing during its
// first hour, and replicas that live for less than an hour would pass on a list that only grows.
func (s *memoryStorage) load(context.Context, *filter.Set, func(rescind.Record)) (storedState, error) {
	return storedState{clock: durable.Clock{Confirmed: rescind.MillisOf(s.now())}}, nil
}

func (*memoryStorage) loadingReason() Reason                       { return Reason{ReasonLoading, "starting"} }
func (*memoryStorage) commit(context.Context, durable.Batch) error { return nil }
func (*memoryStorage) maintain(context.Context, storageHost) error { return nil }
func (*memoryStorage) Stats() durable.Stats                        { return durable.Stats{} }
func (*memoryStorage) Close() error                                { return nil }
