package cluster

import "rescind"

// Explain returns what this node holds against each claim of a token whose
// signature has been verified, in the order of rescind.Scopes. It answers from
// memory like Check, but is for people who ask, not for requests.
func (n *Node) Explain(t rescind.Token) []rescind.Finding { return n.replica.Explain(t) }

// Digest returns the keyed digest by which receipts, events and the audit log name k. It is the
// same on every node of the cluster.
func (n *Node) Digest(k rescind.Key) rescind.Digest { return n.replica.Digest(k) }
