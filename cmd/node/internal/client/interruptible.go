package client

import (
	"context"
	"errors"
	"io"
)

var errInterrupted = errors.New("interrupted")

// interruptible is a reader that fails once ctx has ended, even while it waits for a pipe or a terminal.
//
// Nothing can cancel a read of standard input. So each read has a goroutine, and the one that an interrupt abandons
// ends with its input or with the process.
type interruptible struct {
	ctx    context.Context
	in     io.Reader
	buffer [64 << 10]byte // An abandoned read must not write to the caller's memory.
}

func (r *interruptible) Read(p []byte) (int, error) {
	if r.ctx.Err() != nil {
		return 0, errInterrupted
	}

	var n int
	done := make(chan error, 1)
	buffer := r.buffer[:min(len(p), len(r.buffer))]
	go func() {
		var err error
		n, err = r.in.Read(buffer)
		done <- err
	}()

	select {
	case err := <-done:
		return copy(p, buffer[:n]), err
	case <-r.ctx.Done():
		return 0, errInterrupted
	}
}
