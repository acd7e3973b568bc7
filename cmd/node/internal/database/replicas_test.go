package database_test

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"testing"
	"time"

	"rescind/cmd/node/internal/database"
	"rescind/guard"
	"rescind/guard/gossipguard"
	"rescind/guard/sessions"
	"rescind/guard/sqlguard"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

// replica is one replica of an application with package sessions.
type replica struct {
	*guard.Guard
	sessions *sessions.Manager
}

type openFunc func(context.Context, guard.Config) (*guard.Guard, error)

func startReplica(t *testing.T, d *sqltest.Database, open openFunc) replica {
	db := must(database.Open(d.URL()))(t)
	t.Cleanup(func() { db.Close() })

	variables := map[string]string{"RESCIND_GOSSIP_BIND": "127.0.0.1:0"}
	g := must(open(t.Context(), guard.Config{
		Secret:   []byte("0123456789abcdefghijklmnopqrstuvwxyz"),
		Lifetime: time.Hour,
		DB:       db,
		Getenv:   func(name string) string { return variables[name] },
		Logger:   slog.New(slog.DiscardHandler),
	}))(t)
	t.Cleanup(func() { g.Close() })
	return replica{Guard: g, sessions: must(sessions.New(t.Context(), g, sessions.Config{}))(t)}
}

// repeating repeats a call after a 503, as a client does. A busy machine can delay a statement for seconds.
func repeating(call func() error) (err error) {
	fixtures.Poll(func() bool {
		err = call()
		return err == nil || token.Status(err) != http.StatusServiceUnavailable
	})
	return err
}

func (r replica) logIn(t *testing.T) (tokens sessions.Tokens) {
	err := repeating(func() (err error) {
		tokens, err = r.sessions.Login(t.Context(), "ann", sessions.Options{})
		return err
	})
	return must(tokens, err)(t)
}

func (r replica) refresh(t *testing.T, tokens sessions.Tokens) error {
	return repeating(func() error {
		_, err := r.sessions.Refresh(t.Context(), tokens.RefreshToken)
		return err
	})
}

// TestSessionsOnThreeReplicas takes the product through a logout and a total restart, on each database, with and
// without gossip. It belongs here because the library's module has no driver. The directory e2e/sqlstore has the
// details, and the same for package auto.
func TestSessionsOnThreeReplicas(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		var replicas []replica
		for _, open := range []openFunc{gossipguard.Open, gossipguard.Open, sqlguard.Open} {
			replicas = append(replicas, startReplica(t, d, open))
		}
		phone := replicas[0].logIn(t)
		laptop := replicas[2].logIn(t)

		if err := repeating(func() error { return replicas[1].LogoutToken(t.Context(), phone.AccessToken) }); err != nil {
			t.Fatal(err)
		}
		for _, r := range replicas {
			fixtures.Eventually(t, "the phone's token is refused", func() bool {
				_, err := r.Check(t.Context(), phone.AccessToken)
				return errors.Is(err, token.ErrRevoked)
			})
			must(r.Check(t.Context(), laptop.AccessToken))(t)
		}

		for _, r := range replicas {
			r.Close()
		}
		restarted := startReplica(t, d, gossipguard.Open)
		if _, err := restarted.Check(t.Context(), phone.AccessToken); !errors.Is(err, token.ErrRevoked) {
			t.Errorf("after the restart, the check of the phone's token gives %v", err)
		}
		if err := restarted.refresh(t, phone); token.Status(err) != http.StatusUnauthorized {
			t.Errorf("after the restart, the phone's refresh gives %v", err)
		}
		if err := restarted.refresh(t, laptop); err != nil {
			t.Errorf("after the restart, the laptop's refresh gives %v", err)
		}
	})
}
