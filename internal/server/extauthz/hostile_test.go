package extauthz

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	auth "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"

	"rescind/internal/server/forwardauth"
	"rescind/internal/testing/fixtures"
)

// readyAPI is an API that is ready, and is asked for no check.
type readyAPI struct{ API }

func (readyAPI) Ready() bool { return true }

func (readyAPI) GRPCLimitStats() *forwardauth.LimitStats { return new(forwardauth.LimitStats) }

// stranger is an unauthenticated client of the gRPC port that sends arbitrary HTTP/2 frames.
type stranger struct {
	conn   net.Conn
	framer *http2.Framer
	buf    bytes.Buffer
	enc    *hpack.Encoder
	next   uint32
}

// listen serves as a node does, and returns where.
func listen(t *testing.T, serve func(net.Listener) error, stop func()) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- serve(l) }()
	t.Cleanup(func() { stop(); <-served })
	return l.Addr().String()
}

func dialUnauthenticated(t *testing.T, addr string) *stranger {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	return newStranger(t, conn)
}

func newStranger(t *testing.T, conn net.Conn) *stranger {
	t.Helper()
	t.Cleanup(func() { conn.Close() })
	s := &stranger{conn: conn, framer: http2.NewFramer(conn, conn), next: 1}
	s.enc = hpack.NewEncoder(&s.buf)
	if _, err := io.WriteString(conn, http2.ClientPreface); err != nil {
		t.Fatal(err)
	}
	if err := s.framer.WriteSettings(); err != nil {
		t.Fatal(err)
	}
	return s
}

// begin sends the headers of a call, and leaves it open. It returns its stream and
// how much was sent.
func (s *stranger) begin(method string, more ...hpack.HeaderField) (stream uint32, sent int, err error) {
	s.buf.Reset()
	for _, f := range append([]hpack.HeaderField{
		{Name: ":method", Value: "POST"}, {Name: ":scheme", Value: "http"}, {Name: ":path", Value: method},
		{Name: ":authority", Value: "x"}, {Name: "content-type", Value: "application/grpc"}, {Name: "te", Value: "trailers"},
	}, more...) {
		s.enc.WriteField(f)
	}
	stream, sent = s.next, s.buf.Len()
	s.next += 2
	return stream, sent, s.framer.WriteHeaders(http2.HeadersFrameParam{
		StreamID: stream, BlockFragment: s.buf.Bytes(), EndHeaders: true,
	})
}

// ended reads until the server ends the stream.
func (s *stranger) ended(t *testing.T, stream uint32) {
	t.Helper()
	s.conn.SetReadDeadline(time.Now().Add(fixtures.Patience))
	for {
		f, err := s.framer.ReadFrame()
		if err != nil {
			t.Fatalf("stream %d is still open: %v", stream, err)
		}
		if f.Header().StreamID != stream {
			continue
		}
		if _, reset := f.(*http2.RSTStreamFrame); reset || f.Header().Flags.Has(http2.FlagHeadersEndStream) {
			return
		}
	}
}

func (s *stranger) readAll() { go io.Copy(io.Discard, s.conn) }

const checkMethod = "/envoy.service.auth.v3.Authorization/Check"

func heap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// TestAttackRepeatedHeaders: a large header whose name ends in -bin, sent once, and
// then named by one byte as often as fits a call that stays open. Each time the server
// decodes it anew. One connection that had sent 3.1 MB took a gigabyte.
func TestAttackRepeatedHeaders(t *testing.T) {
	server := NewGRPCServer(readyAPI{}, nil)
	addr := listen(t, server.Serve, server.Stop)
	before := heap()
	s := dialUnauthenticated(t, addr)
	s.readAll()
	big := hpack.HeaderField{Name: "x-bin", Value: strings.Repeat("A", 3800)}
	var sent int
	for range 200 {
		repeated := make([]hpack.HeaderField, 600)
		for i := range repeated {
			repeated[i] = big
		}
		_, n, err := s.begin(checkMethod, repeated...)
		sent += n
		if err != nil {
			break // refused: as good as any other bound
		}
	}
	var most int64
	for end := time.Now().Add(fixtures.Sample(time.Second, 2*time.Second)); time.Now().Before(end); {
		most = max(most, heap()-before)
	}
	t.Logf("%d bytes sent took %d", sent, most)
	if most > 16<<20 {
		t.Errorf("%d bytes sent by somebody who showed nothing take %d MiB", sent, most>>20)
	}
}

// TestAttackCallsWithoutMessage: calls that begin and send nothing more end by themselves.
func TestAttackCallsWithoutMessage(t *testing.T) {
	t.Parallel()
	limiter := NewCallLimiter(1000, slog.New(slog.DiscardHandler))
	server := newGRPCServer(readyAPI{}, limiter, 300*time.Millisecond, nil)
	addr := listen(t, server.Serve, server.Stop)
	for _, method := range []string{
		checkMethod, "/grpc.health.v1.Health/Watch", "/grpc.health.v1.Health/Check",
		"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
	} {
		s := dialUnauthenticated(t, addr)
		stream, _, err := s.begin(method)
		if err != nil {
			t.Fatal(err)
		}
		s.ended(t, stream)
	}
}

// At most maxStreams calls of one connection wait, and they release their capacity when the connection ends.
func TestAttackCallsOfOneConnection(t *testing.T) {
	limiter := NewCallLimiter(1000, slog.New(slog.DiscardHandler))
	server := newGRPCServer(readyAPI{}, limiter, time.Hour, nil)
	s := dialUnauthenticated(t, listen(t, server.Serve, server.Stop))
	var last uint32
	for range maxStreams + 1 {
		last, _, _ = s.begin(checkMethod)
	}
	s.ended(t, last)
	fixtures.Eventually(t, "the calls wait", func() bool { return limiter.Stats().Used == maxStreams })
	s.conn.Close()
	fixtures.Eventually(t, "the calls end", func() bool { return limiter.Stats().Used == 0 })
}

// When one address has exhausted its capacity for calls, other addresses still get some.
func TestAttackCallsFromOneAddress(t *testing.T) {
	limiter := NewCallLimiter(40, slog.New(slog.DiscardHandler))
	one, other := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
	for range 1000 {
		limiter.TryAcquire(one, 1)
	}
	if !limiter.TryAcquire(other, 1) || limiter.Stats().Used != 11 {
		t.Errorf("%+v", limiter.Stats())
	}
}

// grpc-go before 1.85.1 left the timer of a call that was refused for its headers running until the deadline that the
// client had chosen, even after the connection had ended. A call that exceeds the capacity is refused at another place,
// and must leave nothing either.
func TestAttackRefusedCallsWithADeadline(t *testing.T) {
	const refused = 10_000
	limiter := NewCallLimiter(1, slog.New(slog.DiscardHandler))
	limiter.TryAcquire(netip.Addr{}, 1)
	server := newGRPCServer(readyAPI{}, limiter, time.Hour, nil)
	s := dialUnauthenticated(t, listen(t, server.Serve, server.Stop))
	for why, method := range map[string]string{"no room": checkMethod, "headers": strings.Repeat("/m", maxHeaderText)} {
		before := heap()
		for range refused {
			stream, _, err := s.begin(method, hpack.HeaderField{Name: "grpc-timeout", Value: "99999H"})
			if err != nil {
				t.Fatal(err)
			}
			s.ended(t, stream)
		}
		if each := (heap() - before) / refused; each > 100 {
			t.Errorf("each call that was refused (%s) has left %d bytes", why, each)
		}
	}
	if got := limiter.Stats().Refused; got != refused {
		t.Errorf("%d calls found no room, want %d", got, refused)
	}
}

// TestAttackAbsurdCalls: what is kept of a call's headers is small whatever they are.
func TestAttackAbsurdCalls(t *testing.T) {
	server := newGRPCServer(readyAPI{}, NewCallLimiter(100, nil), time.Hour, nil)
	addr := listen(t, server.Serve, server.Stop)
	many := make([]hpack.HeaderField, 100)
	for i := range many {
		many[i] = hpack.HeaderField{Name: fmt.Sprintf("x-%d", i), Value: "y"}
	}
	large := hpack.HeaderField{Name: "x", Value: strings.Repeat("y", 3800)}
	for name, call := range map[string]struct {
		method string
		more   []hpack.HeaderField
	}{
		"many headers":  {checkMethod, many},
		"a long method": {"/" + strings.Repeat("m", 4000), nil},
		"long encodings": {checkMethod,
			[]hpack.HeaderField{{Name: "grpc-accept-encoding", Value: strings.Repeat("gzip,", 500)}}},
		"one header many times": {checkMethod, slices.Repeat([]hpack.HeaderField{{Name: "x"}}, 900)},
		"many encodings": {checkMethod,
			slices.Repeat([]hpack.HeaderField{{Name: "grpc-accept-encoding", Value: strings.Repeat("gzip,", 100)}}, 9)},
		"a long type": {checkMethod,
			[]hpack.HeaderField{{Name: "content-type", Value: "application/grpc+" + strings.Repeat("x", 2000)}}},
		"too large": {checkMethod, slices.Repeat([]hpack.HeaderField{large}, 9)},
	} {
		t.Run(name, func(t *testing.T) {
			s := dialUnauthenticated(t, addr)
			stream, _, err := s.begin(call.method, call.more...)
			if err != nil {
				t.Fatal(err)
			}
			s.ended(t, stream)
		})
	}
}

// pipes is a listener whose connections have no buffers: what a client has written, the server has read.
type pipes chan net.Conn

func (p pipes) Accept() (net.Conn, error) {
	if conn, ok := <-p; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}
func (p pipes) Close() error   { close(p); return nil }
func (p pipes) Addr() net.Addr { return &net.UnixAddr{} }

// untimedConn ignores deadlines, so that the test decides when one begins to apply.
type untimedConn struct {
	net.Conn
	writeDeadline atomic.Pointer[time.Time]
}

func (*untimedConn) SetDeadline(time.Time) error { return nil }

func (c *untimedConn) SetWriteDeadline(deadline time.Time) error {
	c.writeDeadline.Store(&deadline)
	return nil
}

// TestAttackClientThatTakesNoAnswers: it begins calls, fills them and resets them. grpc-go keeps each until its stuck
// writer has got to it. The test cannot run in virtual time, because the server's reader waits for a mutex.
func TestAttackClientThatTakesNoAnswers(t *testing.T) {
	t.Parallel()
	server, l := NewGRPCServer(readyAPI{}, nil), make(pipes)
	var serving sync.WaitGroup
	defer serving.Wait()
	defer server.Stop()
	serving.Go(func() { server.Serve(pacedListener{l, 2 * time.Second}) })
	conn, theirs := net.Pipe()
	untimed := &untimedConn{Conn: theirs}
	l <- untimed
	conn.SetDeadline(time.Now().Add(fixtures.Patience))
	must(conn.Read(make([]byte, 1<<10))) // the server's settings
	s := newStranger(t, conn)
	must(conn.Read(make([]byte, 1))) // its next write is under way, and stays so
	deadline := untimed.writeDeadline.Load()
	if deadline == nil {
		t.Fatal("the server's write has no deadline")
	}
	theirs.SetWriteDeadline(*deadline) // The deadline applies only now, so it cannot interrupt the handshake.

	data, taken := make([]byte, 8<<10), 0
	var err error
	for ; err == nil && taken <= 4*readAhead; taken += len(data) {
		stream, _, failed := s.begin(checkMethod)
		err = cmp.Or(failed, s.framer.WriteData(stream, false, data), s.framer.WriteRSTStream(stream, http2.ErrCodeCancel))
	}
	if !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("the server has read %d bytes, and not closed the connection: %v", taken, err)
	}
}

// TestAttackRequestOfManyElements: 64 KB of empty headers took 3 MiB once decoded, on each of a connection's calls.
func TestAttackRequestOfManyElements(t *testing.T) {
	entries := func(n int) map[string]string {
		all := map[string]string{}
		for i := range n {
			all[strconv.Itoa(i)] = ""
		}
		return all
	}
	r := newRig(t)
	for name, with := range map[string]func(n int) *auth.AttributeContext{
		"headers": func(n int) *auth.AttributeContext { return requestWith(entries(n)).Attributes },
		"raw headers": func(n int) *auth.AttributeContext {
			all := requestWith(nil).Attributes
			all.Request.Http.HeaderMap = &core.HeaderMap{Headers: make([]*core.HeaderValue, n)}
			return all
		},
		"extensions": func(n int) *auth.AttributeContext { return &auth.AttributeContext{ContextExtensions: entries(n)} },
		"elements of a list": func(n int) *auth.AttributeContext {
			return withMetadata(structpb.NewListValue(&structpb.ListValue{Values: make([]*structpb.Value, n)}))
		},
	} {
		if _, err := r.auth.Check(t.Context(), &auth.CheckRequest{Attributes: with(maxElements - 10)}); err != nil {
			t.Errorf("%s, not too many: %v", name, err)
		}
		_, err := r.auth.Check(t.Context(), &auth.CheckRequest{Attributes: with(maxElements + 10)})
		if !strings.Contains(fmt.Sprint(err), "send fewer") {
			t.Errorf("%s, too many: %v", name, err)
		}
	}
	r.wantRefused(t, map[string]int{"elements": 4})
}

func withMetadata(value *structpb.Value) *auth.AttributeContext {
	all := map[string]*structpb.Struct{"x": {Fields: map[string]*structpb.Value{"y": value}}}
	return &auth.AttributeContext{MetadataContext: &core.Metadata{FilterMetadata: all}}
}

// TestAttackDeepRequest: 20 KB of nested groups grew the stack of a call to 1 MiB, and a stream kept that.
func TestAttackDeepRequest(t *testing.T) {
	lists := func(depth int) *auth.CheckRequest {
		value := structpb.NewNullValue()
		for range depth / 2 {
			value = structpb.NewListValue(&structpb.ListValue{Values: []*structpb.Value{value}})
		}
		return &auth.CheckRequest{Attributes: withMetadata(value)}
	}
	groups := new(auth.CheckRequest)
	groups.ProtoReflect().SetUnknown([]byte(strings.Repeat("\x7b", 10_000) + strings.Repeat("\x7c", 10_000)))
	r := newRig(t)
	if _, err := r.auth.Check(t.Context(), lists(maxDepth-10)); err != nil {
		t.Errorf("not too deep: %v", err)
	}
	for name, request := range map[string]*auth.CheckRequest{"lists": lists(maxDepth), "groups": groups} {
		if _, err := r.auth.Check(t.Context(), request); err == nil || !strings.Contains(err.Error(), "flatten it") {
			t.Errorf("%s: %v", name, err)
		}
	}
	r.wantRefused(t, map[string]int{"depth": 2})
}

// TestAttackWhatStreamsKeep: a stream keeps its request, and each answer that the client has not taken.
func TestAttackWhatStreamsKeep(t *testing.T) {
	long := &grpc_health_v1.HealthCheckRequest{Service: strings.Repeat("s", 40<<10)}
	client := grpc_health_v1.NewHealthClient(newRig(t).conn)
	if _, err := must(client.Watch(t.Context(), long)).Recv(); status.Code(err) != codes.InvalidArgument {
		t.Errorf("a watch of a long name: %v", err)
	}
	padded := new(grpc_health_v1.HealthCheckRequest)
	padded.ProtoReflect().SetUnknown(protowire.AppendBytes([]byte{15<<3 | 2}, make([]byte, 120<<10)))
	runtime.GC() // with the one in heap, this empties the pools
	before := heap()
	for range maxStreams / 2 {
		must(must(client.Watch(t.Context(), padded, grpc.MaxRetryRPCBufferSize(0))).Recv())
	}
	runtime.GC()
	if each := (heap() - before) / (maxStreams / 2); each > 60<<10 {
		t.Errorf("a watch with an unknown field keeps %d bytes", each)
	}
	wire := must(codec{CodecV2: encoding.GetCodecV2("proto")}.Marshal(long))
	if capacity := cap(wire[0].ReadOnlyData()); capacity > 2*wire.Len() {
		t.Errorf("a message of %d bytes takes %d", wire.Len(), capacity)
	}
}

// FuzzCodec asserts that within its bounds, the codec reads a request as the protobuf library does.
func FuzzCodec(f *testing.F) {
	f.Add(must(proto.Marshal(requestWith(bearer("a.b.c")))))
	f.Add(must(proto.Marshal(&auth.CheckRequest{Attributes: withMetadata(structpb.NewBoolValue(true))})))
	f.Fuzz(func(t *testing.T, wire []byte) {
		got, want := new(auth.CheckRequest), new(auth.CheckRequest)
		err := decode(wire, got)
		if errors.Is(err, errDepth) || errors.Is(err, errElements) {
			return
		}
		if theirs := proto.Unmarshal(wire, want); (err == nil) != (theirs == nil) || err == nil && !proto.Equal(got, want) {
			t.Errorf("read %v (%v), want %v (%v)", got, err, want, theirs)
		}
	})
}
