// Package admin implements the HTTP endpoints for administrators. They revoke by identifier or by token, singly or
// in bulk, suspend subjects, back up and restore, explain why a token is refused, and show the cluster.
//
// This package is not for applications, which use [rescind/guard].
//
// The package guarantees:
//   - An invalid request is refused before anything is written.
//   - In a bulk request each revocation gets its own result, and one failure does not stop the others.
//   - No response and no log line contains a token.
//
// Package access authenticates the administrator before a request reaches this package.
package admin

import (
	"context"
	"io"
	"iter"
	"log/slog"
	"time"

	"rescind/cluster"
	"rescind/internal/server/diagnosis"
	"rescind/internal/server/revoke"
)

// Node is what the admin endpoints need of a member or a follower. *cluster.Node documents the methods.
type Node interface {
	Status() cluster.Status
	Watch(ctx context.Context) iter.Seq[cluster.Event]
	Backup(ctx context.Context, w io.Writer) (records int, err error)
}

// Member has the methods that a follower lacks. *cluster.Node implements and documents them.
type Member interface {
	Restore(ctx context.Context, r io.Reader) (cluster.Restored, error)
	RestoreRetired(ctx context.Context, r io.Reader) (cluster.Restored, error)
	AcceptLoss(ctx context.Context) error
	Forget(ctx context.Context, name string) error
	InMemory() bool
}

var _ Member = (*cluster.Node)(nil)

// Endpoints holds the handlers for one version of the settings. Its fields must not change once it is in use.
type Endpoints struct {
	*revoke.Revoker
	Node   Node
	Member Member // Member is nil at a follower, and the endpoints that need it then answer 501.

	Issuer      string        // the default for revocations that omit iss; "" means none
	MaxLifetime time.Duration // the longest lifetime of a token or revocation; a follower uses ClusterLifetime

	Version  string
	Settings func() diagnosis.Settings  // nil means that the settings are never reloaded
	Status   func() cluster.Status      // returns the status of the node and its verifier
	Problems func() []diagnosis.Problem // returns the node's current problems

	Draining func() bool
	Drained  context.Context // ends when the node starts to shut down
	Log      *slog.Logger
}
