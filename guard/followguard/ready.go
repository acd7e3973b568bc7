package followguard

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"rescind/follow/follower"
	"rescind/follow/stream"
)

// Open gives up if maxMistakes polls in a row find a mistake. One poll proves little, because a cached address
// may lead to another program.
const (
	lookEvery   = 250 * time.Millisecond
	maxMistakes = 12
)

// awaitReady returns nil once the node is ready. It waits for a parent that is down, so that the services can start in
// any order.
func awaitReady(ctx context.Context, node *follower.Node) error {
	looks := time.NewTicker(lookEvery)
	defer looks.Stop()

	mistakes := 0
	for {
		select {
		case <-node.Ready():
			return nil
		case <-ctx.Done():
			return fmt.Errorf("wait for the list: %w: %s", context.Cause(ctx), whyUnready(node.Status()))
		case <-looks.C:
		}

		trouble := node.Status().Trouble
		mistakes++
		if !isMistake(trouble) {
			mistakes = 0
		}
		if mistakes == maxMistakes {
			return fmt.Errorf("check cluster.follow and follow.key (RESCIND_CLUSTER_FOLLOW, RESCIND_FOLLOW_KEY): %s",
				trouble)
		}
	}
}

// isMistake reports whether the other side has another key, or speaks another protocol. A closed or silent connection
// is no mistake, because a proxy may answer like that while the parent is down.
func isMistake(trouble string) bool {
	signs := []string{stream.ErrForeign.Error(), "does not look like a TLS handshake", "no application protocol"}
	return slices.ContainsFunc(signs, func(sign string) bool { return strings.Contains(trouble, sign) })
}

func whyUnready(s follower.Status) string {
	const advice = "; the login service must run, and have follow.listen on the port in cluster.follow " +
		"(RESCIND_FOLLOW_LISTEN there, RESCIND_CLUSTER_FOLLOW here)"
	switch {
	case s.Trouble != "":
		return s.Trouble + advice
	case s.Parent == "":
		return "no parent has answered" + advice
	case s.ClockOff != 0:
		return fmt.Sprintf("this machine's clock is %v off from that of %s", s.ClockOff.Abs().Round(time.Second), s.Parent)
	}
	return s.Parent + " is still sending the list, or is not ready itself; see its log"
}
