package userfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"
)

// pipeWaits bounds the reading of a pipe, such as the shell's <(command).
type pipeWaits struct {
	writer time.Duration // until a program opens the other end
	end    time.Duration // until that program is done; it may be asking a person for a password
}

var defaultPipeWaits = pipeWaits{writer: 2 * time.Second, end: time.Minute}

var errNoWriter = errors.New("the path is a pipe that no program writes to; a pipe can be read only once")

// readPipe reads a pipe. An ordinary open would block until a writer comes, perhaps for ever.
func readPipe(path string, limit int, waits pipeWaits) ([]byte, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	now := time.Now()
	p := &pipe{file: f, writerBy: now.Add(waits.writer), endBy: now.Add(waits.end)}
	_ = f.SetReadDeadline(p.endBy) // Where pipes have no deadlines, reads fail with EAGAIN instead of blocking.
	content, err := ReadAll(p, limit)
	if errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, syscall.EAGAIN) {
		return nil, fmt.Errorf("the path is a pipe whose writer did not finish within %v", waits.end)
	}
	return content, err
}

type pipe struct {
	file            *os.File
	writerBy, endBy time.Time
	started         bool // a writer has sent something
}

func (p *pipe) Read(b []byte) (int, error) {
	for {
		n, err := p.file.Read(b)
		p.started = p.started || n > 0
		noWriter := err == io.EOF && !p.started
		slowWriter := errors.Is(err, syscall.EAGAIN) && time.Now().Before(p.endBy)
		switch {
		case noWriter && !time.Now().Before(p.writerBy):
			return 0, errNoWriter
		case !noWriter && !slowWriter:
			return n, err
		}
		time.Sleep(10 * time.Millisecond)
	}
}
