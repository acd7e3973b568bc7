package host

import (
	"context"

	"rescind/internal/logout/issuertext"
	"rescind/internal/storage/issuerrow"
	"rescind/token"
)

// Link is what guard.Open needs of a node beyond guard.Backend. The zero value describes an application's own backend,
// and a node without peers.
type Link struct {
	// IsFollower is true if the node may be a follower, which can take the guard's lifetime from its parent. Only this
	// field is valid before the node has started.
	IsFollower bool

	// MayBeScript is true for package sqlguard, which scripts use. A script opens without its application's claims.
	MayBeScript bool

	// AwaitReady returns nil once the node is ready. It is nil if the node is ready from its start.
	AwaitReady func(context.Context) error

	// RecordSettings gives the node the guard's settings. A member keeps them in its database, and sends them to its
	// followers. A follower completes them with its parent's, and first gets them without a verifier. It is nil if the
	// node is neither.
	RecordSettings func(context.Context, *token.Verifier, issuertext.Entry)

	// Settings reads the settings in a member's database. It is nil without a database.
	Settings issuerrow.Reader

	// Parent compares a follower's settings with its parent's. It is nil at a member.
	Parent *issuertext.Comparison
}
