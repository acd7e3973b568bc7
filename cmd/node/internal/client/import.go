package client

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"time"

	"github.com/spf13/pflag"

	"rescind"
	"rescind/cmd/node/internal/blacklist"
	"rescind/internal/base/telemetry"
	"rescind/internal/server/admin"
	"rescind/token"
)

// fileFlags are the flags of `revoke` that only --file takes.
var fileFlags = []string{"id-column", "expires-column", "strip-prefix", "timezone", "insist", "allow-empty", "dry-run"}

func addFileFlags(fs *pflag.FlagSet) {
	fs.String("id-column", "", "with --file: the column with the identifier or token, by name or by position from 1")
	fs.String("expires-column", "", "with --file: the column with the token's expiry, by name or by position from 1")
	fs.String("strip-prefix", "", "with --file: a key prefix to remove from each identifier, such as blacklist:")
	fs.String("timezone", "", "with --file: the time zone of dates that have none, such as UTC or Europe/Berlin")
	fs.Bool("insist", false, "with --file: accept a table that seems to list valid tokens, identifiers that seem to "+
		"have a key prefix or are words that repeat, and rows that may match no token at this node")
	fs.Bool("allow-empty", false, "with --file: accept a file without any text, as mysql --batch writes for an empty "+
		"table; a header without rows needs no flag")
	fs.Bool("dry-run", false, "with --file: print how the first rows are understood and check the others, without "+
		"asking a node")
}

// fileOptions returns how to read --file.
func (f revokeFlags) fileOptions() (opts blacklist.Options, err error) {
	opts = blacklist.Options{
		Scope: f.value("scope"), Issuer: f.value("iss"),
		IDColumn: f.value("id-column"), ExpiresColumn: f.value("expires-column"),
	}
	opts.Insist, _ = f.GetBool("insist")
	opts.AllowEmpty, _ = f.GetBool("allow-empty")
	if f.Changed("strip-prefix") {
		opts.StripPrefix = new(f.value("strip-prefix"))
	}
	if f.Changed("timezone") {
		if opts.Zone, err = blacklist.ParseZone(f.value("timezone")); err != nil {
			return opts, Usage("revoke: --timezone %w", err)
		}
	}
	return opts, nil
}

// revokeFile sends the rows of --file, and prints the results: as JSON all of them, else the failures and the counts.
func (c *apiClient) revokeFile(ctx context.Context, e Env, flags revokeFlags) error {
	opts, err := flags.fileOptions()
	if err != nil {
		return err
	}
	dryRun, _ := flags.GetBool("dry-run")
	in, bar := e.Stdin, telemetry.NewBar(io.Discard)
	hasBar := false
	if *flags.file != "-" {
		f, err := os.Open(*flags.file)
		if err != nil {
			return Usage("--file: %v", err)
		}
		defer f.Close()
		if in = f; !dryRun {
			in, bar, hasBar = withProgress(f, e.Stderr)
		}
	}
	defer bar.End()
	rows, err := blacklist.Open(&interruptible{ctx: ctx, in: in}, opts)
	if err != nil {
		return fmt.Errorf("--file: %w", err)
	}
	log := bar.Around(e.Stderr)
	for _, note := range rows.Notes {
		fmt.Fprintf(log, "note: %s\n", note)
	}
	if rows.Warning != "" {
		fmt.Fprintf(log, "warning: %s\n", rows.Warning)
	}
	defer func() {
		for _, doubt := range rows.Doubts() {
			fmt.Fprintf(log, "warning: %s\n", doubt)
		}
	}()
	report := &blacklist.Report{
		Out: bar.Around(e.Stdout), Log: log, Unit: rows.Unit, JSON: c.json, Progress: !hasBar && !dryRun,
	}
	if dryRun {
		return previewRows(ctx, rows, report)
	}
	if transport, ok := c.http.Transport.(*http.Transport); ok {
		transport.MaxIdleConnsPerHost = blacklist.Inspections
	}
	rows.NarrowTokens(func(raw string) (blacklist.Claims, error) { return c.inspect(ctx, raw) })
	upload := blacklist.NewUpload(rows, report.Unsent)
	done, err := c.sendRows(ctx, flags.query(), upload, report)
	readErr := upload.Finish()
	bar.End()
	if err != nil {
		report.PrintHidden()
		return err
	}
	report.Summarize(done && readErr == nil)
	if readErr != nil {
		return fmt.Errorf("--file: %w; the rest of the file was not sent", readErr)
	}
	err = importError(report, done)
	if err == nil && report.Unmatched > 0 && !rows.Verbatim && !opts.Insist {
		return fmt.Errorf("%d of the revocations match no token at this node; correct what the warnings name and send "+
			"the file again, or pass --insist if other nodes check these tokens", report.Unmatched)
	}
	return err
}

// inspectTimeout is shorter than the time for which a node waits for the next line of a bulk request.
const inspectTimeout = 20 * time.Second

// inspect asks the node for the claims of a whole token. Only the node knows the issuer's keys and claim names.
func (c *apiClient) inspect(ctx context.Context, raw string) (blacklist.Claims, error) {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	var v admin.Explanation
	answer, err := c.ask(ctx, http.MethodPost, "/v1/explain", map[string]string{"token": raw}, &v)
	if err != nil {
		return blacklist.Claims{}, err
	}
	if v.Token == nil {
		return blacklist.Claims{Rejection: cmp.Or(v.Reason, "the node gives no reason")}, nil
	}
	for _, s := range v.Scopes {
		if s.Scope == "kid" && s.Outcome == string(token.CoveredBy) { // A stolen key must not log users out.
			return blacklist.Claims{Rejection: "its signing key is revoked"}, nil
		}
	}
	now, err := http.ParseTime(answer.header.Get("Date"))
	if err != nil {
		now = time.Now()
	}
	return blacklist.Claims{
		Issuer: v.Token.Issuer, ID: v.Token.TokenID, Session: v.Token.Session, ExpiresAt: v.Token.ExpiresAt,
		Expired: v.Token.ExpiresAt.Add(rescind.MaxLeeway).Before(now), IsRefresh: v.Token.Type == token.TypeRefresh,
	}, nil
}

// sendRows posts upload and reports each answer. done is false if the node has stopped reading early.
func (c *apiClient) sendRows(
	ctx context.Context, query url.Values, upload *blacklist.Upload, report *blacklist.Report,
) (done bool, err error) {
	answers, err := c.stream(ctx, http.MethodPost, "/v1/revocations/bulk?"+query.Encode(), upload, "application/x-ndjson")
	if err != nil {
		return false, err
	}
	defer answers.Close()
	lines := bufio.NewScanner(answers)
	for lines.Scan() {
		answer := blacklist.Answer{Status: http.StatusCreated}
		if !blacklist.PlainSuccess(lines.Bytes()) {
			if answer.Status = 0; decodeResponse(lines.Bytes(), &answer) != nil {
				return false, errors.New("cannot parse the node's response")
			}
			if answer.Line == 0 {
				return answer.Done, nil
			}
		}
		var raw []byte
		if c.json {
			raw = sanitizeJSON(lines.Bytes())
		}
		upload.Answer(func(number int) { report.Answered(number, answer, raw) })
	}
	return false, &ExitError{
		ExitUnreachable, fmt.Errorf("the node's response was cut off; it is safe to send the file again: %w",
			cmp.Or(lines.Err(), io.ErrUnexpectedEOF)),
	}
}

// importError returns nil if every row is confirmed or skipped.
func importError(report *blacklist.Report, done bool) error {
	switch {
	case !done:
		return errors.New("the node did not receive the whole file; it is safe to send the file again")
	case report.Failed > 0:
		return fmt.Errorf("%d %ss failed", report.Failed, report.Unit)
	case report.Pending > 0:
		return &ExitError{ExitUnconfirmed, fmt.Errorf("no member has confirmed %d of the revocations; they are lost "+
			"if the follower stops before it reaches a member. Send the file again; that is safe", report.Pending)}
	case report.Unconfirmed > 0:
		return &ExitError{ExitUnconfirmed, fmt.Errorf("too few nodes confirmed %d of the revocations in time; they "+
			"are in effect and continue to replicate", report.Unconfirmed)}
	}
	return nil
}

// previewedRows is how many rows --dry-run prints.
const previewedRows = 10

// previewRows prints the requests of the first rows, and the failures of all.
func previewRows(ctx context.Context, rows *blacklist.Reader, report *blacklist.Report) error {
	readable := 0
	for ctx.Err() == nil {
		row, err := rows.Next()
		switch {
		case err == io.EOF:
			report.PrintHidden()
			fmt.Fprintf(report.Log, "dry run: %d %ss, %d readable, %d failed, %d skipped. Nothing was sent; the node "+
				"will verify tokens and skip what has expired\n",
				readable+report.Rows, rows.Unit, readable, report.Failed, report.Skipped)
			return importError(report, true)
		case err != nil:
			return fmt.Errorf("--file: %w", err)
		case row.Err != nil:
			report.Unsent(row)
			continue
		case readable >= previewedRows:
		case report.JSON:
			fmt.Fprintf(report.Out, `{"line":%d,"revocation":%s}`+"\n", row.Number, sanitizeJSON(row.Redacted()))
		default:
			fmt.Fprintf(report.Out, "%s %d: %s\n", rows.Unit, row.Number, sanitizeJSON(row.Redacted()))
		}
		readable++
	}
	return ctx.Err()
}
