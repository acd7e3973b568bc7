package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"rescind/gossip"
	"rescind/internal/base/userfile"
)

// devMembersFile, in the data directory of 'rescind dev', holds the member list. The file is missing until a run
// names members, and empty once the cluster has become open.
const devMembersFile = "members"

func devNodeName(i int) string { return fmt.Sprintf("node%d", i+1) }

// devMembers returns the member list for a run of that many nodes on dir, or nil and the reason if the nodes must
// form an open cluster.
//
// A member list changes by one name at a time, while a majority of the previous list runs, but --nodes can jump to any
// number. When --nodes changes, the cluster therefore becomes open, and keeps every revocation. It stays open,
// because revocations that it accepts from then on may not be on a majority of the old members.
func devMembers(dir string, nodes int) (names []string, whyOpen string, err error) {
	for i := range nodes {
		names = append(names, devNodeName(i))
	}
	list, path := strings.Join(names, ","), filepath.Join(dir, devMembersFile)
	stored, err := os.ReadFile(path)
	switch {
	case err == nil && string(stored) == list:
		return names, "", nil
	case err == nil:
		names, list, whyOpen = nil, "", "--nodes has changed since this data directory was created"
	case !errors.Is(err, fs.ErrNotExist):
		return nil, "", fmt.Errorf("read the member list: %w", err)
	case gossip.CheckMembers(names) != nil:
		return nil, fmt.Sprintf("a member list has 1 name, or 3 to %d", gossip.MaxMembers), nil
	}
	if _, err := userfile.WriteAtomic(path, 0o600, strings.NewReader(list)); err != nil {
		return nil, "", fmt.Errorf("store the member list: %w", err)
	}
	return names, whyOpen, nil
}

// forgetAbsent makes the nodes of an open cluster stop waiting for those of an earlier run with a higher --nodes.
// Logouts would otherwise stay unconfirmed for an hour.
func (d *dev) forgetAbsent(ctx context.Context) error {
	if d.members != nil {
		return nil
	}
	running := map[string]bool{}
	for _, n := range d.started {
		running[n.Status().Origin] = true
	}
	for _, n := range d.started {
		for _, m := range n.Status().Members {
			if running[m.Origin] {
				continue
			}
			if err := n.Forget(ctx, m.Origin); err != nil {
				return err
			}
		}
	}
	return nil
}
