package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"rescind/internal/base/problem"
	"rescind/internal/base/userfile"
)

// CheckCommand returns 'rescind check'. The token never comes from an argument, which other users of the machine could
// read.
func CheckCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "check [FILE | --subject SUB]",
		Short: "Ask whether a token is accepted, or a user suspended",
		Args:  cobra.MaximumNArgs(1),
		Long: `Reads a token from FILE or standard input and asks a node whether it accepts the token.
With --explain, the command also prints each verification step and each revocation scope that was looked up.

With --subject, it prints whether that user is suspended or was logged out everywhere, and when. The exit code is then
1 only if the user is suspended. With --database or --database-file, that lookup needs no running node, and only the
right to read the application's database. If the replicas have RESCIND_CLUSTER_NAME, RESCIND_CLUSTER_KEY or
RESCIND_CLUSTER_KEY_FILE, give the command the same values.

Exit code: 0 valid, 1 revoked or invalid, 2 usage, 3 unreachable, 4 stale, not ready or without a key.`}
	fs := Flags(cmd)
	explain := fs.Bool("explain", false,
		"print the reason for the result; requires admin credentials, and uses RESCIND_ADMIN_ADDR if that is set")
	kind := fs.String("require-type", "access", "access, or refresh to check the token as a refresh route does")
	subject := fs.String("subject", "",
		"user to look up instead of a token; requires the database, or admin credentials as --explain does")
	issuer := fs.String("iss", "", "issuer of that user's tokens; optional if the node trusts only one issuer")
	flags := addClientFlags(fs, httpAddr, adminAddr)
	from := destinationFlags{database: addDatabaseFlags(fs), node: flags}
	cmd.RunE = Action(func(ctx context.Context, e Env) error {
		byUser := fs.Changed("subject")
		switch {
		case byUser && (*subject == "" || len(e.Args) > 0 || fs.Changed("require-type")):
			return Usage("check: --subject needs a user, and cannot be combined with a file or --require-type")
		case !byUser && fs.Changed("iss"):
			return Usage("check: --iss needs --subject")
		case !byUser && from.database.given() != "":
			return Usage("check: --%s needs --subject, because the database has no key to verify a token",
				from.database.given())
		}
		if err := from.database.check("check"); err != nil {
			return err
		}
		if *kind != "access" && *kind != "refresh" {
			return Usage("check: --require-type is %q; use access or refresh", *kind)
		}
		if (*explain || byUser) && !fs.Changed("addr") {
			*flags.addr = localAddr(adminAddr)
		}
		if byUser {
			return from.checkSubject(ctx, e, *subject, *issuer)
		}
		c, err := flags.newClient()
		if err != nil {
			return err
		}
		raw, err := readToken(e, operand(e))
		if err != nil {
			return err
		}
		if *explain {
			return c.explain(ctx, e, raw, *kind == "refresh")
		}
		err = c.check(ctx, e, raw, *kind == "refresh")
		if !errors.Is(err, errNoChecks) || fs.Changed("addr") || *flags.addr == localAddr() {
			return err
		}
		*flags.addr = localAddr() // The admin listener of 'rescind serve' checks no tokens, so try http.addr.
		if c, err = flags.newClient(); err != nil {
			return err
		}
		return c.check(ctx, e, raw, *kind == "refresh")
	})
	return cmd
}

var errNoChecks = errors.New("this address checks no tokens; use http.addr of 'rescind serve', or RESCIND_ADMIN_ADDR " +
	"of an embedded replica")

// check prints whether the node accepts a token. The exit code is that of the verdict.
func (c *apiClient) check(ctx context.Context, e Env, raw string, refresh bool) error {
	damage := userfile.Damage(raw)
	if strings.ContainsFunc(raw, unicode.IsControl) { // No header can carry it.
		return Usage("the token was not checked: %v", cmp.Or(damage, errors.New("the input has control characters")))
	}
	path := "/v1/check"
	if refresh {
		path += "?require_type=refresh"
	}
	answer, err := c.do(ctx, http.MethodGet, path, raw, nil)
	status := answer.status
	switch {
	case err != nil:
		return err
	case status == http.StatusUnauthorized && damage != nil: // The whole token may well be valid.
		return Usage("the token was not checked: %v", damage)
	case status == http.StatusOK && len(answer.header["X-Auth-Subject"]) == 0:
		return &ExitError{
			ExitUnreachable, errors.New("the server is not a Rescind node: it answered 200 without an X-Auth-Subject " +
				"header; check --addr"),
		}
	}
	code, word := ExitRefused, "refused"
	switch {
	case status == http.StatusOK:
		code, word = ExitOK, "valid"
	case status == http.StatusServiceUnavailable, status == http.StatusInternalServerError:
		code, word = ExitStale, "unknown"
	case status == http.StatusNotFound:
		return errors.Join(answer.problem(), errNoChecks)
	case status != http.StatusUnauthorized:
		return answer.problem()
	}
	if c.json {
		_ = json.NewEncoder(e.Stdout).Encode(map[string]any{"verdict": word, "status": status})
	} else {
		fmt.Fprintln(e.Stdout, word)
	}
	if code == ExitOK {
		return nil
	}
	refusal := answer.problem()
	return &ExitError{code, errors.Join(refusal, typeHint(refusal.Error()))}
}

// typeHint returns advice if reason says that a refresh token was checked as an access token, and otherwise nil. Such
// a refusal is easily mistaken for a revocation.
func typeHint(reason string) error {
	if !strings.Contains(reason, problem.RefreshForAccess) {
		return nil
	}
	return errors.New("to learn whether a refresh token is revoked, add --require-type refresh")
}
