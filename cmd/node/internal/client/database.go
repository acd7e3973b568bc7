package client

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"

	"github.com/spf13/pflag"

	"rescind/cmd/node/internal/database"
	"rescind/cmd/node/internal/visit"
	"rescind/internal/base/userfile"
	"rescind/internal/storage/sqllog"
	"rescind/internal/wiring/config"
)

const databaseHelp = `With --database or --database-file, the command needs no running node. It writes to the list in
the application's database, with the issuers and the lifetime that the replicas have recorded there. If the replicas
have RESCIND_CLUSTER_NAME, RESCIND_CLUSTER_KEY or RESCIND_CLUSTER_KEY_FILE, give the command the same values.
When it exits with 0, every replica enforces the change. Code 3 then means that the database is unavailable.
No replica writes an audit line for the change, and the database stores no reason. With --reason, the command prints
that line on standard error, for you to keep.`

const reasonHelp = "reason to record in the node's audit log; with --database, it is only printed on standard error"

// databaseFlags make a command use a database, and not a node.
type databaseFlags struct {
	*pflag.FlagSet
	url, file *string
}

// addDatabaseFlags adds those flags to fs.
func addDatabaseFlags(fs *pflag.FlagSet) databaseFlags {
	return databaseFlags{
		FlagSet: fs,
		url:     fs.String("database", "", "`URL` of the application's database, to use in place of a node"),
		file: fs.String("database-file", "",
			"file with that URL, which keeps the password off the command line"),
	}
}

// given returns the name of the flag that is set, or "". An empty value counts, because it usually comes from a
// variable that is not set, and the command must not turn to a node instead.
func (f databaseFlags) given() string {
	for _, name := range []string{"database", "database-file"} {
		if f.Changed(name) {
			return name
		}
	}
	return ""
}

// notWithDatabase lists the flags that have no meaning beside --database, each with the reason.
var notWithDatabase = []struct{ name, reason string }{
	{name: "addr", reason: "the command then uses no node"},
	{name: "admin-token-file", reason: "the command then uses no node"},
	{name: "ca-file", reason: "the URL's parameters configure TLS"},
	{name: "cert-file", reason: "the URL's parameters configure TLS"},
	{name: "key-file", reason: "it is for a client certificate; the cluster key is in RESCIND_CLUSTER_KEY_FILE"},
	{name: "ack", reason: "the command then always waits for every replica"},
	{name: "token", reason: "the database has no key to verify a token; use --scope and --id"},
	{name: "file", reason: "only a running node imports a list"},
}

// check returns a usage error of the named command if the other flags do not fit.
func (f databaseFlags) check(command string) error {
	if f.given() == "" {
		return nil
	}
	if f.Changed("database") && f.Changed("database-file") {
		return Usage("%s: use either --database or --database-file", command)
	}
	for _, other := range notWithDatabase {
		if f.Changed(other.name) {
			return Usage("%s: --%s cannot be combined with --%s: %s", command, other.name, f.given(), other.reason)
		}
	}
	return nil
}

// readURL returns the URL without what saving or pasting has added.
func (f databaseFlags) readURL() (string, error) {
	text := *f.url
	if *f.file != "" {
		content, err := userfile.ReadText(*f.file, MaxInput)
		if err != nil {
			return "", userfile.Redact(err)
		}
		text = string(content)
	}
	if text = userfile.Value(text); text == "" {
		return "", errors.New("it is empty; give the URL of the application's database")
	}
	return text, nil
}

// openPool returns the pool for the URL. It does not connect.
func (f databaseFlags) openPool(e Env) (*sql.DB, error) {
	url, err := f.readURL()
	if err != nil {
		return nil, err
	}
	if warning := database.Warning(url); warning != "" {
		fmt.Fprintf(e.Stderr, "warning: %s\n", warning)
	}
	return database.Open(url)
}

// readCluster returns the name and the key that a replica would take from the environment. The key may be nil.
func readCluster() (name string, key []byte, err error) {
	loader := config.Loader{Auto: true, HasDB: true}
	for _, variable := range []string{"RESCIND_CLUSTER_NAME", "RESCIND_CLUSTER_KEY", "RESCIND_CLUSTER_KEY_FILE"} {
		if value, isSet := os.LookupEnv(variable); isSet {
			loader.Environ = append(loader.Environ, variable+"="+value)
		}
	}
	cfg, err := loader.Load()
	if err != nil {
		return "", nil, err
	}
	key, err = cfg.ClusterKey()
	return cfg.Cluster.Name, key, err
}

// post carries out a request in the database, and returns the answer that a node would give.
func (f databaseFlags) post(ctx context.Context, e Env, c change) (response, error) {
	body, err := json.Marshal(c.body)
	if err != nil {
		return response{}, fmt.Errorf("encode the request: %w", err)
	}
	cfg := visit.Config{
		Issuer:        c.issuer(),
		OnlyReads:     c.path == visit.ExplainPath,
		EndsAllTokens: c.endsAllTokens(),
		Audit:         slog.New(slog.DiscardHandler),
	}
	if f.Changed("reason") { // No replica logs this request, so the reason would be lost.
		cfg.Audit = slog.New(slog.NewTextHandler(e.Stderr, &slog.HandlerOptions{ReplaceAttr: withoutAcknowledgements}))
		fmt.Fprintln(e.Stderr, "note: with a database, no replica logs the reason and no table stores it; keep this output")
	}
	if cfg.Cluster, cfg.Key, err = readCluster(); err != nil {
		return response{}, Usage("%w", err)
	}
	if cfg.DB, err = f.openPool(e); err != nil {
		return response{}, Usage("--%s: %w", f.given(), err)
	}
	defer cfg.DB.Close()

	list, err := visit.Open(ctx, cfg)
	switch {
	case err != nil && ctx.Err() != nil:
		return response{}, errors.New("interrupted; nothing has changed")
	case sqllog.NeedsOperator(err):
		return response{}, err
	case err != nil:
		return response{}, &ExitError{Code: ExitUnreachable, Err: err}
	}
	defer list.Close() // The answer stands, whatever closing returns.

	answer := response{isFromDatabase: true}
	answer.status, answer.body, err = list.Post(ctx, c.path, bytes.NewReader(body))
	if err == nil && answer.status == http.StatusCreated && cfg.EndsAllTokens {
		err = closeGap(ctx, e, list)
	}
	if err != nil {
		err = fmt.Errorf("the change may not be stored, so repeat the command: %w", err)
		return response{}, &ExitError{Code: ExitUnreachable, Err: err}
	}
	return answer, nil
}

// withoutAcknowledgements removes the counts of an audit line that are always 0 with a database. Replicas read the
// change there, and never answer the command.
func withoutAcknowledgements(_ []string, attr slog.Attr) slog.Attr {
	switch attr.Key {
	case "acknowledged", "missing", "window_ms":
		return slog.Attr{}
	}
	return attr
}

// closeGap lets replicas start again if the log has lost rows.
func closeGap(ctx context.Context, e Env, list *visit.List) error {
	hadGap, err := list.CloseGap(ctx)
	if hadGap && err == nil {
		fmt.Fprintln(e.Stderr, "Rows of rescind_log were missing, so the older tokens of all issuers have ended. Replicas "+
			"can start again. Repeat the suspensions that may have been lost.")
	}
	return err
}
