package transport

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"rescind/gossip/internal/survey"
)

// Census returns nil if every other member's messages would reach this node through NATS.
//
// Deprecated: Use [NATS.Survey].
func (n *NATS) Census(ctx context.Context, _ []Node) error { return n.Survey(ctx) }

// Census returns nil if the address of each seed and each live member refuses connections, or belongs to this node or
// to one of the heard nodes.
//
// Deprecated: Use [Memberlist.Survey].
func (m *Memberlist) Census(ctx context.Context, heard []Node) (err error) {
	reached, members := []survey.Origin{survey.Origin(m.cfg.Node)}, []survey.Origin(nil)
	for _, node := range heard {
		reached = append(reached, survey.Origin(node))
	}
	for _, member := range m.roster.reachable() {
		members = append(members, survey.Origin(member.peer.Node))
	}
	s := m.Survey(ctx, reached, members)
	for _, seed := range s.Seeds {
		err = errors.Join(err, seed.Error)
	}
	for address, seen := range s.Sightings {
		if seen.Response != survey.Refused && !slices.Contains(reached, seen.Origin) {
			err = errors.Join(err, fmt.Errorf("%s %v", address, seen.Response))
		}
	}
	return err
}
