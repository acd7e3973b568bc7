package cluster

import "rescind"

// Explain looks up each claim of a verified token and returns the results in the order of rescind.Scopes. Like
// Check, it reads only memory, but it is meant for diagnosis rather than for the request path.
func (n *Node) Explain(t rescind.Token) []rescind.Finding { return n.replica.Explain(t) }

// Digest returns the keyed digest that identifies k in receipts, events and the audit log. It is the same on every
// node of the cluster.
func (n *Node) Digest(k rescind.Key) rescind.Digest { return n.replica.Digest(k) }
