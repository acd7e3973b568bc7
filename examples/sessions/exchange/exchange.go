// Package exchange is the recipe of docs/reference/existing-logins.md, which turns old refresh tokens into sessions.
//
// Copy these four files:
//
//   - exchange.go: call Refresh from your present refresh route.
//   - old.go: set App.CheckOld to CheckJWT or CheckRow. Adapt the query to your table. MySQL's driver needs
//     parseTime=true for it.
//   - logout.go: keep your present logout route, and call Logout there, before the route deletes any row of yours. The
//     guard's own logout would end an old token, but not the session for which that token was exchanged.
//   - others.go: to make "sign out others" end the devices with old tokens too, serve that route yourself. Pass
//     EndOthers the field Token of the verified access token.
package exchange

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"database/sql"
	"errors"
	"regexp"
	"time"

	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/token"
)

type App struct {
	DB       *sql.DB
	IsMySQL  bool
	Guard    *guard.Guard
	Sessions *sessions.Manager
	CheckOld func(ctx context.Context, raw string) (Old, error) // CheckJWT or CheckRow
}

// Old is an old refresh token that is still valid.
type Old struct {
	ID       [sha256.Size]byte
	User     string
	IssuedAt time.Time
}

// Refresh takes a new or an old refresh token. Pass it sessions.From(r), and pass its results to Sessions.Respond.
func (a *App) Refresh(ctx context.Context, raw string, options sessions.Options) (sessions.Tokens, error) {
	tokens, err := a.Sessions.Refresh(ctx, raw)
	if !errors.Is(err, token.ErrMalformed) {
		return tokens, err
	}

	first, err := a.firstToken(ctx, raw, options)
	if err != nil {
		return sessions.Tokens{}, err
	}
	return a.Sessions.Refresh(ctx, first)
}

// firstToken returns the first refresh token of the one session that an old token gets.
func (a *App) firstToken(ctx context.Context, raw string, options sessions.Options) (string, error) {
	for {
		// The session is dated early, so that it also ends with a logout that has yet to reach this replica.
		options.AuthenticatedAt = time.Now().Add(-10 * time.Second)
		old, err := a.CheckOld(ctx, raw)
		if err != nil {
			return "", err
		}
		if old.IssuedAt.After(options.AuthenticatedAt) {
			options.AuthenticatedAt = old.IssuedAt
		}

		first, err := a.storedToken(ctx, old, raw)
		if first != "" || err != nil {
			return first, err
		}
		if err := a.tryLogin(ctx, old, raw, options); err != nil {
			return "", err
		}
	}
}

// storedToken returns "" if the old token has no session yet.
func (a *App) storedToken(ctx context.Context, old Old, raw string) (string, error) {
	var encrypted []byte
	err := a.DB.QueryRowContext(ctx, a.sql("SELECT token FROM exchanges WHERE id = $1"), old.ID[:]).Scan(&encrypted)
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return "", err
	}
	if encrypted == nil {
		return "", nil
	}

	first, err := cipherOf(raw).Open(nil, nil, encrypted, nil)
	if err != nil {
		return "", token.ErrRevoked // Logout has filled the row, or the JWT has another signature than at its exchange.
	}
	return string(first), nil
}

// tryLogin logs in and stores the session's token, unless another request has claimed that work. Only one request may
// log in, because each login can displace a device. The claim expires, in case its replica crashes.
func (a *App) tryLogin(ctx context.Context, old Old, raw string, options sessions.Options) error {
	if err := a.addRow(ctx, old.ID[:]); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	const claim = "UPDATE exchanges SET claimed_at = $1 WHERE id = $2 AND claimed_at < $3 AND token IS NULL"
	now := time.Now().Unix()
	claimed, err := a.exec(ctx, claim, now, old.ID[:], now-15)
	if !claimed {
		time.Sleep(50 * time.Millisecond)
		return err
	}
	defer a.exec(ctx, "UPDATE exchanges SET claimed_at = 0 WHERE id = $1 AND claimed_at = $2", old.ID[:], now)

	if err := a.checkCutoff(ctx, old); err != nil {
		return err
	}
	tokens, err := a.Sessions.Login(ctx, old.User, options)
	if errors.Is(err, token.ErrSuperseded) {
		return token.ErrRevoked
	}
	if err != nil {
		return err
	}
	if err := a.checkCutoff(ctx, old); err != nil { // EndOthers may have run during the login.
		return errors.Join(err, a.Guard.LogoutToken(ctx, tokens.RefreshToken))
	}
	// #nosec G407 -- the cipher chooses a random nonce
	return a.fillRow(ctx, old, cipherOf(raw).Seal(nil, nil, []byte(tokens.RefreshToken), nil))
}

// cutoffID names the row whose claimed_at is the time of a user's last EndOthers.
func cutoffID(user string) []byte {
	id := sha256.Sum256([]byte("cutoff:" + user))
	return id[:]
}

// checkCutoff refuses an old token that was issued before the user's last EndOthers.
func (a *App) checkCutoff(ctx context.Context, old Old) error {
	const find = "SELECT count(*) FROM exchanges WHERE id = $1 AND claimed_at >= $2"
	var count int
	if err := a.DB.QueryRowContext(ctx, a.sql(find), cutoffID(old.User), old.IssuedAt.Unix()).Scan(&count); err != nil {
		return err
	}
	if count > 0 {
		return token.ErrRevoked
	}
	return nil
}

func cipherOf(raw string) cipher.AEAD {
	key := sha256.Sum256([]byte("exchange key:" + raw))
	block, _ := aes.NewCipher(key[:]) // Neither call fails with a key of 32 bytes.
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	return aead
}

func (a *App) addRow(ctx context.Context, id []byte) error {
	insert := "INSERT INTO exchanges (id) VALUES ($1) ON CONFLICT DO NOTHING"
	if a.IsMySQL {
		insert = "INSERT IGNORE INTO exchanges (id) VALUES ($1)"
	}
	_, err := a.exec(ctx, insert, id)
	return err
}

// fillRow stores a value, unless the row has one.
func (a *App) fillRow(ctx context.Context, old Old, value []byte) error {
	_, err := a.exec(ctx, "UPDATE exchanges SET token = $1 WHERE id = $2 AND token IS NULL", value, old.ID[:])
	return err
}

// exec reports whether a statement has changed a row.
func (a *App) exec(ctx context.Context, statement string, args ...any) (bool, error) {
	result, err := a.DB.ExecContext(ctx, a.sql(statement), args...)
	if err != nil {
		return false, err
	}
	rows, err := result.RowsAffected()
	return rows > 0, err
}

var placeholder = regexp.MustCompile(`\$\d`)

func (a *App) sql(statement string) string {
	if a.IsMySQL {
		return placeholder.ReplaceAllString(statement, "?")
	}
	return statement
}
