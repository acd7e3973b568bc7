package client

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"text/tabwriter"
	"time"

	"rescind/internal/server/admin"
)

// explain asks why a token is accepted or refused, and prints it step by step and
// scope by scope. The exit code is that of the verdict.
func (c *apiClient) explain(ctx context.Context, e Env, raw string, refresh bool) error {
	body := map[string]string{"token": raw}
	if refresh {
		body["require_type"] = "refresh"
	}
	var v admin.Explanation
	answer, err := c.ask(ctx, http.MethodPost, "/v1/explain", body, &v)
	if err != nil {
		return err
	}
	if c.json {
		err = answer.printJSON(e.Stdout)
	} else {
		err = printExplanation(e.Stdout, v)
	}
	if err != nil {
		return err
	}
	switch v.Status {
	case http.StatusOK:
		return nil
	case http.StatusServiceUnavailable, http.StatusInternalServerError: // The token may be valid.
		return &ExitError{Code: ExitStale}
	default:
		return &ExitError{ExitRefused, typeHint(v.Reason)}
	}
}

func printExplanation(out io.Writer, v admin.Explanation) error {
	w := tabwriter.NewWriter(out, 0, 8, 2, ' ', 0)
	fmt.Fprintf(w, "%s: %s\n", v.Result, v.Reason)
	for _, line := range [][2]string{{"claim", v.Claim}, {"found", v.Found}, {"advice", v.Advice}} {
		if line[1] != "" {
			fmt.Fprintf(w, "  %s:\t%s\n", line[0], line[1])
		}
	}
	fmt.Fprint(w, "\nSTEP\tOUTCOME\tASKS\n")
	for _, s := range v.Steps {
		fmt.Fprintf(w, "%s\t%s\t%s\n", s.Check, s.Outcome, s.Asks)
	}
	if len(v.Scopes) > 0 {
		fmt.Fprint(w, "\nSCOPE\tVALUE\tOUTCOME\tISSUED BEFORE\tUNTIL\tWHY\n")
	}
	for _, s := range v.Scopes {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", s.Scope, cmp.Or(s.Value, "-"), s.Outcome, instant(s.IssuedBefore),
			instant(s.ExpiresAt), s.Why)
	}
	return w.Flush()
}

func instant(t *time.Time) string {
	if t == nil {
		return "-"
	}
	return t.Format(time.RFC3339)
}
