// Package admin is what administrators ask of a node over HTTP: to revoke by name or by
// token, one or many, to save and restore, to explain a refusal, and to show the cluster.
//
// It guarantees:
//   - A request that is wrong is refused before anything is written.
//   - Of many revocations each has an answer of its own, and one that fails stops no other.
//   - No answer and no line of the log holds a token.
//
// Who is an administrator is for package access to say, before a request comes here.
package admin

import (
	"context"
	"iter"
	"log/slog"
	"time"

	"rescind/cluster"
	"rescind/httpapi/diagnosis"
	"rescind/httpapi/revoke"
)

// Node is what administrators may see of any node; *cluster.Node is one. It may also be an
// Archive, and one of named members.
type Node interface {
	Status() cluster.Status
	Watch(ctx context.Context) iter.Seq[cluster.Event]
}

// Endpoints answer by the settings of one moment. Their fields do not change.
type Endpoints struct {
	*revoke.Revoker
	Node Node

	Issuer      string        // stands in for an iss that a revocation leaves out; "": none does
	MaxLifetime time.Duration // of a token, which no revocation may outlast; a follower uses ClusterLifetime

	Version  string
	Settings func() diagnosis.Settings  // nil: they are fixed
	Problems func() []diagnosis.Problem // what is wrong right now

	Draining func() bool
	Drained  context.Context // ends when the node is about to close
	Log      *slog.Logger
}
