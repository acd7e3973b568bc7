package cluster

import (
	"context"
	"log/slog"

	"rescind"
	"rescind/cluster/internal/store"
)

// tableClaims is the claimStore of a node with a database, where a unique key decides which claim is the first.
type tableClaims struct {
	tables store.Tables
	writer *writer
	log    *slog.Logger
}

func (c tableClaims) claim(ctx context.Context, p pendingUse) error {
	hasWon, winner, err := c.tables.Claim(ctx, p.record)
	if err != nil || hasWon {
		return err
	}
	p.record.IssuedBefore = winner
	c.writer.keepFirstUse(ctx, p.record, c.log)
	return rescind.ErrConsumed
}

func (c tableClaims) claimCounter(ctx context.Context, counter rescind.Record) error {
	hasWon, _, err := c.tables.Claim(ctx, counter)
	if err == nil && !hasWon {
		return rescind.ErrConsumed
	}
	return err
}

func (tableClaims) storesUses() bool { return true }
