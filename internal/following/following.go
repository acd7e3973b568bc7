// Package following opens a follower that asks its parent for proofs; see package proof. Such a follower's checks may
// wait briefly, which the API of package follower rules out.
package following

import (
	"context"
	"encoding/json"

	"rescind/follow/follower"
	"rescind/internal/proof"
	"rescind/internal/replica"
)

// Node is a follower whose checks wait for an overdue proof, for at most 500 ms.
type Node struct {
	*follower.Node
	gate *proof.Gate
}

// Start is like follower.Start. The node calls onSettings with the recorded settings of each of the parent's issuers,
// before it is ready and whenever they change. It does not call it if the parent states none. onSettings may be nil,
// and must not block.
func Start(cfg follower.Config, onSettings func(texts map[string]string)) (*Node, error) {
	gate := proof.NewGate(replica.SteadyClock)
	decode := func(text string) {
		var texts map[string]string
		err := json.Unmarshal([]byte(text), &texts)
		if err == nil && len(texts) > 0 && onSettings != nil {
			onSettings(texts)
		}
	}

	ctx := proof.WithRequest(context.Background(), proof.Request{Gate: gate, OnSettings: decode})
	node, err := follower.Open(ctx, cfg)
	if err != nil {
		return nil, err
	}
	return &Node{Node: node, gate: gate}, nil
}

// Promise returns nil while the node refuses every token whose logout has returned. Otherwise it returns one of the
// errors of package proof.
func (n *Node) Promise() error { return n.gate.Promise() }

// Waits returns how many checks have waited for a proof.
func (n *Node) Waits() uint64 { return n.gate.Waits() }
