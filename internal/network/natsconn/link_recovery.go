package natsconn

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"rescind/internal/base/retry"
)

// repairEvery is how often a Link looks for the faults that the NATS client does not repair.
const repairEvery = 5 * time.Second

// repair runs until ctx ends. The NATS client closes its connection after any unknown error from the server, and repair
// replaces such a connection. It also reconnects while the server denies a subscription, because a server does not
// restore a subscription when the permission returns.
func (l *Link) repair(ctx context.Context) {
	for retry.Pause(ctx, repairEvery) {
		if conn := l.Conn(); conn.IsClosed() {
			l.ended.Wait() // A late callback of the closed connection would overwrite the state of the new one.
			l.problem(conn.LastError())
			l.problem(l.connect(ctx))
		} else if l.deaf.Load() != nil {
			l.problem(conn.ForceReconnect())
		}
	}
}

// API returns the JetStream client of the Link's current connection. It does no I/O. The client, and the handles that
// it returns, stop working when the Link replaces that connection.
func (js *JetStream) API() jetstream.JetStream {
	js.mu.Lock()
	defer js.mu.Unlock()
	if conn := js.link.Conn(); js.api.Conn() != conn {
		js.api, _ = newAPI(conn, js.domain) // Link.JetStream has validated the domain.
	}
	return js.api
}

func newAPI(conn *nats.Conn, domain string) (jetstream.JetStream, error) {
	if domain == "" {
		return jetstream.New(conn)
	}
	return jetstream.NewWithDomain(conn, domain)
}

// Stream is a handle of a stream that stays usable when the Link replaces its connection. Its methods are those of
// jetstream.Stream.
type Stream struct {
	js     *JetStream
	name   string
	handle atomic.Pointer[jetstream.Stream]
}

// Keep returns a lasting handle of s.
func (js *JetStream) Keep(s jetstream.Stream) *Stream {
	kept := &Stream{js: js, name: s.CachedInfo().Config.Name}
	kept.handle.Store(&s)
	return kept
}

// do makes a request. If the handle's connection is closed, do looks the stream up again and repeats the request.
func (s *Stream) do(ctx context.Context, request func(jetstream.Stream) error) error {
	if err := request(*s.handle.Load()); !errors.Is(err, nats.ErrConnectionClosed) {
		return err
	}
	handle, err := s.js.API().Stream(ctx, s.name)
	if err != nil {
		return err
	}
	s.handle.Store(&handle)
	return request(handle)
}

// Info returns the stream's configuration and state.
func (s *Stream) Info(ctx context.Context, opts ...jetstream.StreamInfoOpt) (info *jetstream.StreamInfo, err error) {
	err = s.do(ctx, func(h jetstream.Stream) error { info, err = h.Info(ctx, opts...); return err })
	return info, err
}

// Purge deletes messages.
func (s *Stream) Purge(ctx context.Context, opts ...jetstream.StreamPurgeOpt) error {
	return s.do(ctx, func(h jetstream.Stream) error { return h.Purge(ctx, opts...) })
}

// GetMsg returns the message with the sequence number seq.
func (s *Stream) GetMsg(ctx context.Context, seq uint64) (m *jetstream.RawStreamMsg, err error) {
	err = s.do(ctx, func(h jetstream.Stream) error { m, err = h.GetMsg(ctx, seq); return err })
	return m, err
}

// GetLastMsgForSubject returns the latest message on subject.
func (s *Stream) GetLastMsgForSubject(ctx context.Context, subject string) (m *jetstream.RawStreamMsg, err error) {
	err = s.do(ctx, func(h jetstream.Stream) error { m, err = h.GetLastMsgForSubject(ctx, subject); return err })
	return m, err
}
