package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"rescind/cmd/node/internal/visit"
	"rescind/internal/server/admin"
)

// checkSubject prints whether a user is suspended or was logged out everywhere. Only a suspension gives ExitRefused,
// because a user who was logged out can log in again.
func (f destinationFlags) checkSubject(ctx context.Context, e Env, subject, issuer string) error {
	body := map[string]any{"sub": subject}
	if issuer != "" {
		body["iss"] = issuer
	}
	answer, err := f.post(ctx, e, change{path: visit.ExplainPath, body: body})
	switch {
	case errors.As(err, new(*ExitError)):
		return err
	case err != nil: // ExitRefused would read as a suspension.
		return &ExitError{ExitUsage, err}
	case answer.status == http.StatusServiceUnavailable:
		return &ExitError{ExitStale, answer.problem()}
	case answer.status != http.StatusOK:
		return &ExitError{ExitUsage, answer.problem()}
	}
	var v admin.SubjectExplanation
	if err := answer.decode(&v); err != nil || v.Reason == "" {
		return &ExitError{ExitUnreachable, errors.New("the answer is not that of a Rescind node; check --addr")}
	}
	if *f.node.json {
		_ = answer.printJSON(e.Stdout) // The exit code still reports a suspension.
	} else {
		fmt.Fprintf(e.Stdout, "user %s of %s\n%s\n", v.Subject, v.Issuer, v.Reason)
	}
	for _, warning := range v.Warnings {
		fmt.Fprintf(e.Stderr, "warning: %s\n", warning)
	}
	if v.Suspended {
		return &ExitError{Code: ExitRefused}
	}
	return nil
}
