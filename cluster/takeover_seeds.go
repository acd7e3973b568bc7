package cluster

import (
	"math"
	"slices"
	"time"

	"rescind/gossip"
)

// searchStage says how far a starting member has got in reaching the nodes at its seeds.
type searchStage uint8

const (
	lookupFails  searchStage = iota // The lookup of a seed fails.
	namesMissing                    // No seed has an address.
	seedsResolve                    // The seeds have addresses, or there are no seeds.
	nodeAnswers                     // A node of this cluster answers, but its heartbeats have not arrived.
	searchStages
)

// usedStorePatience limits how long one stage of the search keeps a member unready, if its store is not new.
const usedStorePatience = time.Minute

// heartbeatsWithin is how soon, on a working network, a node's heartbeats arrive after the node has answered a probe.
const heartbeatsWithin = 2 * time.Second

// seedSearch decides from successive surveys whether a starting member must keep waiting, because a replica in memory
// may be running behind a seed that the member has not reached.
//
// Each stage has its own time limit. A DNS outage therefore does not consume the time that the member allows for the
// addresses that appear afterwards.
type seedSearch struct {
	joinTimeout  time.Duration
	isNew        bool // The store has never held the list of a cluster.
	isFromMemory bool // The store's list came from memory, so it may be outdated after a rollback.

	stage searchStage
	at    time.Duration // The time of the last survey, or 0.
	spent [searchStages]time.Duration

	// unreached is a node that has answered probes, but whose heartbeats have never arrived, or 0. If that node stops, its
	// list may be lost, and a new store would accept the tokens that were logged out there.
	unreached gossip.Origin
}

// observe takes the next survey. reached lists this member and its live peers. obstacle describes what may hide a
// replica, and is empty if nothing does. isOverdue is true if the member must no longer wait for that obstacle.
func (s *seedSearch) observe(
	now time.Duration, survey *gossip.Survey, reached []gossip.Origin,
) (obstacle string, isOverdue bool) {
	if s.at != 0 {
		s.spent[s.stage] += now - s.at
	}
	s.stage, s.at = stageOf(survey, reached), now
	if slices.Contains(reached, s.unreached) {
		s.unreached = 0
	}
	if s.unreached == 0 && s.spent[nodeAnswers] >= heartbeatsWithin {
		s.unreached = unreachedNode(survey, reached)
	}
	obstacle = survey.FailingSeed(reached, s.spent[s.stage], s.joinTimeout)
	if survey.NATSError != nil {
		obstacle = survey.NATSError.Error()
	}
	mayLackList := s.isNew && s.unreached != 0
	if obstacle == "" && (s.stage == nodeAnswers || mayLackList) {
		obstacle = "a node has answered probes, but none of its heartbeats has arrived at this node's advertised address"
	}
	return obstacle, obstacle != "" && s.spent[s.stage] >= s.limit(survey)
}

// expectsHeartbeat reports whether a node has only just answered a probe. That is part of a normal start, so it is too
// early to report an obstacle.
func (s *seedSearch) expectsHeartbeat() bool {
	return s.stage == nodeAnswers && s.spent[nodeAnswers] < heartbeatsWithin
}

// limit returns how long the current stage may keep the member unready.
//
//   - A member with a new store waits without limit.
//   - Any other member must become ready after a restart of the whole cluster, even if a seed's machine is gone. It
//     waits for at most usedStorePatience, and in the stage seedsResolve no longer than the join timeout.
//   - If the store's list came from memory, the cluster may since have been rolled back to memory. The join timeout
//     then does not apply, and the member waits without limit while the lookup of every seed fails.
func (s *seedSearch) limit(survey *gossip.Survey) time.Duration {
	switch {
	case s.isNew, s.isFromMemory && s.stage == lookupFails && !survey.GossipWorks():
		return math.MaxInt64
	case !s.isFromMemory && s.stage == seedsResolve:
		return min(s.joinTimeout, usedStorePatience)
	}
	return usedStorePatience
}

// unreachedNode returns a node that has answered the survey but is not reached, or 0.
func unreachedNode(survey *gossip.Survey, reached []gossip.Origin) gossip.Origin {
	for _, seen := range survey.Sightings {
		if seen.Origin != 0 && !slices.Contains(reached, seen.Origin) {
			return seen.Origin
		}
	}
	return 0
}

func stageOf(survey *gossip.Survey, reached []gossip.Origin) searchStage {
	fails, resolves := false, len(survey.Seeds) == 0
	for _, seed := range survey.Seeds {
		fails = fails || seed.Error != nil
		resolves = resolves || len(seed.Addresses) > 0
	}
	switch {
	case unreachedNode(survey, reached) != 0:
		return nodeAnswers
	case fails:
		return lookupFails
	case resolves:
		return seedsResolve
	}
	return namesMissing
}
