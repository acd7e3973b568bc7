package nodeapi

import (
	"errors"
	"fmt"
	"time"

	"rescind"
	"rescind/internal/base/problem"
)

// Outlasts returns an error if a receipt shows that its record ends before a token that expires at lastExpiry. It
// allows for the clock of the member that has dated the record. A receipt without an expiry shows nothing.
func Outlasts(receipt rescind.Receipt, lastExpiry time.Time) error {
	if receipt.ExpiresAt.IsZero() || !receipt.ExpiresAt.Add(rescind.MaxClockSkew).Before(lastExpiry) {
		return nil
	}
	return shortLifetimeError(fmt.Sprintf("the logout is stored, but ends %v before its tokens may expire",
		lastExpiry.Sub(receipt.ExpiresAt).Round(time.Second)))
}

// ExplainRefusedExpiry turns a refused expiry into an error that names the node's settings, and returns other errors
// unchanged. Call it only for an expiry that comes from a verified token and lies in the future.
func ExplainRefusedExpiry(err error) error {
	if invalid, ok := errors.AsType[*rescind.InvalidError](err); ok && invalid.Field == "expires_at" {
		return shortLifetimeError("the token was not logged out: its expiry " + invalid.Problem)
	}
	return err
}

func shortLifetimeError(what string) error {
	return &problem.Error{Kind: problem.Unexpected, Detail: what + "; raise the node's MaxLifetime " +
		"(tokens.max-lifetime), and let any wrapper embed the node's own type instead of an interface"}
}
