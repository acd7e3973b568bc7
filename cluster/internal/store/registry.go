package store

import (
	"context"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/network/delivery"
	"rescind/internal/protocol/lease"
	"rescind/internal/storage/issuerrow"
)

// This file has the parts of a store that so far only a database has.

// Registry is the table in which the replicas of a [Store.Shared] log register. They find each other there, and read
// each other's records from the log. So they need no seeds, and the transports only make logouts faster.
type Registry interface {
	// OpenGossip calls open with settings that give the replica a port, and returns the first transport that starts.
	OpenGossip(open OpenMemberlist, e delivery.Endpoint, o delivery.MemberlistOptions) (delivery.Memberlist, error)

	// The member passes each packet to Admit, which may call Member.Decode, and reports whether the node may use it.
	Admit(p Packet) (_ gossip.Message, isAdmitted bool)

	// Expect takes a peer's records, just before they are merged into the list. The store writes them later if their
	// author has not. Expect never waits.
	Expect(records []rescind.Record)

	// Registered reads which other replicas are registered now. A logout waits for them.
	//
	// A logout calls Registered after its commit. Listing the replicas inside the append would save a round trip. But
	// it would miss a replica that registers between that statement's snapshot and its commit, and that replica would
	// accept the token.
	Registered(ctx context.Context) (_ []gossip.Origin, isComplete bool)

	// NoteLate takes those of the registered replicas that have not acknowledged a logout in time. It returns the ones
	// that should have answered, because they or this node have a transport.
	NoteLate(isLate map[gossip.Origin]bool) (expected []gossip.Origin)

	// Large returns the number of replicas if they are too many to be each other's members, and otherwise 0.
	Large() int

	// Quiet returns the running replicas of a large fleet that gossip reaches. They send no heartbeats.
	Quiet() []gossip.Origin

	// ClocksAhead returns how far the clocks of the registered replicas are ahead of this node's.
	ClocksAhead() time.Duration

	// ClocksBehind returns how far those clocks are behind this node's.
	ClocksBehind() time.Duration

	// IsAlone reports whether no other registered replica runs. It may wait to see whether one renews its registration.
	IsAlone(ctx context.Context) bool

	// Unregister ends this replica's registration. Afterwards, the member calls only Log.Close.
	Unregister() error
}

// OpenMemberlist opens the gossip transport.
type OpenMemberlist = func(delivery.Endpoint, delivery.MemberlistOptions) (delivery.Memberlist, error)

// Leases are the recent reads of a [Store.Shared] log. A logout waits until each replica has acknowledged it or has
// lost its lease, so a check must wait if its replica's read is overdue. Package freshness has the rule.
//
// Checks call these methods, so they take no lock and do not allocate unless they wait.
type Leases interface {
	// AwaitRead waits briefly if a read is overdue. AwaitReadFrom is for a caller that has just read the clock.
	AwaitRead()
	AwaitReadFrom(arrived time.Duration)

	// AwaitLease waits briefly for a lease that covers a check, and reports whether there is one.
	AwaitLease(arrived time.Duration) bool

	// ReadAt returns when the latest complete read began. That may be after the latest view.
	ReadAt() time.Duration

	// IsReplaced reports whether another list has taken the place of this node's list in the store.
	IsReplaced() bool

	// ReportTo passes the leases on to the followers. The member calls it at most once, before Log.Load.
	ReportTo(followers lease.Feed)
}

// Tables is what a store keeps for all nodes besides the list.
type Tables interface {
	// Claim stores r unless a record with its digest has been claimed. winner is the IssuedBefore of the first claim.
	Claim(ctx context.Context, r rescind.Record) (hasWon bool, winner rescind.Millis, err error)

	// RecordSettings stores how this node names and dates tokens. hasFollower is nil unless the node listens for
	// followers. ClaimsForFollowers reads what the members have stored.
	RecordSettings(ctx context.Context, claims map[string]string, standing issuerrow.Standing, hasFollower func() bool)
	ClaimsForFollowers(ctx context.Context) (map[string]string, error)
	issuerrow.Reader

	// HasGap reports whether rows of the log are missing. CloseGap writes the list in their place, so that replicas
	// can start again.
	HasGap() bool
	CloseGap(ctx context.Context) error
}
