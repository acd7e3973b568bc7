package exchange

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"errors"
	"strings"

	"rescind/guard"
	"rescind/token"
)

func (a *App) CheckJWT(ctx context.Context, raw string) (Old, error) {
	verified, err := a.Guard.CheckRefresh(ctx, raw)
	if err != nil {
		return Old{}, err
	}
	signed := raw[:strings.LastIndex(raw, ".")] // One JWT can have several valid signatures.
	id := sha256.Sum256([]byte(signed))
	return Old{ID: id, User: verified.Token.Subject, IssuedAt: verified.Token.IssuedAt.Time()}, nil
}

func (a *App) CheckRow(ctx context.Context, raw string) (Old, error) {
	const find = "SELECT user_id, created_at, expires_at FROM refresh_tokens WHERE hash = $1"
	hash := sha256.Sum256([]byte(raw))
	claims := guard.Claims{Raw: raw}
	err := a.DB.QueryRowContext(ctx, a.sql(find), hash[:]).Scan(&claims.User, &claims.IssuedAt, &claims.ExpiresAt)
	if errors.Is(err, sql.ErrNoRows) {
		return Old{}, token.ErrRevoked
	}
	if err != nil {
		return Old{}, err
	}
	return Old{ID: hash, User: claims.User, IssuedAt: claims.IssuedAt}, a.Guard.CheckClaims(ctx, claims)
}
