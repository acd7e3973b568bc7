package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/spf13/cobra"

	"rescind/internal/userfile"
)

func backupCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "backup FILE",
		Short: "Back up the revocations of a running node",
		Args:  oneOperand("the file to write, or - for standard output"),
		Long: `Writes all revocations of a running node to FILE, or to standard output if it is -.
The file holds no identifiers and is encrypted with the cluster's key. A follower's
file is encrypted with the follower key; the follower needs no parent to write it.`}
	flags := addClientFlags(flagsOf(cmd), adminAddr)
	cmd.RunE = action(func(ctx context.Context, e env) error {
		c, err := flags.client()
		if err != nil {
			return err
		}
		return c.backup(ctx, e, e.args[0])
	})
	return cmd
}

// oneOperand refuses all but one operand.
func oneOperand(what string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if len(args) != 1 || args[0] == "" {
			return usage("%s: name %s", c.Name(), what)
		}
		return nil
	}
}

// backup writes a file that appears under its name only once it is whole.
func (c *client) backup(ctx context.Context, e env, path string) error {
	file, err := c.stream(ctx, http.MethodGet, "/v1/backup", nil, "")
	if err != nil {
		return err
	}
	defer file.Close()
	if path == "-" {
		_, err = io.Copy(e.stdout, file)
		return broken(err)
	}
	sent := &sentBy{Reader: file}
	size, err := userfile.WriteAtomic(path, 0o600, sent)
	switch {
	case sent.failure != nil:
		return broken(sent.failure)
	case err != nil:
		return fmt.Errorf("write the backup: %w", err)
	}
	if c.json {
		return json.NewEncoder(e.stdout).Encode(map[string]any{"file": path, "bytes": size})
	}
	_, err = fmt.Fprintf(e.stdout, "wrote %s, %d bytes\n", path, size)
	return err
}

// sentBy is a body that notes why it broke off: that is the node's fault, and not the disk's.
type sentBy struct {
	io.Reader
	failure error
}

// Read implements io.Reader.
func (s *sentBy) Read(p []byte) (int, error) {
	n, err := s.Reader.Read(p)
	if err != io.EOF {
		s.failure = err
	}
	return n, err
}

// broken says that the node did not send all of it.
func broken(err error) error {
	if err == nil {
		return nil
	}
	return &exitError{exitUnreachable, fmt.Errorf("the backup was cut off: %w", err)}
}

func restoreCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Restore a backup into a running node",
		Args:  oneOperand("the file to read, or - for standard input"),
		Long: `Merges the revocations in FILE, or from standard input if it is -, into a running
member of the same cluster, which replicates them. A restore is safe at any time:
it never undoes a revocation.

Exit code 5 means that fewer members have confirmed the restore than revocations.ack
requires. Run the command again.`}
	retired := flagsOf(cmd).Bool("allow-retired-key", false,
		"also accept a backup made before cluster.key was rotated; anyone who has the old key can forge such a backup")
	flags := addClientFlags(flagsOf(cmd), adminAddr)
	cmd.RunE = action(func(ctx context.Context, e env) error {
		c, err := flags.client()
		if err != nil {
			return err
		}
		return c.restore(ctx, e, e.args[0], *retired)
	})
	return cmd
}

// restore merges a backup into the node.
func (c *client) restore(ctx context.Context, e env, path string, retired bool) error {
	in, bar := e.stdin, (*bar)(nil)
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return usage("restore: %v", err)
		}
		defer f.Close()
		if info, err := f.Stat(); err == nil && info.IsDir() {
			return usage("restore: %s is a directory, not a backup file", path)
		}
		bar = newBar(e.stderr, f)
		in = bar.reading(f)
	}
	endpoint := "/v1/restore"
	if retired {
		endpoint += "?allow_retired_key=true"
	}
	answer, err := c.stream(ctx, http.MethodPost, endpoint, io.NopCloser(in), "application/octet-stream")
	bar.end()
	if err != nil {
		return err
	}
	defer answer.Close()
	b, err := io.ReadAll(io.LimitReader(answer, 1<<16))
	if err != nil {
		return &exitError{exitUnreachable, fmt.Errorf("the node's response was cut off; it is safe to restore again: "+
			"%w", err)}
	}
	if c.json {
		_, err := fmt.Fprintf(e.stdout, "%s\n", legibleJSON(b))
		return err
	}
	var done struct {
		Taken           time.Time
		Records, Lapsed int
		FromFollower    bool `json:"from_follower"`
	}
	if err := decodeAnswer(b, &done); err != nil {
		return fmt.Errorf("read the node's answer: %w", err)
	}
	source := ""
	if done.FromFollower {
		source = " from a follower's backup"
	}
	_, err = fmt.Fprintf(e.stdout, "restored %d revocations of %s%s; skipped %d expired\n",
		done.Records-done.Lapsed, done.Taken.Format(time.RFC3339), source, done.Lapsed)
	return err
}
