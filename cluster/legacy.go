package cluster

import (
	"fmt"
	"slices"
	"strings"

	"rescind"
	"rescind/internal/keys"
	"rescind/internal/recordfmt"
)

// This file handles legacy records, which the first release stored under a different digest.
// Members store and replicate them like other records, but not every release can look them up.

// legacyKeyCheck returns the value that the first release stored to detect a wrong cluster key.
func (c Config) legacyKeyCheck() [16]byte { return keys.Check(keys.OfLegacyDigests(c.Key, c.Cluster)) }

// legacyBlindMembers returns the names of the members whose release cannot look up legacy records.
func (n *Node) legacyBlindMembers() (names []string) {
	if v := n.view.Load(); v != nil {
		for _, m := range v.members {
			if m.Protocol != 0 && !m.ReadsLegacy && !m.Left {
				names = append(names, m.Name)
			}
		}
	}
	slices.Sort(names)
	return names
}

// checkRestorable returns an error if records include legacy records and some member cannot look them up. That
// member would keep accepting the revoked tokens.
func (n *Node) checkRestorable(records []rescind.Record) error {
	if !recordfmt.AnyLegacy(records) {
		return nil
	}
	if names := n.legacyBlindMembers(); len(names) > 0 {
		return &rescind.InvalidError{Field: "backup", Problem: fmt.Sprintf(
			"holds revocations of the first release, which the members %s cannot look up; "+
				"upgrade those members, then restore again", strings.Join(names, ", "))}
	}
	return nil
}

// legacyReport is what a node has last logged about its legacy records.
type legacyReport struct {
	held  bool
	blind []string
}

// reportLegacy logs any change in the state of legacy records since last, and then updates last.
func (n *Node) reportLegacy(last *legacyReport) {
	until := n.set.LegacyUntil()
	now := legacyReport{held: until != 0}
	if now.held {
		now.blind = n.legacyBlindMembers()
	}
	switch {
	case now.held && !last.held:
		n.log.Info("holding revocations of the first release: tokens are looked up under two digests, "+
			"and nodes and feed readers that know only one are refused", "until", until.Time())
	case !now.held && last.held:
		n.log.Info("all revocations of the first release have expired")
	}
	if len(now.blind) > 0 && !slices.Equal(now.blind, last.blind) {
		n.log.Error("members cannot look up the revocations of the first release, so they cannot catch up; "+
			"upgrade them", "members", now.blind)
	}
	*last = now
}
