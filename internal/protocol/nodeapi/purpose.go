package nodeapi

import "context"

// Purpose is the type of rescind.Revocation.Purpose. It is an alias, because package rescind imports no other package
// of this module.
type Purpose = uint8

const (
	// ForLogout is the purpose of a revocation for which a user waits. Any unknown value means the same.
	ForLogout Purpose = iota

	// ForImport is the purpose of a row of an import. No user waits for such a row, so a node does not send it urgently,
	// and does not wait until every replica enforces it.
	ForImport

	// ForRefresh is the purpose of a revocation that records the use of a refresh token. It ends no session, and a repeat
	// of the token passes for some seconds anyway, so a replica with a database does not wait until every replica
	// enforces it.
	ForRefresh

	// ForRotation is ForRefresh for a guard's Rotate, which succeeds without its records if it must. A node therefore
	// keeps those records out of the last quarter of its list, which logouts need.
	ForRotation

	// BeforeRotation is ForRotation for the counters that precede a rotation's main record. A member returns once such a
	// record is in effect, and stores it in one commit with the next record.
	BeforeRotation
)

// IsRotation reports whether a guard's Rotate writes the records with this purpose.
func IsRotation(p Purpose) bool { return p == ForRotation || p == BeforeRotation }

type urgentUseKey struct{}

// AsUrgentUse makes a replica in memory treat the use of a one-time token like a logout: the call waits briefly until
// every replica knows of the use. Other uses do not wait, because a DPoP proof is one for each request.
//
// The mark is in the context because the released method Consume has no argument that could carry it through a
// wrapper of the node.
func AsUrgentUse(ctx context.Context) context.Context {
	return context.WithValue(ctx, urgentUseKey{}, true)
}

// IsUrgentUse reports whether ctx comes from AsUrgentUse.
func IsUrgentUse(ctx context.Context) bool { return ctx.Value(urgentUseKey{}) != nil }
