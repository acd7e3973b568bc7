package main

import (
	"context"
	"slices"

	"rescind/cluster"
	"rescind/cmd/node/config"
)

// prepareMembers passes a changed cluster.members to the node. A list that appears or disappears needs a restart, which
// the reloader reports.
func (f *service) prepareMembers(c *config.Config) (func(), error) {
	names := c.Cluster.Members
	member, isMember := f.node.(*cluster.Node)
	keepsList := len(f.reloader.started.Cluster.Members) > 0 && len(names) > 0
	if !isMember || !keepsList || slices.Equal(names, f.reloader.config().Cluster.Members) {
		return func() {}, nil
	}
	return func() {
		if err := member.SetMembers(context.Background(), names); err != nil {
			f.log.Error("cannot apply the new cluster.members; restart the node", "error", err)
		}
	}, nil
}
