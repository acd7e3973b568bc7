package stream

import (
	"io"
	"net"
	"os"
	"sync"
	"time"
)

// memoryConn is a connection for tests in virtual time. Unlike net.Pipe, it has buffers, as TCP does.
type memoryConn struct{ in, out *pipe }

func newMemoryConns() (a, b memoryConn) {
	there, back := &pipe{changed: make(chan struct{})}, &pipe{changed: make(chan struct{})}
	return memoryConn{in: back, out: there}, memoryConn{in: there, out: back}
}

func (c memoryConn) Read(b []byte) (int, error)  { return c.in.read(b) }
func (c memoryConn) Write(b []byte) (int, error) { return c.out.write(b) }
func (c memoryConn) LocalAddr() net.Addr         { return &net.UnixAddr{Name: "memory"} }
func (c memoryConn) RemoteAddr() net.Addr        { return c.LocalAddr() }

func (c memoryConn) Close() error {
	c.in.change(func() { c.in.hasNoReader = true })
	c.out.change(func() { c.out.hasNoWriter = true })
	return nil
}

func (c memoryConn) SetDeadline(t time.Time) error {
	c.SetReadDeadline(t)
	return c.SetWriteDeadline(t)
}

func (c memoryConn) SetReadDeadline(t time.Time) error {
	c.in.change(func() { c.in.readBy = t })
	return nil
}

func (c memoryConn) SetWriteDeadline(t time.Time) error {
	c.out.change(func() { c.out.writeBy = t })
	return nil
}

const pipeBytes = 1 << 16

// pipe is one direction of a memoryConn.
type pipe struct {
	mu                       sync.Mutex
	changed                  chan struct{} // Each change closes and replaces this channel.
	data                     []byte
	readBy, writeBy          time.Time
	hasNoReader, hasNoWriter bool
}

func (p *pipe) read(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		switch {
		case p.hasNoReader:
			return 0, io.ErrClosedPipe
		case len(p.data) > 0:
			n := copy(b, p.data)
			p.data = p.data[n:]
			p.announce()
			return n, nil
		case p.hasNoWriter:
			return 0, io.EOF
		case !p.awaitChange(p.readBy):
			return 0, os.ErrDeadlineExceeded
		}
	}
}

func (p *pipe) write(b []byte) (written int, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for written < len(b) {
		switch {
		case p.hasNoReader || p.hasNoWriter:
			return written, io.ErrClosedPipe
		case len(p.data) < pipeBytes:
			n := min(len(b)-written, pipeBytes-len(p.data))
			p.data = append(p.data, b[written:written+n]...)
			written += n
			p.announce()
		case !p.awaitChange(p.writeBy):
			return written, os.ErrDeadlineExceeded
		}
	}
	return written, nil
}

func (p *pipe) change(apply func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	apply()
	p.announce()
}

func (p *pipe) announce() {
	close(p.changed)
	p.changed = make(chan struct{})
}

// awaitChange releases the lock until a change or the deadline. It returns false if the deadline had passed before.
func (p *pipe) awaitChange(deadline time.Time) bool {
	var expired <-chan time.Time
	if !deadline.IsZero() {
		if !time.Now().Before(deadline) {
			return false
		}
		expired = time.After(time.Until(deadline))
	}

	changed := p.changed
	p.mu.Unlock()
	defer p.mu.Lock()
	select {
	case <-changed:
	case <-expired:
	}
	return true
}
