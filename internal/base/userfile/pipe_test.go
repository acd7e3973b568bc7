//go:build unix

package userfile

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestPipes(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := readPipe(path, 1024, pipeWaits{end: time.Hour}); !errors.Is(err, errNoWriter) {
		t.Errorf("without a writer: %v", err)
	}

	written := make(chan error)
	go func() { written <- os.WriteFile(path, []byte("key"), 0o600) }()
	if got, err := Read(path, 1024); string(got) != "key" {
		t.Fatalf("with a writer: %q, %v", got, err)
	}
	if err := <-written; err != nil {
		t.Fatal(err)
	}

	stuck, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer stuck.Close()
	_, err = readPipe(path, 1024, pipeWaits{end: time.Millisecond})
	if err == nil || !strings.Contains(err.Error(), "did not finish") {
		t.Errorf("with a writer that never ends: %v", err)
	}
}
