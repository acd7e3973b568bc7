package netfault

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// One direction of a connection holds at most maxParts reads of partSize bytes in flight, which is 16 MiB. Beyond
	// that, the sender waits.
	partSize = 4 << 10
	maxParts = 4096

	dialTimeout = 2 * time.Second
)

// Mode is what one direction of a link does with what it is given.
type Mode int

// These are the modes of a link. Neither end is notified of a change.
const (
	Pass Mode = iota
	Hold      // nothing is read and nothing comes out, as with a cable that is cut or a reader that does not read
	Drop      // what is read is lost
)

// Direction is one direction of all connections of a link. The zero value passes. It is safe for concurrent use.
type Direction struct {
	bytes atomic.Int64
	nats  bool // it carries what a NATS server says

	mu       sync.Mutex // guards the fields below
	mode     Mode
	released chan struct{} // closed when Hold ends
}

// Set changes the mode.
func (d *Direction) Set(mode Mode) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mode == Hold {
		close(d.released)
	}
	d.mode, d.released = mode, make(chan struct{})
}

// Bytes returns how many bytes have come out: what TCP carried, without its own headers.
func (d *Direction) Bytes() int64 { return d.bytes.Load() }

// wait returns the mode as soon as it is not Hold. It returns Hold if ctx ends first.
func (d *Direction) wait(ctx context.Context) Mode {
	for ctx.Err() == nil {
		d.mu.Lock()
		mode, released := d.mode, d.released
		d.mu.Unlock()
		if mode != Hold {
			return mode
		}
		select {
		case <-released:
		case <-ctx.Done():
		}
	}
	return Hold
}

// Config says where a link leads.
type Config struct {
	To    string        // host:port; empty: connections are ended until Lead is called
	Delay time.Duration // in each direction

	// Dial makes the far half of each connection, such as inside a host of a Network. The default dials TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)

	// NATS says that the far end is a NATS server. Drop then loses only whole messages on the way back, and the
	// rest of the protocol passes, so that neither end notices.
	NATS bool
}

// Link carries connections from its own address to another one. Its methods are
// safe for concurrent use. The caller must Close it.
type Link struct {
	There, Back Direction

	accepted atomic.Int64

	delay    time.Duration
	sleep    func(context.Context, time.Duration) bool // It is Sleep, except on virtual time.
	dial     func(ctx context.Context, addr string) (net.Conn, error)
	listener net.Listener
	ctx      context.Context
	stop     context.CancelFunc
	running  sync.WaitGroup

	mu     sync.Mutex // guards the fields below
	to     string
	broken bool
	conns  map[net.Conn]func() // what ends each connection, by its near end
}

// NewLink returns a link whose near end is on loopback.
func NewLink(cfg Config) (*Link, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("listen for the link to %s: %w", cfg.To, err)
	}
	l := &Link{to: cfg.To, delay: cfg.Delay, dial: cfg.Dial, listener: listener, conns: map[net.Conn]func(){}}
	if l.dial == nil {
		l.dial = dialTCP
	}
	l.sleep = Sleep
	l.Back.nats = cfg.NATS
	l.ctx, l.stop = context.WithCancel(context.Background())
	l.running.Go(l.accept)
	return l, nil
}

func dialTCP(ctx context.Context, addr string) (net.Conn, error) {
	dialer := net.Dialer{Timeout: dialTimeout}
	return dialer.DialContext(ctx, "tcp", addr)
}

// Addr is the near end, host:port.
func (l *Link) Addr() string { return l.listener.Addr().String() }

// Connections returns how many connections the link has accepted.
func (l *Link) Connections() int64 { return l.accepted.Load() }

// Lead makes new connections go to another host:port.
func (l *Link) Lead(to string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.to = to
}

// Break ends every connection and refuses new ones, until Restore.
func (l *Link) Break() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.broken = true
	for _, end := range l.conns {
		end()
	}
}

// Silence holds both directions, until Restore.
func (l *Link) Silence() {
	l.There.Set(Hold)
	l.Back.Set(Hold)
}

// Restore accepts connections again, and lets both directions pass.
func (l *Link) Restore() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.broken = false
	l.There.Set(Pass)
	l.Back.Set(Pass)
}

// Close ends every connection and waits for what carried them. It is safe to
// call it twice.
func (l *Link) Close() {
	l.stop()
	l.listener.Close()
	l.running.Wait()
}

func (l *Link) accept() {
	for {
		near, err := l.listener.Accept()
		if err != nil {
			return
		}
		l.running.Go(func() { l.connect(near) })
	}
}

// connect makes the far half of a connection and carries both ways.
func (l *Link) connect(near net.Conn) {
	l.accepted.Add(1)
	defer near.Close()
	ctx, end := context.WithCancel(l.ctx)
	defer end()
	to, open := l.enter(near, end)
	defer l.leave(near)
	if !open || !l.sleep(ctx, l.delay) || l.There.wait(ctx) == Hold {
		return
	}
	far, err := l.dial(ctx, to)
	if err != nil {
		return
	}
	defer far.Close()
	defer context.AfterFunc(ctx, func() { near.Close(); far.Close() })()
	var ways sync.WaitGroup
	ways.Go(func() { l.carry(ctx, far, near, &l.There); end() })
	ways.Go(func() { l.carry(ctx, near, far, &l.Back); end() })
	ways.Wait()
}

// enter notes a connection and returns where it leads, unless the link is broken.
func (l *Link) enter(near net.Conn, end func()) (to string, open bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns[near] = end
	return l.to, !l.broken
}

func (l *Link) leave(near net.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.conns, near)
}

// part is what one read returned, and when it comes out.
type part struct {
	due  time.Time
	data []byte
}

// carry moves one direction until src ends and all of it has come out, dst
// fails, or ctx ends.
func (l *Link) carry(ctx context.Context, dst io.Writer, src io.ReadCloser, d *Direction) {
	ctx, end := context.WithCancel(ctx)
	parts := make(chan part, maxParts)
	var reading sync.WaitGroup
	reading.Go(func() { l.read(ctx, bufio.NewReader(src), d, parts) })
	for p := range parts {
		if !l.sleep(ctx, time.Until(p.due)) || d.wait(ctx) == Hold {
			break
		}
		d.bytes.Add(int64(len(p.data))) // count first, so that a reader of the data finds it counted
		if _, err := dst.Write(p.data); err != nil {
			break
		}
	}
	end()
	src.Close() // a read that waits ends
	reading.Wait()
}

func (l *Link) read(ctx context.Context, src *bufio.Reader, d *Direction, parts chan<- part) {
	defer close(parts)
	for {
		data, droppable, err := d.next(src)
		if mode := d.wait(ctx); err != nil || mode == Hold {
			return
		} else if mode == Drop && droppable {
			continue
		}
		select {
		case parts <- part{time.Now().Add(l.delay), data}:
		case <-ctx.Done():
			return
		}
	}
}

// next reads one part. A message of NATS is a line "MSG subject id size", its content and an end of line.
func (d *Direction) next(src *bufio.Reader) (data []byte, droppable bool, err error) {
	if !d.nats {
		data = make([]byte, partSize)
		n, err := src.Read(data)
		return data[:n], true, err
	}
	line, err := src.ReadBytes('\n')
	if err != nil || !bytes.HasPrefix(line, []byte("MSG ")) {
		return line, false, err
	}
	size, err := strconv.Atoi(string(bytes.TrimSpace(line[bytes.LastIndexByte(line, ' '):])))
	if err != nil {
		return nil, false, err
	}
	content := make([]byte, size+len("\r\n"))
	_, err = io.ReadFull(src, content)
	return append(line, content...), true, err
}
