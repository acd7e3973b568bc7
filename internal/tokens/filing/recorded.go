package filing

// This file reads the recorded issuers, and computes the facts that a member adds to them.

import (
	"hash/crc32"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"rescind"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/protocol/recordfmt"
)

// Fact is one recorded value about one issuer name. The list stores each fact as one record, which has space for only
// 32 bits. So names and claims appear as hashes.
type Fact struct {
	Name  uint32
	Field int    // This is an index of Claims, or one of the negative constants below.
	Value uint32 // For a claim, 0 means the standard claim.
}

// These are the fields besides the claims.
const (
	// currentName has the name under which this name's issuer stores new records, or the value retired. For an alias,
	// that is the issuer's main name.
	currentName = -1

	// aliasSet has one hash over all names of the entry that last recorded this name, or 0 if that entry had no alias. A
	// hash cannot be turned back into a list of aliases, but it shows that an alias has been dropped: the alias keeps the
	// old hash, and the issuer's current name gets a new one.
	aliasSet = -2

	// windowSince has the Unix time in seconds since which the issuer has had a refresh window; see window.go.
	windowSince = -3
)

// retired is the value of currentName for a name that a change has given up.
const retired = 0

// These are special values of Fact.Name. They are not hashes, and only their field currentName is used.
const (
	wholeList = 0 // This fact is stored after each change; see List.Version. Its value only tells two changes apart.
	noIss     = 1 // This fact has the name under which the logouts of tokens without iss are stored.
)

// List is one node's view of the recorded issuers, and of the names that have live records.
type List struct {
	hash   func(text string) uint32 // For an issuer name, this is rescind.Digest.Issuer.
	record func(name uint32, field int) (_ rescind.Record, isHeld bool)

	// Live summarises the live records under each name. Read leaves it empty, because it takes a scan.
	Live map[uint32]rescind.Holding
}

// Holder is a node from which the recorded issuers can be read.
type Holder interface {
	nodeapi.Explainer
	nodeapi.Digester
}

// Read returns the list of node. The result is not a snapshot: each method reads the node's present facts.
func Read(node Holder) List {
	return List{
		hash: func(text string) uint32 {
			return node.Digest(rescind.Key{Scope: rescind.ScopeIss, Issuer: text}).Issuer()
		},
		record: func(name uint32, field int) (rescind.Record, bool) {
			key := recordfmt.FactKey(name, field)
			found := node.Explain(rescind.Token{Issuer: key.Issuer, ID: key.ID})[0]
			return found.Record, found.Held
		},
	}
}

// Of returns a made-up list in which the entries are recorded, and each has live records of every scope. [Check] uses
// it to compare a program with other settings than the list's, such as a parent's. Without entries, nothing is
// recorded.
func Of(entries []Entry) List {
	l := listRecording(entries, func(text string) uint32 { return crc32.ChecksumIEEE([]byte(text)) })
	l.Live = map[uint32]rescind.Holding{}
	for _, e := range entries {
		if l.StoresUnder(e.Name, e.Name) {
			l.Live[l.hash(e.Name)] = rescind.Holding{Records: 1, Scopes: math.MaxUint8}
		}
	}
	return l
}

// listRecording returns a made-up list in which the entries are recorded, and which has no live records.
func listRecording(entries []Entry, hash func(string) uint32) List {
	records := map[Fact]rescind.Record{}
	l := List{
		hash: hash,
		record: func(name uint32, field int) (rescind.Record, bool) {
			r, isHeld := records[Fact{Name: name, Field: field}]
			return r, isHeld
		},
	}
	apply := func(facts []Fact) {
		for _, fact := range facts {
			slot := Fact{Name: fact.Name, Field: fact.Field}
			records[slot] = recordfmt.FactRecord(rescind.Digest{}, records[slot], fact.Value)
		}
	}

	// The entries may come from a database, which keeps the row of a renamed issuer's former name. The present entry has
	// that name as an alias. Entries with more aliases are recorded later, so the present entry wins.
	byAliases := func(a, b Entry) int { return len(a.Aliases) - len(b.Aliases) }
	for _, e := range slices.SortedStableFunc(slices.Values(entries), byAliases) {
		apply(DueWindows(l, Rows{}, []Entry{e}, time.Unix(always, 0)))
		apply(Due(l, []Entry{e}))
	}

	// Two entries may have each other as aliases, and the later one has then overwritten the other's claims. Give each
	// name the claims of its own entry again, because that entry has stored the records under it.
	for _, e := range entries {
		e.Aliases = nil
		apply(l.claimsOf(e, everyScope))
	}
	return l
}

// CompletedBy returns l with further facts, which come from the rows that an earlier release has used. Such a release
// records no issuers, so its rows are the only description of its logouts. A row counts only if its name is neither
// active nor retired in l.
func (l List) CompletedBy(r Rows) List {
	isNeedless := func(e Entry) bool { return !slices.Contains(r.Used, e.Name) || l.isRecorded(l.hash(e.Name)) }
	rows := slices.DeleteFunc(slices.Clone(r.Entries), isNeedless)
	if len(rows) == 0 {
		return l
	}

	completed, ofRows := l, listRecording(rows, l.hash)
	completed.record = func(name uint32, field int) (rescind.Record, bool) {
		if l.isRecorded(name) {
			return l.record(name, field)
		}
		return ofRows.record(name, field)
	}
	return completed
}

// isRecorded reports whether the name with this hash is active or retired.
func (l List) isRecorded(name uint32) bool {
	_, isHeld := l.record(name, currentName)
	return isHeld
}

// value returns the value of a field, or 0 if the list has no such fact.
func (l List) value(name uint32, field int) uint32 {
	r, _ := l.record(name, field)
	return recordfmt.FactValue(r)
}

// Version changes whenever the recorded issuers do. It is 0 if the list has recorded none.
func (l List) Version() int64 {
	r, _ := l.record(wholeList, currentName)
	return int64(r.IssuedBefore)
}

// IsActive reports whether name is recorded, and not retired.
func (l List) IsActive(name string) bool { return l.value(l.hash(name), currentName) != retired }

// StoresUnder reports whether present is the current name of the issuer that has name as its name or alias.
func (l List) StoresUnder(name, present string) bool {
	return l.value(l.hash(name), currentName) == l.hash(present)
}

// IsRenamed reports whether name is an alias, so that its issuer stores new records under another name.
func (l List) IsRenamed(name string) bool { return l.IsActive(name) && !l.StoresUnder(name, name) }

// IsRetired reports whether a change has given name up.
func (l List) IsRetired(name string) bool { return l.isRecorded(l.hash(name)) && !l.IsActive(name) }

func (l List) isLive(name uint32) bool { return l.Live[name].Records > 0 }

// HasRecords reports whether any issuer has live records.
func (l List) HasRecords() bool {
	count := len(l.Live)
	for _, name := range recordfmt.InternalIssuers() {
		if l.isLive(l.hash(name)) {
			count--
		}
	}
	return count > 0
}

// HasRecordsUnder reports whether programs have stored live records under name. The revocation of a whole issuer does
// not count, because an operator may store it under any name.
func (l List) HasRecordsUnder(name string) bool { return l.hasRecordsUnder(l.hash(name)) }

func (l List) hasRecordsUnder(name uint32) bool {
	return l.Live[name].Scopes&^(1<<rescind.ScopeIss) != 0
}

// namesWithRecords returns the hashes of the names for which HasRecordsUnder holds, apart from Rescind's own.
func (l List) namesWithRecords() []uint32 {
	live := maps.Clone(l.Live)
	for _, name := range recordfmt.InternalIssuers() {
		delete(live, l.hash(name))
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(live)), func(name uint32) bool { return !l.hasRecordsUnder(name) })
}

func (l List) hashOfClaim(claim string) uint32 {
	if claim == "" {
		return 0
	}
	return l.hash("claim " + claim)
}

func (l List) hashOfAliasSet(e Entry) uint32 {
	if len(e.Aliases) == 0 {
		return 0
	}
	return l.hash("names " + strings.Join(slices.Sorted(slices.Values(e.names())), "\x00"))
}

// Due returns the facts that a member must store to record the entries, and to retire the names whose hashes are in
// retire. It leaves out the facts that the list already has.
func Due(l List, entries []Entry, retire ...uint32) []Fact {
	var facts []Fact
	for _, name := range retire {
		facts = append(facts, Fact{Name: name, Field: currentName, Value: retired})
	}
	for _, e := range entries {
		own, aliases := l.hash(e.Name), l.hashOfAliasSet(e)
		facts = append(facts, l.claimsOf(e, everyScope)...)
		for _, name := range e.names() {
			facts = append(facts,
				Fact{Name: l.hash(name), Field: aliasSet, Value: aliases},
				Fact{Name: l.hash(name), Field: currentName, Value: own})
		}
		if e.TakesNoIss {
			facts = append(facts, Fact{Name: noIss, Field: currentName, Value: own})
		}
	}
	return l.missing(facts)
}

// DueClaims is Due for only those claims of e on which a record of this scope depends.
func DueClaims(l List, e Entry, scope rescind.Scope) []Fact {
	return l.missing(l.claimsOf(e, func(of rescind.Scope) bool { return of == scope }))
}

func everyScope(rescind.Scope) bool { return true }

func (l List) claimsOf(e Entry, isWanted func(rescind.Scope) bool) (facts []Fact) {
	for field, claim := range Claims {
		if !isWanted(claim.Scope) {
			continue
		}
		for _, name := range e.names() {
			facts = append(facts, Fact{Name: l.hash(name), Field: field, Value: l.hashOfClaim(e.Claims[field])})
		}
	}
	return facts
}

// missing returns those facts that the list does not have yet. If there are any, it appends the fact that changes
// [List.Version].
func (l List) missing(facts []Fact) []Fact {
	facts = slices.DeleteFunc(facts, func(f Fact) bool {
		isFirstMention := f.Field == currentName && !l.isRecorded(f.Name) // A name that only a row has can be retired too.
		return l.value(f.Name, f.Field) == f.Value && !isFirstMention
	})
	if len(facts) == 0 {
		return nil
	}
	return append(facts, Fact{Name: wholeList, Field: currentName, Value: facts[0].Name})
}
