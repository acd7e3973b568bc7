package logout

import (
	"context"
	"log/slog"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/protocol/nodeapi"
)

// audit logs who asked for req.Revocation, and the result. The records of req.Before belong to that revocation, and
// their failure is its failure, so they get no lines of their own. began is when the work began.
func (s *Service) audit(ctx context.Context, req Request, began time.Time, receipt rescind.Receipt, err error) {
	if !s.Log.Enabled(ctx, slog.LevelWarn) {
		return // as for most logouts of a Batch
	}
	attrs := []slog.Attr{
		slog.String("endpoint", req.Endpoint),
		slog.String("caller", req.Caller),
		slog.String("remote", req.Remote),
		slog.String("scope", req.Scope.String()),
		slog.String("reason", req.Reason),
		slog.Float64("took_ms", millis(time.Since(began))), // window_ms leaves out a node that never answers.
	}
	stored, refused := req.Action.auditMessages()
	if !nodeapi.Stored(err) {
		attrs = append(attrs, slog.String("problem", problem.Of(err).Name))
		s.Log.LogAttrs(ctx, slog.LevelWarn, refused, attrs...)
		return
	}
	if d := s.Abilities.Digester; d != nil && req.Key == req.Announced {
		receipt.Digest = d.Digest(req.Announced)
	}
	attrs = append(attrs,
		slog.String("digest", receipt.Digest.String()),
		slog.Time("expires_at", receipt.ExpiresAt),
		slog.String("version", receipt.Version),
		slog.Bool("confirmed", err == nil),
		slog.Int("acknowledged", len(receipt.Acknowledged)),
		slog.Int("missing", len(receipt.Missing)),
		slog.Float64("window_ms", millis(receipt.Window())),
	)
	if err != nil && len(receipt.Missing) > 0 {
		attrs = append(attrs, slog.Any("missing_nodes", receipt.Missing))
	}
	if receipt.Reason != "" {
		attrs = append(attrs, slog.String("cause", receipt.Reason))
	}
	if len(receipt.Warnings) > 0 {
		attrs = append(attrs, slog.Any("warnings", receipt.Warnings))
	}
	s.Log.LogAttrs(ctx, slog.LevelInfo, stored, append(attrs, req.Action.auditAttrs(receipt)...)...)
}
