// Package logout is the use case "revoke", whichever interface is asked for it: a
// handler, a poller of security events, or a page of the dashboard.
//
// It guarantees that whatever is revoked through it has a line in the audit log, with
// who asked and what became of it, that what is refused has one, too, and that
// receivers of security events are told of what stands. The log shows a digest in
// place of the identifier: identifiers may be personal data, and a jti may be guessed
// from.
package logout

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"rescind"
	"rescind/internal/problem"
)

// LocalWait bounds a revocation that waits for no other node: a disk may hang.
const LocalWait = 10 * time.Second

// Node is what holds revocations; *cluster.Node is one.
type Node interface {
	// Revoke returns once the revocation is durable here and on as many other nodes
	// as were asked for. If ctx ends between the two, it returns the receipt together
	// with rescind.ErrUnconfirmed.
	Revoke(context.Context, rescind.Revocation, rescind.Ack) (rescind.Receipt, error)
}

// digester is a Node that tells under what name it holds a key.
type digester interface {
	Digest(rescind.Key) rescind.Digest
}

// Service revokes on one node. Its fields do not change while it is used, and it is
// safe for concurrent use.
type Service struct {
	Node Node
	Log  *slog.Logger

	// AckTimeout is how long other nodes may take where a Request does not say.
	AckTimeout time.Duration

	// Complete returns a revocation so that it ends all that it names, and what is to be
	// revoked before it for that. nil means that each does as it is.
	Complete func(rescind.Revocation) (whole rescind.Revocation, before []rescind.Revocation)

	// Announce tells others of what was revoked. It waits for nothing. nil means that
	// nobody is told.
	Announce func(rescind.Revocation, rescind.Receipt, Origin)
}

// Request is one revocation and who asks for it.
type Request struct {
	rescind.Revocation

	// Before is revoked first. It needs no acknowledgement of its own: whoever has
	// acknowledged Revocation has it, too, since the revocations of a node are
	// numbered and held without a gap.
	Before []rescind.Revocation

	// Announced is what others are told has been revoked, where Revocation has a name that means
	// nothing to them. The audit log then has one line, about that. The zero value means Revocation.
	Announced rescind.Key

	// AsItIs leaves out what Service.Complete would add.
	AsItIs bool

	// Ack says on how many nodes the revocation must be durable, and Timeout how long
	// to wait for them; 0 means Service.AckTimeout, or LocalWait for rescind.AckLocal.
	Ack     rescind.Ack
	Timeout time.Duration

	// For the audit log: why, the name of who asks ("" where a token is all that is
	// known), from what address, and by what endpoint.
	Reason, Caller, Remote, Endpoint string

	Origin Origin
}

// Origin says by what security event a revocation came about, so that it is not told
// to whoever sent that. The zero value means by none.
type Origin struct {
	Issuer string
	Txn    string // names the transaction across all that tell of it

	NewPassword bool // the subject has changed its password, which receivers are told as well
}

// Outcome is a receipt. Confirmed is false where fewer nodes than asked for
// acknowledged in time; the revocation stands all the same.
type Outcome struct {
	rescind.Receipt
	Confirmed bool
}

// Revoke makes a revocation. It goes on when ctx ends: a browser that logs out and
// closes the page must be logged out.
func (s *Service) Revoke(ctx context.Context, req Request) (Outcome, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.wait(req))
	defer cancel()
	if s.Complete != nil && !req.AsItIs {
		whole, before := s.Complete(req.Revocation)
		req.Revocation, req.Before = whole, append(slices.Clip(req.Before), before...)
	}
	var first errgroup.Group // at once, so that they share a commit
	for _, rev := range req.Before {
		first.Go(func() error {
			_, err := s.revoke(ctx, req, rev, rescind.AckLocal)
			return err
		})
	}
	if err := first.Wait(); err != nil {
		return Outcome{}, err
	}
	out, err := s.revoke(ctx, req, req.Revocation, req.Ack)
	if err == nil && s.Announce != nil {
		req.Key = cmp.Or(req.Announced, req.Key)
		s.Announce(req.Revocation, out.Receipt, req.Origin)
	}
	return out, err
}

// revoke makes one record and audits it. One that is unconfirmed stands, so that is not an error.
func (s *Service) revoke(ctx context.Context, req Request, rev rescind.Revocation, ack rescind.Ack) (Outcome, error) {
	receipt, err := s.Node.Revoke(ctx, rev, ack)
	out := Outcome{receipt, err == nil}
	if errors.Is(err, rescind.ErrUnconfirmed) {
		err = nil
	}
	switch {
	case req.Announced == rescind.Key{} || err != nil:
		s.audit(ctx, req, rev, out, err)
	case rev.Key == req.Key:
		about := out
		if d, ok := s.Node.(digester); ok {
			about.Digest = d.Digest(req.Announced)
		}
		s.audit(ctx, req, rescind.Revocation{Key: req.Announced}, about, nil)
	}
	return out, err
}

func (s *Service) wait(req Request) time.Duration {
	switch {
	case req.Timeout > 0:
		return req.Timeout
	case req.Ack == rescind.AckLocal:
		return LocalWait
	}
	return s.AckTimeout
}

// audit writes who revoked what and what became of it.
func (s *Service) audit(ctx context.Context, req Request, rev rescind.Revocation, out Outcome, err error) {
	attrs := []slog.Attr{
		slog.String("endpoint", req.Endpoint),
		slog.String("caller", req.Caller),
		slog.String("remote", req.Remote),
		slog.String("scope", rev.Scope.String()),
		slog.String("reason", req.Reason),
	}
	if err != nil {
		attrs = append(attrs, slog.String("problem", problem.Of(err).Name))
		s.Log.LogAttrs(ctx, slog.LevelWarn, "revocation not accepted", attrs...)
		return
	}
	attrs = append(attrs,
		slog.String("digest", out.Digest.String()),
		slog.Time("expires_at", out.ExpiresAt),
		slog.String("version", out.Version),
		slog.Bool("confirmed", out.Confirmed),
		slog.Int("acknowledged", len(out.Acknowledged)),
		slog.Int("missing", len(out.Missing)),
		slog.Float64("window_ms", float64(out.Window().Microseconds())/1000),
	)
	s.Log.LogAttrs(ctx, slog.LevelInfo, "revoked", attrs...)
}
