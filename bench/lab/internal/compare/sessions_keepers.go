package compare

// This file has the two ways to keep sessions that lab sessions compares.

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"database/sql"
	"errors"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/bench/internal/fixture"
	"rescind/guard"
	"rescind/guard/sessions"
)

// All sessions have these values.
const (
	accessLifetime = time.Hour // It outlasts a slow run.
	clientIP       = "203.0.113.7"
	clientDevice   = "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) " +
		"Chrome/140.0.0.0 Safari/537.36"
)

var errNoSession = errors.New("the session is not there")

// userSession is what a client has of its session.
type userSession struct{ access, refresh string }

// sessionKeeper keeps each session in one row of a table.
type sessionKeeper interface {
	login(ctx context.Context, user string) (userSession, error)
	refresh(ctx context.Context, refreshToken string) (userSession, error)
	list(ctx context.Context, user string) ([]sessions.Session, error)
}

// managedSessions is package sessions.
type managedSessions struct {
	guard   *guard.Guard
	manager *sessions.Manager
	clients []userSession
}

func (m *managedSessions) login(ctx context.Context, user string) (userSession, error) {
	tokens, err := m.manager.Login(ctx, user, sessions.Options{Device: clientDevice, IP: clientIP})
	return clientOf(tokens), err
}

func (m *managedSessions) refresh(ctx context.Context, refreshToken string) (userSession, error) {
	tokens, err := m.manager.Refresh(ctx, refreshToken)
	return clientOf(tokens), err
}

func (m *managedSessions) list(ctx context.Context, user string) ([]sessions.Session, error) {
	return m.manager.List(ctx, user)
}

func clientOf(tokens sessions.Tokens) userSession {
	return userSession{access: tokens.AccessToken, refresh: tokens.RefreshToken}
}

// plainSchema creates the hand-written table. Its times are in Unix seconds. No index has a column that a refresh
// changes.
const plainSchema = `CREATE TABLE app_sessions (id text PRIMARY KEY, user_id text NOT NULL, device text NOT NULL,
		ip text NOT NULL, token_hash bytea NOT NULL, logged_in_at bigint NOT NULL, refreshed_at bigint NOT NULL,
		expires_at bigint NOT NULL);
	CREATE INDEX ON app_sessions (user_id)`

// plainSessions is the table that a careful team would write by hand. A refresh token is the session's ID and a
// secret, of which the row holds the hash. The table has no limit on devices, and does not recognise a retry or a
// theft.
type plainSessions struct {
	signer  *fixture.Signer
	clients []userSession

	insertRow, rotateRow, selectUser, selectOfUser, deleteRow *sql.Stmt
}

// newPlainSessions creates the table, and prepares its statements. They close with db.
func newPlainSessions(ctx context.Context, db *sql.DB, signer *fixture.Signer) (*plainSessions, error) {
	if _, err := db.ExecContext(ctx, plainSchema); err != nil {
		return nil, err
	}

	var failures error
	prepare := func(text string) *sql.Stmt {
		statement, err := db.PrepareContext(ctx, text)
		failures = errors.Join(failures, err)
		return statement
	}
	p := &plainSessions{
		signer:    signer,
		insertRow: prepare(`INSERT INTO app_sessions VALUES ($1, $2, $3, $4, $5, $6, $7, $8)`),
		rotateRow: prepare(`UPDATE app_sessions SET token_hash = $1, refreshed_at = $2
			WHERE id = $3 AND token_hash = $4 AND expires_at > $5 RETURNING user_id`),
		selectUser: prepare(`SELECT user_id FROM app_sessions WHERE id = $1 AND expires_at > $2`),
		selectOfUser: prepare(`SELECT id, device, ip, logged_in_at, refreshed_at FROM app_sessions
			WHERE user_id = $1 AND expires_at > $2 ORDER BY logged_in_at DESC`),
		deleteRow: prepare(`DELETE FROM app_sessions WHERE id = $1`),
	}
	return p, failures
}

func (p *plainSessions) login(ctx context.Context, user string) (userSession, error) {
	id := rand.Text()
	secret := rand.Text()
	now := time.Now()
	_, err := p.insertRow.ExecContext(ctx, id, user, clientDevice, clientIP, hashOfSecret(secret),
		now.Unix(), now.Unix(), now.Add(fixture.TokenLifetime).Unix())
	if err != nil {
		return userSession{}, err
	}
	return p.mint(user, id, secret)
}

func (p *plainSessions) refresh(ctx context.Context, refreshToken string) (userSession, error) {
	id, presented, _ := strings.Cut(refreshToken, ".")
	next := rand.Text()
	now := time.Now().Unix()
	var user string
	err := p.rotateRow.QueryRowContext(ctx, hashOfSecret(next), now, id, hashOfSecret(presented), now).Scan(&user)
	if err != nil {
		return userSession{}, err
	}
	return p.mint(user, id, next)
}

func (p *plainSessions) mint(user, id, secret string) (userSession, error) {
	now := time.Now()
	access, err := p.signer.SignClaims(jwt.MapClaims{
		"sub": user,
		"sid": id,
		"jti": rand.Text(),
		"iat": now.Unix(),
		"exp": now.Add(accessLifetime).Unix(),
	})
	return userSession{access: access, refresh: id + "." + secret}, err
}

func (p *plainSessions) list(ctx context.Context, user string) ([]sessions.Session, error) {
	rows, err := p.selectOfUser.QueryContext(ctx, user, time.Now().Unix())
	if err != nil {
		return nil, err
	}
	defer rows.Close()

	var listed []sessions.Session
	for rows.Next() {
		var s sessions.Session
		var loggedIn, refreshed int64
		if err := rows.Scan(&s.ID, &s.Device, &s.IP, &loggedIn, &refreshed); err != nil {
			return nil, err
		}
		s.LoggedInAt = time.Unix(loggedIn, 0)
		s.RefreshedAt = time.Unix(refreshed, 0)
		listed = append(listed, s)
	}
	return listed, rows.Err()
}

// revoked and revoke make the table a denylist, in which a session without a row has ended.
func (p *plainSessions) revoked(ctx context.Context, id string) (bool, error) {
	var user string
	err := p.selectUser.QueryRowContext(ctx, id, time.Now().Unix()).Scan(&user)
	if errors.Is(err, sql.ErrNoRows) {
		return true, nil
	}
	return false, err
}

func (p *plainSessions) revoke(ctx context.Context, id string) error {
	_, err := p.deleteRow.ExecContext(ctx, id)
	return err
}

func hashOfSecret(secret string) []byte {
	sum := sha256.Sum256([]byte(secret))
	return sum[:]
}
