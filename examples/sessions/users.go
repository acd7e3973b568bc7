package main

import (
	"context"
	"crypto/subtle"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	"rescind/guard/sessions"
)

// createUsers runs as one transaction. Its lock lets several replicas start at once.
const createUsers = `
	SELECT pg_advisory_xact_lock(hashtext('example_users'));
	CREATE TABLE IF NOT EXISTS example_users (name text PRIMARY KEY, role text NOT NULL);
	INSERT INTO example_users VALUES ('ada', 'admin'), ('bob', 'reader') ON CONFLICT DO NOTHING`

var (
	names = []string{"ada", "bob"}
	roles = []string{"reader", "editor", "admin"}

	errUnknown = errors.New("there is no such user or role")
)

type user struct {
	Name string `json:"name"`
	Role string `json:"role"`
}

// userTable stands in for your users. Yours stores a password hash for each user, and limits the attempts to log in.
type userTable struct {
	db       *sql.DB
	password string
}

func openUsers(ctx context.Context, db *sql.DB, password string) (*userTable, error) {
	if _, err := db.ExecContext(ctx, createUsers); err != nil {
		return nil, fmt.Errorf("create the table of users: %w", err)
	}
	return &userTable{db: db, password: password}, nil
}

// authenticate returns the stored name, which is the ID of this example's users. Never go on with the typed name: a
// database may find "ada" under "ADA", which is another user to Rescind.
func (u *userTable) authenticate(typed, password string) (stored string, ok bool) {
	i := slices.IndexFunc(names, func(name string) bool { return strings.EqualFold(name, typed) })
	matches := subtle.ConstantTimeCompare([]byte(password), []byte(u.password)) == 1
	if i < 0 || !matches {
		return "", false
	}
	return names[i], true
}

// claims returns what the user's next access token says. Package sessions calls it at each login and refresh.
func (u *userTable) claims(ctx context.Context, name string) (map[string]any, error) {
	var role string
	err := u.db.QueryRowContext(ctx, "SELECT role FROM example_users WHERE name = $1", name).Scan(&role)
	if errors.Is(err, sql.ErrNoRows) {
		return nil, sessions.ErrNoUser
	}
	if err != nil {
		return nil, err
	}
	return map[string]any{"role": role}, nil
}

func (u *userTable) list(ctx context.Context) ([]user, error) {
	rows, err := u.db.QueryContext(ctx, "SELECT name, role FROM example_users ORDER BY name")
	if err != nil {
		return nil, err
	}
	defer rows.Close()

	var users []user
	for rows.Next() {
		var next user
		if err := rows.Scan(&next.Name, &next.Role); err != nil {
			return nil, err
		}
		users = append(users, next)
	}
	return users, rows.Err()
}

func (u *userTable) setRole(ctx context.Context, name, role string) error {
	if !slices.Contains(names, name) || !slices.Contains(roles, role) {
		return errUnknown
	}
	_, err := u.db.ExecContext(ctx, "UPDATE example_users SET role = $1 WHERE name = $2", role, name)
	return err
}
