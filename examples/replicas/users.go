package main

import (
	"context"
	"errors"
	"time"
)

var errWrongPassword = errors.New("wrong user or password")

// userTable is your table of users. A user is always the stored ID, and never a typed name: a database may find "ada"
// under "ADA", which is another user to Rescind.
type userTable interface {
	find(ctx context.Context, name string) (user string, err error)
	authenticate(ctx context.Context, name, password string) (user string, err error)

	// changePassword returns the name for logins. Its UPDATE must require the hash that it has checked, or a thief's
	// change overwrites the owner's reset. It also succeeds if next is the password already, as in a repeat.
	changePassword(ctx context.Context, user, old, next string) (name string, err error)

	// resetPassword does the same for a link. Its UPDATE must require that the password has not changed since issued.
	resetPassword(ctx context.Context, user, next string, issued time.Time) (name string, err error)
}

// anybody stands in for that table. It takes every name for an ID, and checks no password.
type anybody struct{}

func (anybody) find(_ context.Context, name string) (string, error) { return name, nil }

func (anybody) authenticate(_ context.Context, name, _ string) (string, error) { return name, nil }

func (anybody) changePassword(_ context.Context, user, _, _ string) (string, error) { return user, nil }

func (anybody) resetPassword(_ context.Context, user, _ string, _ time.Time) (string, error) {
	return user, nil
}
