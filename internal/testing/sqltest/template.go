package sqltest

import (
	"bytes"
	"fmt"
	"os/exec"
	"sync"
)

// A template holds the files of a server that has never run. Unpacking them takes a tenth of the time that initdb and
// mariadb-install-db take, and a test binary may start a dozen servers.
type template struct {
	mu      sync.Mutex // A server holds mu while it creates the archive, so that the others wait and then unpack it.
	archive []byte     // This is a tar archive of the data directory, or nil before the first server has been created.
}

var templates = map[Kind]*template{Postgres: {}, MariaDB: {}}

// createData creates the server's data directory. Only the first server of each kind runs install, the command line
// that creates that directory.
func (s *Server) createData(install []string) error {
	t := templates[s.Kind]
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.archive != nil {
		_, err := s.tar(t.archive, "-xpf", "-")
		return err
	}

	if _, err := run("", install...); err != nil {
		return err
	}
	var err error
	t.archive, err = s.tar(nil, "-cf", "-", dataDir)
	return err
}

// tar runs tar in the server's directory, and returns its output.
func (s *Server) tar(input []byte, args ...string) ([]byte, error) {
	line := s.asServer("tar", args...)
	cmd := exec.Command(line[0], line[1:]...) // #nosec G204 -- createData gives the arguments
	var errs bytes.Buffer
	cmd.Dir = s.dir
	cmd.Stdin = bytes.NewReader(input)
	cmd.Stderr = &errs
	output, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("tar: %w: %s", err, &errs)
	}
	return output, nil
}
