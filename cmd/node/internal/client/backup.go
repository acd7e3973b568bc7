package client

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"

	"github.com/spf13/cobra"

	"rescind/internal/base/userfile"
	"rescind/internal/storage/backup"
)

// BackupCommand returns 'rescind backup'.
func BackupCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "backup FILE",
		Short: "Back up the revocations of a running node",
		Args:  oneOperand("the file to write, or - for standard output"),
		Long: `Writes all revocations of a running node to FILE, or to standard output if it is -.
The file holds no identifiers and is encrypted with the cluster's key. A follower's
file is encrypted with the follower key; the follower needs no parent to write it.

The command refuses to overwrite the backup of another list, such as one that was lost.`}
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
	content := bufio.NewReader(sent)
	if err := checkOverwrite(path, content); err != nil {
		return cmp.Or(cutOff(sent.failure), err)
	}
	size, err := userfile.WriteAtomic(path, 0o600, content)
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

// checkOverwrite returns an error if the file at path is a backup, and next is not a backup of the same list.
func checkOverwrite(path string, next *bufio.Reader) error {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil // Writing reports what is wrong with the path.
	}
	file, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("read the earlier backup: %w", err)
	}
	defer file.Close()

	earlier, err := backup.PeekList(bufio.NewReader(file))
	if err != nil {
		return nil // The file holds no backup that could be lost.
	}
	if list, _ := backup.PeekList(next); list != earlier {
		return fmt.Errorf("%s holds the backup of another list, and stays as it is; if that list was lost, run "+
			"'rescind restore' with this file first, and otherwise choose another file", path)
	}
	return nil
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
