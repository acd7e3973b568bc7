package wire

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// These limits apply to a list of named members. They keep a heartbeat within one datagram.
const (
	MaxMembers    = 9
	MaxMemberName = 64
	maxEntries    = 2 * MaxMembers // the members of the current list and of the previous list
)

// ClusterID distinguishes clusters that share a name and a key. It consists of 128 random bits, which are chosen
// when the cluster is bootstrapped. Zero means that the cluster has no identity yet.
type ClusterID [16]byte

// Incarnation identifies one data directory that has been used under a member's name. A member whose directory was
// wiped or replaced returns as a later incarnation.
type Incarnation struct {
	Number uint64 // Number is 0 if no incarnation is known.
	// Origin identifies the data directory. An Origin of 0 with a nonzero Number marks a rollback: the member's earlier
	// incarnations are invalid, and its next data directory is not known yet.
	Origin Origin
}

// Before reports whether i is an earlier incarnation than j. The origin breaks a tie between equal numbers.
func (i Incarnation) Before(j Incarnation) bool {
	return i.Number < j.Number || i.Number == j.Number && i.Origin < j.Origin
}

// MemberConfig is the member configuration that a named member reports in heartbeats and acknowledgements. It lists
// the members and their known incarnations, and states whether the sender may vote. The sender has stored
// everything in it durably.
type MemberConfig struct {
	Cluster ClusterID
	List    uint64 // the number of the member list; 0 before bootstrap
	// Caught is set once the sender has caught up after a change of the member list. Since learning of the new list, it
	// has stored everything that a majority of the previous list reported.
	Caught bool
	// Intact is set if the sender's data directory has lost nothing that it acknowledged, as far as the sender knows.
	Intact bool
	// Cleared is set once enough peers have verified that the sender's data directory was not rolled back to an old copy.
	// They must verify this again after every start of the sender.
	Cleared bool
	// HasDynamicRecords is set if the sender's data directory has records that were stored under dynamic membership.
	HasDynamicRecords bool

	Bootstrap bool   // The sender may bootstrap the cluster with a majority instead of all members.
	Number    uint64 // the number of the sender's incarnation, or 0 if it has none yet
	Vote      Origin // the node for which the sender voted to bootstrap the cluster, or 0
	Entries   []Entry

	// Skipped is how many of the numbers just below List went to proposals that the sender's proposal supersedes. It is
	// less than List. The encoding has no field for it, so it takes the place of Vote, which receivers read only while
	// List is 0. A real vote is a hash, and is therefore not less than List.
	Skipped uint64
}

// Entry describes one member in a MemberConfig. The field Known is the latest incarnation of that member that the
// sender has learned of.
type Entry struct {
	Name string
	// InList is set for a member of the current list. InBefore is set for a member of the previous list, until the
	// reconfiguration is complete.
	InList, InBefore bool
	Known            Incarnation
	// Checked is set if the sender has verified that the member's data directory was not rolled back to an old copy.
	// The sender repeats the check after each restart of the member. The member passes if it reports at least as much
	// progress as it did before the restart.
	Checked bool
}

// Known returns the latest incarnation of a member that the sender knows, or zero.
func (r *MemberConfig) Known(name string) Incarnation {
	for _, e := range r.Entries {
		if e.Name == name {
			return e.Known
		}
	}
	return Incarnation{}
}

// IsVoter reports whether the sender may be part of a majority. It returns false if r is nil.
func (r *MemberConfig) IsVoter() bool { return r != nil && r.Intact && r.Cleared }

// HasChecked reports whether the sender has verified that the named member was not rolled back.
func (r *MemberConfig) HasChecked(name string) bool {
	return slices.ContainsFunc(r.Entries, func(e Entry) bool { return e.Name == name && e.Checked })
}

// Lists returns the names in the current list and in the previous list. The previous list is nil outside a
// reconfiguration.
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

func appendMemberConfig(b []byte, r *MemberConfig) []byte {
	if r == nil {
		return append(b, 0)
	}
	b = append(append(b, 1), r.Cluster[:]...)
	b = binary.AppendUvarint(b, r.List)
	for _, flag := range [...]bool{r.Caught, r.Intact, r.Cleared, r.HasDynamicRecords, r.Bootstrap} {
		b = appendBool(b, flag)
	}
	b = binary.AppendUvarint(b, r.Number)
	b = binary.BigEndian.AppendUint64(b, cmp.Or(r.Skipped, uint64(r.Vote)))
	b = append(b, byte(len(r.Entries)))
	for _, e := range r.Entries {
		b = append(append(b, byte(len(e.Name))), e.Name...)
		b = appendBool(appendBool(appendBool(b, e.InList), e.InBefore), e.Checked)
		b = binary.AppendUvarint(b, e.Known.Number)
		b = binary.BigEndian.AppendUint64(b, uint64(e.Known.Origin))
	}
	return b
}

func (r *reader) memberConfig() *MemberConfig {
	if !r.Bool() {
		return nil
	}
	var m MemberConfig
	copy(m.Cluster[:], r.Take(len(m.Cluster)))
	m.List = r.Uvarint()
	m.Caught = r.Bool()
	m.Intact = r.Bool()
	m.Cleared = r.Bool()
	m.HasDynamicRecords = r.Bool()
	m.Bootstrap = r.Bool()
	m.Number = r.Uvarint()
	if m.Vote = r.origin(); uint64(m.Vote) < m.List {
		m.Skipped, m.Vote = uint64(m.Vote), 0
	}
	n := int(r.Byte())
	r.FailIf(n > maxEntries)
	for range n {
		if r.Failed() {
			return nil
		}
		e := Entry{Name: string(r.Take(int(r.Byte())))}
		e.InList = r.Bool()
		e.InBefore = r.Bool()
		e.Checked = r.Bool()
		e.Known = Incarnation{r.Uvarint(), r.origin()}
		last := len(m.Entries) - 1
		isValidName := e.Name != "" && len(e.Name) <= MaxMemberName
		isSorted := last < 0 || m.Entries[last].Name < e.Name
		r.FailIf(!isValidName || !isSorted)
		m.Entries = append(m.Entries, e)
	}
	return &m
}
