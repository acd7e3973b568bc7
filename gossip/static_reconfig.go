package gossip

import (
	"slices"
	"time"

	"rescind/gossip/internal/quorum"
)

// reconfiguration changes the active member list to the one in the cluster.members setting.
//
// It guarantees that a majority of the new list holds every record that a majority of the old list has acknowledged.
// The list changes in steps of one name, and each step takes effect before the next begins (see changeList). All
// members derive the same steps from the same setting. The progress of a step must survive a restart, so it is kept in
// the memberState.
type reconfiguration struct {
	peers    *peerTable
	state    *memberState
	roster   *roster
	rollback *rollbackCheck
	tally    *tally
}

// advance completes the current step if possible, and begins the next one.
func (re *reconfiguration) advance(now time.Duration) {
	if re.state.pending.Before != nil {
		re.changeList(now)
	}
	re.proposeList(now)
}

// nextList returns the member list after one step from currentList towards goalList. It returns nil if there is no such
// step. Additions come before removals, unless the list already has MaxMembers names. Names are added in ascending
// order and removed in descending order, which matches how a StatefulSet numbers its pods. A list never has exactly two
// names. So a list of one name can only grow to exactly three, and no list shrinks to one name.
func nextList(currentList, goalList []string) []string {
	added, removed := quorum.Without(goalList, currentList), quorum.Without(currentList, goalList)
	switch {
	case len(goalList) == 1, len(added)+len(removed) == 0:
		return nil
	case len(currentList) == 1:
		if len(added) != 2 || len(removed) != 0 {
			return nil
		}
		return slices.Clone(goalList)
	case len(added) > 0 && len(currentList) < MaxMembers:
		return slices.Sorted(slices.Values(append(slices.Clone(currentList), added[0])))
	}
	return quorum.Without(currentList, removed[len(removed)-1:])
}

// isPlausible checks a list version or an incarnation number that a peer claims. It reports false if the claimed number
// is too far above the one that this node knows. The limit keeps a faulty peer from exhausting the numbers.
func isPlausible(known, claimed uint64) bool {
	return claimed <= 1<<62 && (known == 0 || claimed <= known+maxLead)
}

// proposeList begins the next step from the active member list towards the cluster.members setting, if that setting has
// changed. It normally waits until the previous step is complete. A step that undoes the previous step need not wait,
// because both steps need majorities of the same two lists.
func (re *reconfiguration) proposeList(now time.Duration) {
	if !re.state.pending.Requested || !re.state.pending.Whole || !slices.Contains(re.state.pending.Names, re.state.self) {
		return
	}
	next := nextList(re.state.pending.Names, re.state.pending.Configured)
	if next == nil {
		return
	}
	if slices.Equal(next, re.state.pending.Before) || re.state.pending.Before == nil && re.canGrowTo(now, next) {
		re.setList(now, re.state.pending.List+1, next, re.state.pending.Names)
	}
}

// canGrowTo reports whether enough members are reachable to form a majority of the proposed member list, newList. A
// longer list may need a larger majority. A newly added member does not count as part of that majority, because it
// votes only after it has caught up with a majority of newList.
func (re *reconfiguration) canGrowTo(now time.Duration, newList []string) bool {
	if len(newList) < len(re.state.pending.Names) {
		return true
	}
	if len(re.state.pending.Names) == 1 {
		return !slices.ContainsFunc(quorum.Without(newList, re.state.pending.Names), func(name string) bool {
			return !re.roster.isWaitingToJoin(now, name)
		})
	}
	voters := 1 // this node
	for _, p := range re.peers.all() {
		if re.state.canVote(p, p.config()) && p.alive(now) && slices.Contains(newList, p.name) {
			voters++
		}
	}
	return voters > len(newList)/2
}

// learnList adopts a newer member list from a peer's configuration r, or learns from r that a reconfiguration is
// complete.
//
// Any single peer may be compromised, so this node adopts a newer list in only two cases. Either this node's own
// cluster.members setting calls for that list, or a majority of the members already has it. In the meantime, a member
// whose list is one version ahead still counts towards this node's majorities.
func (re *reconfiguration) learnList(now time.Duration, r *MemberConfig, lossAccepted bool) {
	if r == nil || !r.Whole || re.state.isForeign(r) {
		return
	}
	names, before := r.Lists()
	switch {
	case r.List > re.state.pending.List:
		valid := CheckMembers(names) == nil && len(before) <= MaxMembers && isPlausible(re.state.pending.List, r.List)
		if valid && (re.state.asksFor(names) || re.majorityHasList(r.List, names, lossAccepted)) {
			re.setList(now, r.List, names, before)
		}
	case r.List == re.state.pending.List && slices.Equal(names, re.state.pending.Names):
		if before == nil && re.state.pending.Before != nil {
			re.setList(now, r.List, names, nil)
		}
	}
}

// majorityHasList reports whether a majority of the members announces the member list with the given version number and
// names. One member is enough if lossAccepted is true, which means that an administrator has declared the majority lost
// (Core.AcceptLoss).
//
// A node with a new data directory is a special case too. Such a node knows only its cluster.members setting, which
// may have more names than the announced list. A majority of the shorter, announced list is then enough, provided that
// the announced list includes this node.
func (re *reconfiguration) majorityHasList(number uint64, names []string, lossAccepted bool) bool {
	var agree quorum.Set
	for _, p := range re.peers.all() {
		r := p.config()
		isCredible := p.current.static.isIntact() && !re.state.isForeign(r) && !re.state.isImpostor(p)
		if !isCredible || r.List != number {
			continue
		}
		if theirs, _ := r.Lists(); slices.Equal(theirs, names) {
			agree |= re.state.majorities.SetOf(p.name)
		}
	}
	needed := re.state.majorities
	isSubset := len(quorum.Without(names, re.state.pending.Names)) == 0
	if re.state.hasNoCluster() && slices.Contains(names, re.state.self) && isSubset {
		needed = needed.Only(names)
	}
	return needed.IsMajority(agree) || lossAccepted && agree != 0
}

// setList replaces the active member list with the given names and version number. During a reconfiguration, oldNames
// is the previous list, and decisions need a majority of both lists. At other times, oldNames is nil.
func (re *reconfiguration) setList(now time.Duration, version uint64, names, oldNames []string) {
	re.tally.beforeListChange(now)
	re.state.setList(version, names, oldNames)
}

// changeList completes a change of the member list when that is safe. First, this node catches up: it fetches every
// record that a majority of the old list has reported. A member's report counts only if that member already knew the
// new list. The change is complete once a majority of the new list has caught up in this way.
func (re *reconfiguration) changeList(now time.Duration) {
	list := re.state.pending.List
	if !re.state.pending.Caught && re.state.persisted.List == list && re.rollback.isVoter() {
		reported := re.state.majorities.SetOf(re.state.self)
		for _, p := range re.peers.all() {
			if proof := p.vectorProof; proof != nil && proof.config.IsVoter() && proof.config.List == list {
				reported |= re.state.majorities.SetOf(p.name)
			}
		}
		if re.state.majorities.Outgoing().IsMajority(reported) {
			re.state.markCaughtUp()
		}
	}
	var caught quorum.Set
	if re.state.persisted.Caught && re.state.persisted.List == list {
		caught |= re.state.majorities.SetOf(re.state.self)
	}
	for _, p := range re.peers.all() {
		if r := p.config(); r.IsVoter() && r.List == list && r.Caught {
			caught |= re.state.majorities.SetOf(p.name)
		}
	}
	if after := re.state.majorities.Incoming(); after.IsMajority(caught) {
		re.setList(now, list, re.state.pending.Names, nil)
	}
}
