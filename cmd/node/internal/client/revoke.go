package client

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"rescind"
	"rescind/internal/base/duration"
)

// revocationFlags are the names and help texts of the flags that map to members of the JSON request. A flag has dashes
// where the member has underscores.
var revocationFlags = [][2]string{
	{"scope", "what --id or the rows of --file identify: jti, sid, sub, client_id, kid or iss"},
	{"id", "the token ID, session ID, subject, client ID or key ID to revoke"},
	{"iss", "issuer of the tokens; optional if the node trusts only one issuer"},
	{"issued-before", "revoke only tokens issued before this time (RFC 3339); the default is now for sub and iss, and " +
		"no cutoff for the other scopes"},
	{"expires-at", "when the revocation expires (RFC 3339); the default is tokens.max-lifetime from now"},
	{"reason", reasonHelp},
}

// timeFlags are those of revocationFlags that take a time.
var timeFlags = []string{"issued-before", "expires-at"}

// revokeFlags select what to revoke: an identifier, a token, or the rows of a file.
type revokeFlags struct {
	*pflag.FlagSet
	withdraw    *bool
	token, file *string
	expiresIn   *time.Duration
	ackFlags
}

// RevokeCommand returns 'rescind revoke'.
func RevokeCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "revoke {--scope SCOPE --id ID | --token FILE | --file FILE}",
		Short: "Revoke a token, session, subject, client, key or issuer",
		Args:  NoOperands("use --scope SCOPE --id ID, --token FILE, or --file FILE for a list"),
		Long: `Sends a revocation to a running node, which replicates it to the cluster. Name what to revoke with
--scope and --id, pass a token with --token, or pass many revocations with --file.

--file takes NDJSON, a JSON array, a table with a header (CSV, TSV, or as psql and mysql print it), or one
identifier or token on each line. --scope and --iss apply to rows that name none. Expired rows are skipped and
counted. A row that fails stops no other, and it is safe to send a file again. Try a file with --dry-run first.
An empty file is an error. A row may have 80 KiB, and the command gives up on a line of over 16 MiB.
A whole token in a file ends only that token; with --scope sid, it ends its session.

A revocation does not end exactly at its expiry. To allow for clock skew, each node enforces it for at least
90 seconds longer, until a background sweep removes it. So --expires-in 5s blocks tokens for 95 seconds or more.
A member that started within the last hour may enforce it for much longer, until it trusts its clock.

` + databaseHelp + `
A database takes --scope and --id, but not --token or --file.

Exit code: 0 revoked, 1 refused, 2 usage, 3 unreachable, 5 not confirmed. Code 5 means that fewer nodes than --ack
requires confirmed the revocation within --timeout; it is in effect and continues to replicate. A follower that
cannot reach a member also causes code 5, and holds the revocation only in memory: repeat the command until it
exits with 0.

A revocation that is known to end nothing fails, such as one for an issuer that the node does not trust. If
the node only suspects that, the command prints a warning on standard error.`}
	fs := Flags(cmd)
	for _, f := range revocationFlags {
		fs.String(f[0], "", f[1])
	}
	what := revokeFlags{
		FlagSet: fs,
		expiresIn: Duration(fs, "expires-in", 0, "time until the revocation expires, such as 12h or 3d, instead of "+
			"--expires-at; nodes enforce it for at least 90s longer"),
		withdraw: fs.Bool("withdraw", false,
			"with --scope iss --iss ISSUER: reject every token of the issuer, including future ones, for "+
				"tokens.max-lifetime, and drop its other revocations; at most 8 issuers can be withdrawn at a time"),
		token: fs.String("token", "", "file with the token to revoke, or - for standard input"),
		file: fs.String("file", "",
			"file with a list to revoke, such as an exported blacklist, or - for standard input"),
		ackFlags: addAckFlags(fs, "revocation"),
	}
	addFileFlags(fs)
	to := addDestinationFlags(fs)
	cmd.RunE = Action(func(ctx context.Context, e Env) error {
		if err := what.validate(); err != nil {
			return err
		}
		if err := to.database.check("revoke"); err != nil {
			return err
		}
		if *what.file != "" {
			c, err := to.node.newClient()
			if err != nil {
				return err
			}
			return c.revokeFile(ctx, e, what)
		}
		body, err := what.body(e)
		if err != nil {
			return err
		}
		path := "/v1/revocations?" + what.query().Encode()
		return to.apply(ctx, e, change{path: path, body: body, done: "revoked"})
	})
	return cmd
}

// value returns the text of the named flag.
func (f revokeFlags) value(name string) string { return f.Lookup(name).Value.String() }

// validate checks the flags without asking a node.
func (f revokeFlags) validate() error {
	var sources []string
	for _, name := range []string{"scope", "token", "file"} {
		if f.value(name) != "" && (name != "scope" || *f.file == "") {
			sources = append(sources, name)
		}
	}
	if len(sources) != 1 {
		return Usage("revoke: specify what to revoke with exactly one of --scope (with --id), --token and --file")
	}
	if err := f.validateBeside(sources[0]); err != nil {
		return err
	}
	if err := f.check("revoke"); err != nil {
		return err
	}
	for _, name := range timeFlags {
		given := f.value(name)
		if _, err := duration.Parse(given); err == nil && name == "expires-at" {
			return Usage("revoke: --expires-at takes a time; for a duration, use --expires-in %s", given)
		}
		if _, isTime := duration.ParseTime(given); !isTime && f.Changed(name) {
			return Usage("revoke: --%s is %q; use a time such as %s", name, given, time.Now().UTC().Format(time.RFC3339))
		}
	}
	if f.Changed("expires-in") && (*f.expiresIn <= 0 || f.Changed("expires-at")) {
		return Usage("revoke: --expires-in must be above 0s and cannot be combined with --expires-at")
	}
	return nil
}

// validateBeside checks that the other flags fit source, the flag that selects what to revoke.
func (f revokeFlags) validateBeside(source string) error {
	for _, name := range fileFlags {
		if f.Changed(name) && source != "file" {
			return Usage("revoke: --%s needs --file", name)
		}
	}
	if given := f.value("scope"); given != "" {
		if _, err := rescind.ParseScope(given); err != nil {
			return Usage("revoke: --%w", err)
		}
	}
	if source == "scope" {
		switch scope, _ := rescind.ParseScope(f.value("scope")); {
		case scope != rescind.ScopeIss && f.value("id") == "":
			return Usage("revoke: --scope %v needs --id", scope)
		case scope != rescind.ScopeIss && *f.withdraw:
			return Usage("revoke: --withdraw needs --scope iss")
		}
		return nil
	}
	allowed := map[string]string{"file": "iss", "token": "reason"}[source]
	for _, name := range []string{"id", "iss", "issued-before", "expires-at", "expires-in", "withdraw", "reason"} {
		if f.Changed(name) && name != allowed {
			return Usage("revoke: --%s cannot be combined with --%s", name, source)
		}
	}
	return nil
}

// body returns the request for one revocation.
func (f revokeFlags) body(e Env) (map[string]any, error) {
	body := map[string]any{}
	for _, flag := range revocationFlags {
		name, value := flag[0], f.value(flag[0])
		if at, isTime := duration.ParseTime(value); isTime && slices.Contains(timeFlags, name) {
			value = at.Format(time.RFC3339Nano) // A node takes only this form.
		}
		if f.Changed(name) {
			body[strings.ReplaceAll(name, "-", "_")] = value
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
