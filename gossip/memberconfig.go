package gossip

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// MemberConfigState is what a named member keeps in its folder, beside records and
// watermarks and in the same commits.
type MemberConfigState struct {
	Cluster ClusterID `json:"cluster"`

	// List numbers Names, from 1 when the cluster was founded. Before is the list
	// that Names replaced, until a majority of Names holds what a majority of
	// Before had acknowledged. Both are sorted.
	List   uint64   `json:"list"`
	Names  []string `json:"names"`
	Before []string `json:"before,omitempty"`
	Caught bool     `json:"caught,omitempty"`

	// Configured is the latest setting. Requested is true from a change of the setting until the list equals it.
	Configured []string `json:"configured"`
	Requested  bool     `json:"requested,omitempty"`

	// Whole: the folder has not forgotten what it acknowledged, so it counts.
	Whole bool `json:"whole"`

	// Opened says that the folder held something before its members were named.
	Opened bool `json:"opened,omitempty"`

	Number uint64                 `json:"number"` // of this folder's incarnation; 0: none yet
	Vote   Origin                 `json:"vote,omitempty"`
	Known  map[string]Incarnation `json:"known"`

	// Stated is what each other member last said to hold durably. One that says
	// less in the same folder has gone back to an older copy of it.
	Stated map[string]map[Origin]Position `json:"stated,omitempty"`
}

// Encode returns the stored form.
func (s MemberConfigState) Encode() []byte {
	b, err := json.Marshal(s)
	if err != nil {
		panic(err) // maps of strings and numbers only
	}
	return b
}

// DecodeMemberConfigState reads what Encode wrote.
func DecodeMemberConfigState(b []byte) (s MemberConfigState, err error) {
	if err := json.Unmarshal(b, &s); err != nil {
		return s, fmt.Errorf("read the state of the named members: %w", err)
	}
	if err := CheckMembers(s.Names); err != nil {
		return s, fmt.Errorf("read the state of the named members: %w", err)
	}
	return s, nil
}

func (s MemberConfigState) clone() MemberConfigState {
	s.Names, s.Before, s.Configured = slices.Clone(s.Names), slices.Clone(s.Before), slices.Clone(s.Configured)
	s.Known = maps.Clone(s.Known)
	s.Stated = maps.Clone(s.Stated) // the inner maps are replaced, never changed
	return s
}

// CheckMembers returns what is wrong with a sorted list of names: one, or three to
// nine, all different.
func CheckMembers(names []string) error {
	if len(names) != 1 && (len(names) < 3 || len(names) > MaxMembers) {
		return fmt.Errorf("%d names; a list of members has 1, or 3 to %d", len(names), MaxMembers)
	}
	for i, name := range names {
		switch {
		case name == "" || len(name) > MaxMemberName:
			return fmt.Errorf("the name %.80q has %d bytes; use 1 to %d", name, len(name), MaxMemberName)
		case i > 0 && names[i-1] == name:
			return fmt.Errorf("the name %q is listed twice", name)
		case i > 0 && names[i-1] > name:
			return errors.New("the names are not sorted")
		}
	}
	return nil
}
