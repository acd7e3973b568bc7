package issuerrow

import "slices"

// Standing ranks a member by the evidence that its settings are the application's. A member of higher standing may
// overwrite more; see [Next]. The standing never falls while the member runs.
type Standing int

// Unchecked is the standing of a member that has yet to compare its settings with the list. It writes no row, because
// the row of a start that fails would make the next attempt look established.
const Unchecked Standing = -1

const (
	Untried Standing = iota // The member is a guard that has seen no token, and does not listen for followers.
	Active                  // The member is any other guard.
	Server                  // The member is "rescind serve".
	Parent                  // A follower has connected to the member.
)

// Verdict says what a member does with its row.
type Verdict int

const (
	Leave     Verdict = iota // The table stays as it is.
	Write                    // The member writes the row that Next returns.
	Overruled                // The table stays as it is, because a parent has recorded other settings.
)

// Next decides what a member writes into the table. The row own holds that member's settings.
//
//	standing  writes                             unless the table has
//	Untried   own, marked as tentative           a row with its name, or any row if own has the default name
//	Active    own, on top of the recorded row    a parent's row with its name, or one for which own may stand
//	Server    own
//	Parent    own, marked as a parent's
//
// An Untried member that shares a secret with its row also updates the fingerprints, so the row follows a rotation.
func Next(own Row, standing Standing, table []Row) (Row, Verdict) {
	row, verdict := next(own, standing, table)
	recorded, _ := Find(table, own.Issuer)
	if verdict == Write && !row.IsTentative() && !recorded.IsUsedByEarlierRelease() {
		row = row.withMark(recordingMark)
	}
	return row, verdict
}

func next(own Row, standing Standing, table []Row) (Row, Verdict) {
	recorded, isRecorded := Find(table, own.Issuer)
	switch standing {
	case Untried:
		if own.Fingerprints != recorded.Fingerprints && own.Fingerprints.Overlap(recorded.Fingerprints) {
			recorded.Fingerprints = own.Fingerprints
			return recorded, Write
		}
		mayLackName := own.hasDefaultName() && len(table) > 0
		if isRecorded || mayLackName {
			return Row{}, Leave
		}
		return own.withMark(tentativeMark), Write

	case Active:
		isUpToDate := own.saysTheSame(recorded) && !recorded.IsTentative()
		if !isUpToDate && slices.ContainsFunc(table, own.yieldsTo) {
			return Row{}, Overruled
		}
		own = own.completedBy(recorded)

	case Parent:
		if !recorded.isOfParent() || !own.saysTheSame(recorded) {
			return own.withMark(parentMark), Write
		}
	}

	if own.saysTheSame(recorded) && !recorded.IsTentative() {
		return Row{}, Leave // A parent's mark stays.
	}
	return own, Write
}

// Find returns the row of an issuer, and reports whether the table has one.
func Find(table []Row, issuer string) (Row, bool) {
	for _, row := range table {
		if row.Issuer == issuer {
			return row, true
		}
	}
	return Row{}, false
}

func (r Row) yieldsTo(other Row) bool {
	return other.isOfParent() && (r.Issuer == other.Issuer || r.MayStandFor(other))
}

// ForFollowers returns the Claims that a standby sends to its followers, by issuer. It leaves out the rows that
// describe a parent's tokens under another name, because a follower could take its settings from such a row.
func ForFollowers(table []Row) map[string]string {
	claims := map[string]string{}
	for _, row := range table {
		if row.isOfParent() || !slices.ContainsFunc(table, row.competesWith) {
			claims[row.Issuer] = row.Claims
		}
	}
	return claims
}

// competesWith reports whether other is a parent's row that may describe the same tokens as r.
func (r Row) competesWith(other Row) bool {
	namesItsTokens := other.hasDefaultName() && r.Fingerprints.Overlap(other.Fingerprints)
	sharesTokens := r.MayStandFor(other) || namesItsTokens || other.hasAlias(r.Issuer)
	return other.isOfParent() && sharesTokens
}
