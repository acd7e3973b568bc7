package token

import "rescind/internal/protocol/recordfmt"

// assignRoles tells the node what the records under the issuer names of t mean to an operator. A record shows only a
// hash of its issuer's name, so the node cannot derive these names by itself.
func (t *trusted) assignRoles(all []issuerName) {
	node := t.holdings
	if node == nil {
		return
	}

	for _, uri := range t.PublishedLists {
		node.AssignRole(uri, recordfmt.Deed)
	}
	for _, n := range all {
		node.AssignRole(n.name, recordfmt.Deed)
		node.AssignRole(n.standIn, recordfmt.Companion)
		for _, name := range markerIssuers(n.name) {
			node.AssignRole(name, recordfmt.Bookkeeping)
		}
	}
}
