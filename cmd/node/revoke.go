package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"rescind"
	"rescind/internal/problem"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// revocationFlags are the members of a revocation, named as in JSON but with dashes.
var revocationFlags = [][2]string{
	{"scope", "jti, sid, sub, client_id, kid or iss"},
	{"id", "identifier in that scope"},
	{"iss", "issuer; may be left out if the node has one"},
	{"issued-before", "RFC 3339; default now for sub and iss, and for ever for the others"},
	{"expires-at", "RFC 3339; default the maximum token lifetime from now"},
	{"reason", "for the audit log"},
}

// revokeFlags say what to revoke: something by its name, a token, or the lines of a file.
type revokeFlags struct {
	*pflag.FlagSet
	withdraw    *bool
	token, file *string
	expiresIn   *time.Duration
	ack         *string
	timeout     *time.Duration
}

func revokeCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "revoke {--scope SCOPE --id ID | --token FILE | --file FILE}",
		Short: "Revoke on a running node",
		Args:  cobra.NoArgs,
		Long: `Revokes what is named, a token, or each line of a file, on a running node, from where it spreads.

Exit code: 0 revoked, 1 refused, 2 usage, 3 unreachable, 5 revoked, but fewer nodes have confirmed it
within --timeout than --ack asks for: it stands, and keeps spreading. A follower that reaches no
member also causes 5, and holds the revocation only in memory: repeat the command until it exits with 0.

If the node suspects that a revocation ends nothing, it still stores the revocation, and the command
prints a warning on standard error.`}
	fs := flagsOf(cmd)
	for _, f := range revocationFlags {
		fs.String(f[0], "", f[1])
	}
	what := revokeFlags{
		FlagSet:   fs,
		expiresIn: fs.Duration("expires-in", 0, "in place of --expires-at: how long from now, such as 12h"),
		withdraw: fs.Bool("withdraw", false,
			"with --scope iss --iss ISSUER: refuse every token of the issuer for the maximum token lifetime, "+
				"and drop its other revocations"),
		token: fs.String("token", "", "file with the token to revoke, - for standard input"),
		file: fs.String("file", "",
			"file with one revocation a line, as JSON for POST /v1/revocations; - for standard input"),
		ack:     fs.String("ack", "", "local, majority, all or a number of other nodes"),
		timeout: fs.Duration("timeout", 2*time.Second, "how long to wait for other nodes, at most 1m"),
	}
	flags := addClientFlags(fs, adminAddr)
	cmd.RunE = action(func(ctx context.Context, e env) error {
		if err := what.validate(); err != nil {
			return err
		}
		c, err := flags.client()
		if err != nil {
			return err
		}
		query := url.Values{"timeout": {what.timeout.String()}}
		if *what.ack != "" {
			query.Set("ack", *what.ack)
		}
		if *what.file != "" {
			return c.revokeFile(ctx, e, *what.file, query)
		}
		body, err := what.body(e)
		if err != nil {
			return err
		}
		return c.revoke(ctx, e, body, query)
	})
	return cmd
}

// validate finds what is wrong without asking a node.
func (f revokeFlags) validate() error {
	var sources []string
	for _, name := range []string{"scope", "token", "file"} {
		if f.Lookup(name).Value.String() != "" {
			sources = append(sources, name)
		}
	}
	if len(sources) != 1 {
		return usage("revoke: say what to revoke, by one of --scope with --id, --token and --file")
	}
	if err := f.validateBeside(sources[0]); err != nil {
		return err
	}
	if _, err := rescind.ParseAck(*f.ack); err != nil {
		return usage("revoke: --%w", err)
	}
	if *f.timeout <= 0 || *f.timeout > time.Minute {
		return usage("revoke: --timeout is %v; use more than 0s and at most 1m", *f.timeout)
	}
	for _, name := range []string{"issued-before", "expires-at"} {
		given := f.Lookup(name).Value.String()
		if _, err := time.Parse(time.RFC3339, given); err != nil && f.Changed(name) {
			return usage("revoke: --%s is %q; use a time such as %s", name, given, time.Now().UTC().Format(time.RFC3339))
		}
	}
	if f.Changed("expires-in") && (*f.expiresIn <= 0 || f.Changed("expires-at")) {
		return usage("revoke: --expires-in takes a duration above 0, and not beside --expires-at")
	}
	return nil
}

// validateBeside finds what can't stand beside the flag that says what to revoke.
func (f revokeFlags) validateBeside(source string) error {
	if source == "scope" {
		scope, err := rescind.ParseScope(f.Lookup("scope").Value.String())
		switch {
		case err != nil:
			return usage("revoke: --%w", err)
		case scope != rescind.ScopeIss && f.Lookup("id").Value.String() == "":
			return usage("revoke: --scope %v needs --id, which says whose tokens of that scope", scope)
		case scope != rescind.ScopeIss && *f.withdraw:
			return usage("revoke: --withdraw goes with --scope iss")
		}
		return nil
	}
	for _, name := range []string{"id", "iss", "issued-before", "expires-at", "expires-in", "withdraw", "reason"} {
		if f.Changed(name) && (source == "file" || name != "reason") {
			return usage("revoke: --%s can't stand beside --%s, which says it", name, source)
		}
	}
	return nil
}

// body returns the request for one revocation.
func (f revokeFlags) body(e env) (map[string]any, error) {
	body := map[string]any{}
	for _, flag := range revocationFlags {
		if f.Changed(flag[0]) {
			body[strings.ReplaceAll(flag[0], "-", "_")] = f.Lookup(flag[0]).Value.String()
		}
	}
	if *f.expiresIn > 0 {
		body["expires_at"] = time.Now().Add(*f.expiresIn).UTC().Format(time.RFC3339Nano)
	}
	if *f.withdraw {
		body["withdraw"] = true
	}
	if *f.token != "" {
		raw, err := readToken(e, *f.token)
		if err != nil {
			return nil, err
		}
		body["token"] = raw
	}
	return body, nil
}

// revoke revokes what body says, and prints the receipt.
func (c *client) revoke(ctx context.Context, e env, body map[string]any, query url.Values) error {
	status, answer, err := c.do(ctx, http.MethodPost, "/v1/revocations?"+query.Encode(), c.admin, body)
	if err != nil {
		return err
	}
	if status != http.StatusCreated && status != http.StatusAccepted {
		var p struct{ Type string }
		if decodeAnswer(answer, &p) == nil && p.Type == problem.Pending.Type() && c.json {
			fmt.Fprintf(e.stdout, "%s\n", legibleJSON(bytes.TrimSpace(answer)))
		}
		return problemOf(status, answer)
	}
	var receipt receiptView
	if err := decodeAnswer(answer, &receipt); err != nil {
		return fmt.Errorf("read the node's answer: %w", err)
	}
	if c.json {
		_, err = fmt.Fprintf(e.stdout, "%s\n", legibleJSON(bytes.TrimSpace(answer)))
	} else {
		err = receipt.print(e.stdout)
	}
	for _, warning := range receipt.Warnings {
		fmt.Fprintf(e.stderr, "warning: %s\n", warning)
	}
	if err == nil && status == http.StatusAccepted {
		err = &exitError{
			exitUnconfirmed,
			errors.New(cmp.Or(receipt.Note, "fewer nodes than asked for have confirmed it; it stands, and keeps spreading")),
		}
	}
	return err
}
