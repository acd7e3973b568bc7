package filing

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// Program is a node that wants to use a list.
type Program struct {
	Entries []Entry
	Before  []Entry // These are the entries before a reload. A start has none.

	// A follower may add issuers freely, because it records none. Parent has the entries of its parent.
	IsFollower bool
	Parent     []Entry

	Rows Rows
}

// Rows is what the table rescind_settings says about the programs that have used a member's database.
type Rows struct {
	Entries []Entry

	// Used has the names under which an earlier release has checked tokens without recording its issuers in the list.
	Used []string

	// HasOtherName reports whether the table has an issuer that the member has neither as its name nor as an alias.
	HasOtherName bool

	// CannotAdopt reports whether the member is a guard without a name, and several issuers have its secret.
	CannotAdopt bool
}

// ClaimError means that a program's issuer names match the list's, and one of its claims does not.
type ClaimError struct {
	Entry Entry
	Claim int // This is an index of Claims.

	recorded string // This is the list's value, or "" if the program knows only its hash.

	// hasConflict is true if the recorded value would not work either, because another name of the entry needs another
	// value.
	hasConflict bool
}

func (e *ClaimError) Error() string {
	advice := "use the same value in every program"
	switch {
	case e.hasConflict:
		advice = "its names and aliases need different values, so keep the settings of the running release"
	case e.recorded != "":
		advice = fmt.Sprintf("use %q in every program", e.recorded)
	}
	return fmt.Sprintf("the issuer %q has its logouts keyed by another value of %s, so they would not apply here; %s",
		e.Entry.Name, Claims[e.Claim].Setting, advice)
}

// Check returns an error if the program would miss records that are meant for its tokens. The error says how to fix the
// settings.
func Check(l List, p Program) error {
	p.Entries, p.Before = slices.Clone(p.Entries), slices.Clone(p.Before)
	for _, entries := range [][]Entry{p.Entries, p.Before} {
		for i, e := range entries {
			entries[i] = e.beside(p.Parent)
		}
	}

	if err := Of(p.Parent).check(p); err != nil {
		return fmt.Errorf("the settings differ from the parent's: %w", err)
	}
	if err := l.CompletedBy(l.rowsFor(p)).check(p); err != nil {
		return err
	}

	// If the program whose name a guard has adopted has not recorded that name yet, its row has the claims.
	for _, e := range p.Entries {
		if e.IsAdopted && !l.IsActive(e.Name) {
			return Of(p.Rows.Entries).checkClaims(p, e, false)
		}
	}
	return nil
}

// rowsFor returns the rows with which p is compared. Normally only the rows in Rows.Used count. But if an earlier
// release has used the list and left it empty, the rows with p's own names count too, even if their writer has seen no
// token.
func (l List) rowsFor(p Program) Rows {
	rows := p.Rows
	if l.Version() != 0 || l.HasRecords() || len(rows.Used) == 0 {
		return rows
	}

	rows.Used = slices.Clone(rows.Used)
	for _, e := range p.Entries {
		rows.Used = append(rows.Used, e.Name)
	}
	return rows
}

// CheckBesideOthers is a stricter check, which a member must pass in addition to [Check] while other members run. Those
// members may store a logout at any time. So the program must look up the current names and the recorded claims, even
// if they have no live records yet.
func CheckBesideOthers(l List, p Program) error {
	if abandoned := l.Abandoned(p.Entries); len(abandoned) > 0 && len(p.Before) == 0 {
		return fmt.Errorf("another program stores this issuer's logouts under %s, which this one would not look up; add "+
			"that name to issuer-aliases", l.describe(p, abandoned...))
	}
	for _, e := range Changed(p.Entries, p.Before) {
		if err := l.checkClaims(p, e, true); err != nil {
			return err
		}
	}
	return nil
}

// CheckUnrecorded is the check for a list that has live records, but neither recorded issuers nor rows. Releases before
// 0.15 leave such a list if they have no database. It returns an error if none of the records is under a name of the
// program.
func CheckUnrecorded(l List, p Program) error {
	if len(p.Entries) == 0 || l.CompletedBy(p.Rows).Version() != 0 {
		return nil
	}

	used := l.namesWithRecords()
	own := l.namesOf(p.Entries...)
	if len(used) == 0 || slices.ContainsFunc(used, func(name uint32) bool { return own[name] }) {
		return nil
	}
	return l.errNewName(p, p.Entries[0], used)
}

// check compares the entries that p adds or changes with the recorded issuers. At a start, those are all entries.
func (l List) check(p Program) error {
	changed := Changed(p.Entries, p.Before)
	if l.Version() == 0 || len(changed) == 0 {
		return nil
	}

	if err := l.checkFormerNames(p, changed); err != nil {
		return err
	}
	if err := l.checkNewNames(p, changed); err != nil {
		return err
	}
	for _, e := range changed {
		if err := l.checkClaims(p, e, false); err != nil {
			return err
		}
	}
	return nil
}

// checkFormerNames refuses an entry that lacks a name of its issuer under which the list has live records. Two names
// belong to one issuer if one is the current name of the other, or if both have the same current name.
func (l List) checkFormerNames(p Program, changed []Entry) error {
	liveNames := map[uint32][]uint32{} // These are the names with live records, by their current name.
	for _, name := range slices.Sorted(maps.Keys(l.Live)) {
		if under := l.value(name, currentName); under != retired {
			liveNames[under] = append(liveNames[under], name)
		}
	}

	all := l.namesOf(p.Entries...)
	formerTaker := l.value(noIss, currentName)
	for _, e := range changed {
		own := l.namesOf(e)
		var related []uint32
		for _, name := range e.names() {
			under := l.value(l.hash(name), currentName)
			related = slices.Concat(related, liveNames[l.hash(name)], liveNames[under], []uint32{under})
		}
		for _, theirs := range p.Parent { // A parent may not have recorded its aliases yet.
			if e.Lists(theirs.Name) {
				related = slices.AppendSeq(related, maps.Keys(l.namesOf(theirs)))
			}
		}
		for _, name := range related {
			if l.isLive(name) && l.value(name, currentName) != retired && !own[name] {
				return fmt.Errorf("the issuer %q has logouts or bans under %s, which it would not look up; add that name to "+
					"issuer-aliases", e.Name, l.describe(p, name))
			}
		}

		// Two applications may each accept their own tokens without iss. So refuse only if allow-no-iss has moved from one
		// entry of this program to another.
		if e.TakesNoIss && l.isLive(formerTaker) && all[formerTaker] && !own[formerTaker] {
			return fmt.Errorf("the issuer %q takes tokens whose logouts are stored under %s; give allow-no-iss back to "+
				"that entry", e.Name, l.describe(p, formerTaker))
		}
	}
	return nil
}

// checkNewNames refuses an entry whose names are all new to the list, because it may be a recorded issuer under another
// name. The exception is a program that also has a known issuer, and drops no name with live records: that program
// merely adds an issuer. A follower with a known issuer may always add one.
func (l List) checkNewNames(p Program, changed []Entry) error {
	had, ofParent := l.namesOf(p.Before...), l.namesOf(p.Parent...) // A parent may not have recorded its names yet.
	isKnown := func(e Entry) bool {
		return slices.ContainsFunc(e.names(), func(name string) bool {
			return had[l.hash(name)] || ofParent[l.hash(name)] || l.knows(name)
		})
	}
	i := slices.IndexFunc(changed, func(e Entry) bool { return !isKnown(e) })
	if i < 0 {
		return nil
	}

	lacked := l.Lacked(p)
	if slices.ContainsFunc(p.Entries, isKnown) {
		lacked = slices.DeleteFunc(lacked, func(name uint32) bool {
			wasLacked := len(p.Before) > 0 && !had[name]
			return !l.isLive(name) || wasLacked || p.IsFollower
		})
		if len(lacked) == 0 {
			return nil
		}
	}
	return l.errNewName(p, changed[i], lacked)
}

// errNewName returns the error for the unknown entry e. lacked has the hashes of the list's names that p lacks.
func (l List) errNewName(p Program, e Entry, lacked []uint32) error {
	if l.IsRetired(e.Name) {
		return fmt.Errorf("the issuer %q is new to this list again, because another program has replaced it by %s, and "+
			"it would miss the logouts since then; if both are one issuer, use that name, or add it to issuer-aliases; "+
			"a separate application that was down during that change can safely declare a change to start again",
			e.Name, l.describe(p, lacked...))
	}
	return fmt.Errorf("the issuer %q is new to this list, which stores logouts under %s; if both are one issuer, use "+
		"that name, or add it to issuer-aliases; give a separate application its own RESCIND_CLUSTER_NAME",
		e.Name, l.describe(p, lacked...))
}

// knows reports whether name is in use: it is active, or an earlier release has stored records under it without
// recording it. A retired name does not count even if it has records, because its issuer may have stored later ones
// under another name.
func (l List) knows(name string) bool {
	return l.IsActive(name) || l.HasRecordsUnder(name) && !l.IsRetired(name)
}

// Lacked returns the hashes of the active names that p has neither as a name nor as an alias. The recorded names cannot
// be enumerated, so it finds only those that have live records, and those whose text p knows.
func (l List) Lacked(p Program) []uint32 {
	candidates := slices.Collect(maps.Keys(l.Live))
	for _, name := range p.otherNames() {
		candidates = append(candidates, l.hash(name))
	}
	slices.Sort(candidates)

	own, completed := l.namesOf(p.Entries...), l.CompletedBy(p.Rows)
	return slices.DeleteFunc(slices.Compact(candidates), func(name uint32) bool {
		return own[name] || completed.value(name, currentName) == retired
	})
}

// Abandoned returns the hashes of the current names that the entries lack although they have another name of the same
// issuer, as after the rollback of a rename.
func (l List) Abandoned(entries []Entry) (names []uint32) {
	own := l.namesOf(entries...)
	for name := range own {
		if under := l.value(name, currentName); under != retired && !own[under] && l.value(under, currentName) != retired {
			names = append(names, under)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// checkClaims refuses an entry that would miss the records which are keyed by a recorded claim. A claim must match in
// three cases:
//
//   - The list has live records of the claim's scope.
//   - isBesideOthers is set, because other members may store such records. The client's claim is exempt, because only
//     an operator revokes a client.
//   - The entry has adopted the name.
func (l List) checkClaims(p Program, e Entry, isBesideOthers bool) error {
	for _, name := range l.claimedNames(e) {
		hash := l.hash(name)
		for i, claim := range Claims {
			hasRecords := l.Live[hash].Scopes&(1<<claim.Scope) != 0
			expectsRecords := isBesideOthers && claim.Scope != rescind.ScopeClientID && l.IsActive(name)
			isBinding := hasRecords || expectsRecords || e.IsAdopted && name == e.Name
			if isBinding && !l.looksUp(e.Claims[i], l.value(hash, i)) {
				return l.claimError(p, e, i, l.value(hash, i))
			}
		}
	}
	return nil
}

// claimedNames returns the names whose recorded claims e must match. If e has adopted its names, the retired ones are
// left out, because its own settings never asked for their records.
func (l List) claimedNames(e Entry) []string {
	return slices.DeleteFunc(slices.Clone(e.names()), func(name string) bool { return e.IsAdopted && l.IsRetired(name) })
}

// claimError returns the error for an entry whose value of Claims[claim] does not match. recorded is the hash of the
// list's value.
func (l List) claimError(p Program, e Entry, claim int, recorded uint32) *ClaimError {
	text := l.claimText(p, claim, recorded)
	wouldMiss := func(name string) bool {
		hash := l.hash(name)
		isNeeded := l.IsActive(name) || l.Live[hash].Scopes&(1<<Claims[claim].Scope) != 0
		return isNeeded && !l.looksUp(text, l.value(hash, claim))
	}
	hasConflict := text != "" && slices.ContainsFunc(l.claimedNames(e), wouldMiss)
	return &ClaimError{Entry: e, Claim: claim, recorded: text, hasConflict: hasConflict}
}

// claimText returns the value of a claim that has this hash, or "" if p knows no such value.
func (l List) claimText(p Program, claim int, hash uint32) string {
	for _, e := range slices.Concat(p.Before, p.Parent, p.Rows.Entries) {
		if l.hashOfClaim(e.Claims[claim]) == hash {
			return e.Claims[claim]
		}
	}
	return ""
}

// looksUp reports whether an entry with this claim finds the records that are keyed by the claim whose hash is
// recorded. An entry looks up the standard claim, its own claim, and each leading part of a list of alternatives: "id
// or uid" also finds the records of "id".
func (l List) looksUp(claim string, recorded uint32) bool {
	const or = " or "
	alternatives := strings.Split(claim, or)
	for count := range len(alternatives) + 1 {
		if l.hashOfClaim(strings.Join(alternatives[:count], or)) == recorded {
			return true
		}
	}
	return false
}

func (l List) namesOf(entries ...Entry) map[uint32]bool {
	all := map[uint32]bool{}
	for _, e := range entries {
		for _, name := range e.names() {
			all[l.hash(name)] = true
		}
	}
	return all
}

// otherNames returns every name whose text p knows.
func (p Program) otherNames() []string {
	names := []string{recordfmt.GuardIssuer}
	for _, e := range slices.Concat(p.Entries, p.Before, p.Parent, p.Rows.Entries) {
		names = append(names, e.names()...)
	}
	return names
}

// describe returns a phrase for a message that names one of the issuers with these hashes. The list holds only hashes,
// so the phrase is vague unless p knows the text of such a name.
func (l List) describe(p Program, hashes ...uint32) string {
	for _, name := range p.otherNames() {
		switch {
		case !slices.Contains(hashes, l.hash(name)):
		case name == recordfmt.GuardIssuer:
			return fmt.Sprintf("%q, the name of a guard that has only a secret", name)
		default:
			return fmt.Sprintf("the name %q", name)
		}
	}
	return "another name, such as the one in the previous settings"
}

// CheckWrite returns an error if the list's other programs would not find a record of this scope that e stores. They
// must still look up e's name, and use the same claims for that scope. If e has the standard claim, any recorded claim
// is accepted, because a caller that passes a user's ID reads no claim.
func CheckWrite(l List, e Entry, scope rescind.Scope) error {
	own := l.hash(e.Name)
	under := l.value(own, currentName)
	isStillListed := l.namesOf(e)[under] || l.value(own, aliasSet) == l.value(under, aliasSet)
	if under == retired || !isStillListed {
		return fmt.Errorf("the list's other programs do not look up the issuer %q; use their issuer's name", e.Name)
	}

	for i, claim := range Claims {
		if claim.Scope == scope && e.Claims[i] != "" && l.hashOfClaim(e.Claims[i]) != l.value(own, i) {
			return fmt.Errorf("the list's other programs have another value of %s; use theirs", claim.Setting)
		}
	}
	return nil
}
