package gossip

import (
	"cmp"
	"errors"
	"time"

	"rescind"
)

// Beat reports that the sender is alive.
//
// Deprecated: Use [Heartbeat].
type Beat = Heartbeat

// BeatEvery is the time between two heartbeats.
//
// Deprecated: Use [HeartbeatEvery].
const BeatEvery = HeartbeatEvery

// View is one entry of a version vector.
//
// Deprecated: Use [VectorEntry].
type View = VectorEntry

// Held is how much of one origin's streams a node holds.
//
// Deprecated: Use [StreamProgress].
type Held = StreamProgress

// Roll is the member configuration that a named member reports.
//
// Deprecated: Use [MemberConfig].
type Roll = MemberConfig

// RollState is the member configuration that a named member stores.
//
// Deprecated: Use [MemberConfigState].
type RollState = MemberConfigState

// Note is the stored information about a peer.
//
// Deprecated: Use [StoredPeer].
type Note = StoredPeer

// Fate is the stored status of a peer.
//
// Deprecated: Use [PeerStatus].
type Fate = PeerStatus

// Surroundings is the input of [Core.Standing].
//
// Deprecated: Use [ReadinessInput].
type Surroundings = ReadinessInput

// DecodeRollState decodes a stored member configuration.
//
// Deprecated: Use [DecodeMemberConfigState].
func DecodeRollState(b []byte) (RollState, error) { return DecodeMemberConfigState(b) }

// Found declares that this node is the first node of a new cluster.
//
// Deprecated: Use [Core.MarkFirstNode].
func (c *Core) Found() { c.MarkFirstNode() }

// Lapsing returns the current reading of the expiry clock.
//
// Deprecated: Use [Core.ExpiryTime].
func (c *Core) Lapsing(now time.Duration) (at rescind.Millis, trusted bool) { return c.ExpiryTime(now) }

// withDeprecated fills each unset field of c from the deprecated field that it replaces.
func (c Config) withDeprecated() Config {
	c.HeartbeatViews = cmp.Or(c.HeartbeatViews, c.BeatViews)
	if c.Watermarks == nil {
		c.Watermarks = c.Frontiers
	}
	return c
}

// CensusEvery is the interval between two censuses.
//
// Deprecated: Use [SurveyEvery].
const CensusEvery = SurveyEvery

// WantsCensus reports whether the caller should take a census, and lists the peers whose heartbeats arrive.
//
// Deprecated: Use [Core.Decisions] and [Core.SurveyTargets].
func (c *Core) WantsCensus(now time.Duration) (heard []Origin, wanted bool) {
	if c.Decisions() == nil {
		return nil, false
	}
	heard, _ = c.SurveyTargets(now)
	return heard, c.Decisions().WantsSurvey
}

// ObserveCensus takes the result of a census. complete is true if, after askedAt, every transport worked and showed no
// node other than the heard ones.
//
// Deprecated: Use [Core.ObserveSurvey], which tells a silent address from a failed transport.
func (c *Core) ObserveCensus(askedAt time.Duration, complete bool) {
	s := Survey{At: askedAt, HasNATS: true} // Like NATS, a census shows no addresses, and works or fails as a whole.
	if !complete {
		s.NATSError = errors.New("the census has failed")
	}
	c.ObserveSurvey(max(askedAt, c.tickedAt), s)
}

// Alone reports whether this node, which has Config.Memory, may confirm a record without a peer.
//
// Deprecated: Use [Core.Decisions].
func (c *Core) Alone(now time.Duration) bool {
	return c.Decisions() != nil && c.Decisions().Alone && now-c.tickedAt <= CensusEvery
}
