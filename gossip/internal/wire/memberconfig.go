package wire

import (
	"encoding/binary"
	"slices"
)

// Bounds of a list of named members. A name that fits keeps a heartbeat within a
// datagram.
const (
	MaxMembers    = 9
	MaxMemberName = 64
	maxEntries    = 2 * MaxMembers // the members of a list and of the one before
)

// ClusterID tells clusters apart that share a name and a key: 128 random bits,
// made when the first members found one. Zero: none yet.
type ClusterID [16]byte

// Incarnation is one data folder under a member's name. A folder that was wiped or
// replaced comes back as a later one.
type Incarnation struct {
	Number uint64 // 0: none is known
	Origin Origin // 0: whatever folder comes next; all up to Number are void
}

// Before reports whether j replaces i.
func (i Incarnation) Before(j Incarnation) bool {
	return i.Number < j.Number || i.Number == j.Number && i.Origin < j.Origin
}

// MemberConfig is what a named member says beside its version vector, in heartbeats and
// acknowledgements: who the members are, in which incarnations it knows them, and
// whether it may be counted itself. Everything in it is durable at its sender.
type MemberConfig struct {
	Cluster   ClusterID
	List      uint64 // the number of the list of members; 0: not founded yet
	Caught    bool   // it has held durably, since it learned of the list, what a majority of the one before said
	Whole     bool   // its folder has not forgotten what it acknowledged, as far as the folder says
	Sure      bool   // so many have checked, in its present life, that the folder did not go back, that it counts
	Before    bool   // its folder holds something from before the members were named
	Bootstrap bool   // it may found the cluster with a majority
	Number    uint64 // of its own incarnation; 0: it has none yet
	Vote      Origin // whom it would have found the cluster; 0: nobody yet
	Entries   []Entry
}

// Entry is one name of a Roll.
type Entry struct {
	Name             string
	InList, InBefore bool // in the list, and in the one before it while that one still counts
	Known            Incarnation
	Checked          bool // in its present life it states no less than it did before, as far as the sender remembers
}

// known returns the incarnation of a name that the sender knows.
func (r *MemberConfig) Known(name string) Incarnation {
	for _, e := range r.Entries {
		if e.Name == name {
			return e.Known
		}
	}
	return Incarnation{}
}

// counts reports whether sets of members may be made with the sender. A nil r has none.
func (r *MemberConfig) IsVoter() bool { return r != nil && r.Whole && r.Sure }

// checked reports whether the sender has found that what a name states is no less than
// it was.
func (r *MemberConfig) HasChecked(name string) bool {
	return slices.ContainsFunc(r.Entries, func(e Entry) bool { return e.Name == name && e.Checked })
}

// lists returns the names of the list and of the one before, nil if that one no
// longer counts.
func (r *MemberConfig) Lists() (names, before []string) {
	for _, e := range r.Entries {
		if e.InList {
			names = append(names, e.Name)
		}
		if e.InBefore {
			before = append(before, e.Name)
		}
	}
	return names, before
}

func appendRoll(b []byte, r *MemberConfig) []byte {
	if r == nil {
		return append(b, 0)
	}
	b = append(append(b, 1), r.Cluster[:]...)
	b = binary.AppendUvarint(b, r.List)
	b = appendBool(appendBool(appendBool(appendBool(appendBool(b, r.Caught), r.Whole), r.Sure), r.Before), r.Bootstrap)
	b = binary.AppendUvarint(b, r.Number)
	b = binary.BigEndian.AppendUint64(b, uint64(r.Vote))
	b = append(b, byte(len(r.Entries)))
	for _, e := range r.Entries {
		b = append(append(b, byte(len(e.Name))), e.Name...)
		b = appendBool(appendBool(appendBool(b, e.InList), e.InBefore), e.Checked)
		b = binary.AppendUvarint(b, e.Known.Number)
		b = binary.BigEndian.AppendUint64(b, uint64(e.Known.Origin))
	}
	return b
}

func (r *reader) roll() *MemberConfig {
	if !r.bool() {
		return nil
	}
	var m MemberConfig
	copy(m.Cluster[:], r.take(len(m.Cluster)))
	m.List = r.uvarint()
	m.Caught, m.Whole, m.Sure, m.Before, m.Bootstrap = r.bool(), r.bool(), r.bool(), r.bool(), r.bool()
	m.Number, m.Vote = r.uvarint(), Origin(r.uint64())
	n := int(r.byte())
	r.failed = r.failed || n > maxEntries
	for range n {
		if r.failed {
			return nil
		}
		e := Entry{Name: string(r.take(int(r.byte())))}
		e.InList, e.InBefore, e.Checked = r.bool(), r.bool(), r.bool()
		e.Known = Incarnation{r.uvarint(), Origin(r.uint64())}
		last := len(m.Entries) - 1
		r.failed = r.failed || e.Name == "" || len(e.Name) > MaxMemberName || last >= 0 && m.Entries[last].Name >= e.Name
		m.Entries = append(m.Entries, e)
	}
	return &m
}
