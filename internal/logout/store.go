package logout

import (
	"context"

	"rescind"
	"rescind/internal/logout/records"
)

// Store makes the revocations in before, and then the revocation main with ack; see [records.Store].
func Store(
	ctx context.Context, n Node, ack rescind.Ack, main rescind.Revocation, before ...rescind.Revocation,
) (rescind.Receipt, error) {
	return records.Store(ctx, n, ack, main, before...)
}

// Stored reports whether a revocation that ended with err is durable on at least one member.
func Stored(err error) bool { return records.Stored(err) }
