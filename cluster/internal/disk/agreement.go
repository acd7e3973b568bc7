package disk

import (
	"time"

	"rescind"
	"rescind/cluster/internal/store"
	"rescind/gossip"
)

// disks has the methods of store.Agreement and store.Quorum that named and open clusters share.
type disks struct {
	cfg    Config
	member store.Member
}

func (disks) Step(*gossip.Core) {}

func (disks) Positions(core *gossip.Core) ([]gossip.StreamProgress, bool) {
	return core.Held(), core.Gapless()
}

func (disks) Voters(_ rescind.Ack, listed map[gossip.Origin]string) map[gossip.Origin]string {
	return listed
}

func (disks) HandOver(_ time.Duration, isAcknowledged bool) string {
	if isAcknowledged {
		return ""
	}
	return "they are on disk and will replicate when the node returns"
}

// Obstacle holds a write back until a peer counts this node, and for some levels until it has met one; see openDisks.
func (d disks) Obstacle(level rescind.Ack) string {
	v := d.member.View()
	mustMeetPeer := d.cfg.ExpectsPeers && !d.cfg.Bootstrap
	switch {
	case v == nil || !d.cfg.HasPeers:
		return ""
	case !v.Counted:
		return "no current member has answered this node since it started, so the cluster does not count its " +
			"acknowledgements yet"
	case store.DependsOnMembers(level) && mustMeetPeer && !v.MetPeer:
		return "this node has not met another member yet, so it cannot confirm ack all or majority"
	}
	return ""
}
