package client

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"github.com/spf13/cobra"

	"rescind/internal/userfile"
)

// BackupCommand returns 'rescind backup'.
func BackupCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "backup FILE",
		Short: "Back up the revocations of a running node",
		Args:  oneOperand("the file to write, or - for standard output"),
		Long: `Writes all revocations of a running node to FILE, or to standard output if it is -.
The file holds no identifiers and is encrypted with the cluster's key. A follower's
file is encrypted with the follower key; the follower needs no parent to write it.`}
	flags := addClientFlags(Flags(cmd), adminAddr)
	cmd.RunE = flags.action((*apiClient).backup)
	return cmd
}

// backup writes a backup to the file that the operand names. The file appears under that name only when it is complete.
func (c *apiClient) backup(ctx context.Context, e Env) error {
	path := e.Args[0]
	file, err := c.stream(ctx, http.MethodGet, "/v1/backup", nil, "")
	if err != nil {
		return err
	}
	defer file.Close()
	if path == "-" {
		_, err = io.Copy(e.Stdout, file)
		return cutOff(err)
	}
	sent := &failureTracker{Reader: file}
	size, err := userfile.WriteAtomic(path, 0o600, sent)
	switch {
	case sent.failure != nil:
		return cutOff(sent.failure)
	case err != nil:
		return fmt.Errorf("write the backup: %w", err)
	}
	if c.json {
		return json.NewEncoder(e.Stdout).Encode(map[string]any{"file": path, "bytes": size})
	}
	_, err = fmt.Fprintf(e.Stdout, "wrote %s, %d bytes\n", path, size)
	return err
}

// failureTracker remembers a read error, so that backup can distinguish a broken response from a failed write.
type failureTracker struct {
	io.Reader
	failure error
}

// Read implements io.Reader.
func (s *failureTracker) Read(p []byte) (int, error) {
	n, err := s.Reader.Read(p)
	if err != io.EOF {
		s.failure = err
	}
	return n, err
}

// cutOff wraps an error that ended the response early. It returns nil for nil.
func cutOff(err error) error {
	if err == nil {
		return nil
	}
	return &ExitError{ExitUnreachable, fmt.Errorf("the backup was cut off: %w", err)}
}
