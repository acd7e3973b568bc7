package client

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/spf13/cobra"

	"rescind/internal/base/telemetry"
	"rescind/internal/server/admin"
	"rescind/internal/storage/backup"
)

// RestoreCommand returns 'rescind restore'.
func RestoreCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Restore a backup into a running node",
		Args:  oneOperand("the file to read, or - for standard input"),
		Long: `Merges the revocations in FILE, or from standard input if it is -, into a running
member of the same cluster, which replicates them. A restore is safe at any time:
it never undoes a revocation. A new list keeps refusing older tokens, unless the
backup was taken after that list had started.

Exit code 5 means that fewer members have confirmed the restore than revocations.ack
requires. Run the command again.`}
	retired := Flags(cmd).Bool("allow-retired-key", false,
		"also accept a backup made before cluster.key was rotated; anyone who has the old key can forge such a backup")
	flags := addClientFlags(Flags(cmd), adminAddr)
	cmd.RunE = flags.action(func(c *apiClient, ctx context.Context, e Env) error {
		return c.restore(ctx, e, e.Args[0], *retired)
	})
	return cmd
}

// restore merges a backup into the node.
func (c *apiClient) restore(ctx context.Context, e Env, path string, retired bool) error {
	in, bar := e.Stdin, telemetry.NewBar(io.Discard)
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return Usage("restore: %v", err)
		}
		defer f.Close()
		if info, err := f.Stat(); err == nil && info.IsDir() {
			return Usage("restore: %s is a directory, not a backup file", path)
		}
		in, bar, _ = withProgress(f, e.Stderr)
	}
	endpoint := "/v1/restore"
	if retired {
		endpoint += "?allow_retired_key=true"
	}
	answer, err := c.stream(ctx, http.MethodPost, endpoint, io.NopCloser(shortenIfWrong(in)), "application/octet-stream")
	bar.End()
	if err != nil {
		return err
	}
	defer answer.Close()
	b, err := io.ReadAll(io.LimitReader(answer, 1<<16))
	if err != nil {
		return &ExitError{ExitUnreachable, fmt.Errorf("the node's response was cut off; it is safe to restore again: "+
			"%w", err)}
	}
	if c.json {
		_, err := fmt.Fprintf(e.Stdout, "%s\n", sanitizeJSON(b))
		return err
	}
	var done admin.RestoreResult
	if err := (response{body: b}).decode(&done); err != nil {
		return err
	}
	source := ""
	if done.FromFollower {
		source = " from a follower's backup"
	}
	_, err = fmt.Fprintf(e.Stdout, "restored %s of %s%s; skipped %d expired\n",
		telemetry.Plural(done.Records-done.Lapsed, "record"), done.Taken.Format(time.RFC3339),
		source, done.Lapsed)
	return err
}

// shortenIfWrong returns only the beginning of a file that is no backup. The node then names the cause at once, however
// large the file is.
func shortenIfWrong(in io.Reader) io.Reader {
	content := bufio.NewReader(in)
	if _, err := backup.PeekList(content); errors.Is(err, backup.ErrFormat) {
		return io.LimitReader(content, int64(content.Buffered()))
	}
	return content
}
