package propagation

import (
	"context"
	"errors"
	"net"
	"net/rpc"
	"os/exec"
	"runtime/debug"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"rescind"
	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/filter"
	"rescind/follow"
	"rescind/follow/stream"
	"rescind/gossip"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/replica"
)

var followKeys = stream.DeriveKeys(fixture.ClusterKey, "rescind")

const natsSubject = "revocations"

// Helper is the net/rpc service of a helper process, which acts as a parent, a follower or a member. It serves one call
// at a time and runs until it is killed.
type Helper struct {
	fixture *fixture.Fixture
	set     *filter.Set
	send    func(rescind.Record)
}

// RunFollowHelper is the hidden command "follow-other". Its arguments are the address to serve a Helper at and a
// directory for files.
func RunFollowHelper(_ context.Context, args []string, _ *report.Result) error {
	l, err := net.Listen("tcp", args[0])
	if err != nil {
		return err
	}
	return fixture.With(args[1], func(f *fixture.Fixture) error {
		defer rpc.Accept(l)
		return rpc.Register(&Helper{fixture: f, set: filter.New(filter.Options{Key: followKeys.Digests})})
	})
}

// helperClient is the client of a Helper.
type helperClient struct{ *rpc.Client }

func startHelper(ctx context.Context, f *fixture.Fixture) (*helperClient, error) {
	s, err := f.Service(ctx, fixture.Service{
		Name: "the parent", Command: func(addr string) *exec.Cmd { return fixture.Self("follow-other", addr, f.Dir) },
	})
	if err != nil {
		return nil, err
	}
	client, err := rpc.Dial("tcp", s.Addr)
	if err != nil {
		return nil, err
	}
	f.DeferErr(client.Close)
	return &helperClient{client}, nil
}

// withParent calls use with a new helper process that holds the given number of records.
func withParent(ctx context.Context, records int, use followStep) error {
	return fixture.With("", func(f *fixture.Fixture) error {
		parent, err := startHelper(ctx, f)
		if err == nil {
			_, err = callHelper[bool](parent, "Fill", records)
		}
		if err != nil {
			return err
		}
		return use(ctx, f, parent)
	})
}

func callHelper[T any](r *helperClient, method string, arg any) (reply T, err error) {
	err = r.Call("Helper."+method, arg, &reply)
	return reply, err
}

// numberedRecord returns revocation number i, which expires in one to two hours. numberOf recovers the number.
func numberedRecord(i int, now time.Time) rescind.Record {
	random := measure.Scramble(uint64(i))
	return rescind.Record{
		Digest:       recordfmt.MakeDigest(rescind.ScopeJTI, random, measure.Scramble(random)).OfIssuer(uint32(i)),
		IssuedBefore: rescind.Ever, ExpiresAt: rescind.MillisOf(now.Add(time.Hour)) + rescind.Millis(random%3_600_000),
	}
}

func numberOf(d rescind.Digest) int { return int(d.Issuer()) }

// Fill puts records into the set.
func (o *Helper) Fill(records int, _ *bool) error {
	loader, now := o.set.NewLoader(func(rescind.Record) {}), time.Now()
	for i := range records {
		loader.Add(numberedRecord(i, now))
	}
	loader.Flush()
	debug.FreeOSMemory()
	return nil
}

// Listen starts a sender of the given kind: "tcp", "nats", or otherwise a feed.
func (o *Helper) Listen(kind string, addr *string) (err error) {
	if kind == "nats" {
		if *addr, err = o.fixture.NATS(&server.Options{}); err != nil {
			return err
		}
		conn, err := nats.Connect(*addr)
		o.send = func(r rescind.Record) { _ = conn.Publish(natsSubject, r.Append(nil)) } // a loss is counted
		return err
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	if *addr = l.Addr().String(); kind == "tcp" {
		o.send = broadcast(l, o.set.Len())
		return nil
	}
	limits, _ := stream.Limits{Max: 1 << 20}.Resolved()
	feed := follow.NewFeed(follow.FeedConfig{
		Set: o.set, Snapshots: limits.Snapshots, Tell: func() follow.Told { return follow.Told{Known: true} },
	})
	held := []gossip.StreamProgress{{Origin: 1, At: gossip.Position{Epoch: 1}, Based: true}}
	feed.Publish(held, true)
	o.send = func(r rescind.Record) {
		o.set.Merge(r)
		feed.Append(r)
		held[0].At.Seq++
		feed.Publish(held, true)
	}
	_, err = stream.Serve(l, stream.ServerConfig{
		Feed: feed, Keys: followKeys, Limits: limits, Logger: fixture.Quiet,
		Steady: replica.SteadyClock, Wall: func() rescind.Millis { return rescind.MillisOf(time.Now()) },
	})
	return err
}

// broadcast serves plain TCP. A new connection receives the size of the given number of records plus one byte. After
// that, all connections receive the records that are passed to send, in batches. Write errors are ignored, because the
// readers notice them.
func broadcast(l net.Listener, records int) (send func(rescind.Record)) {
	joined, news := make(chan net.Conn), make(chan rescind.Record, 1<<16)
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			joined <- c
		}
	}()
	go func() {
		var conns []net.Conn
		for zeros := make([]byte, 1<<19); ; {
			select {
			case c := <-joined:
				conns = append(conns, c)
				for left := records*recordfmt.Size + 1; left > 0; left -= len(zeros) {
					_, _ = c.Write(zeros[:min(left, len(zeros))])
				}
			case r := <-news:
				b := r.Append(nil)
				for range len(news) {
					b = (<-news).Append(b)
				}
				for _, c := range conns {
					_, _ = c.Write(b)
				}
			}
		}
	}()
	return func(r rescind.Record) { news <- r }
}

// RevokeArgs is the number of revocations to make, and their rate per second.
type RevokeArgs struct{ Count, Rate int }

// SendTimes records when the sending of a revocation began and ended.
type SendTimes struct{ Begun, Done time.Time }

// Revoke sends revocations in the order of their numbers.
func (o *Helper) Revoke(l RevokeArgs, made *[]SendTimes) error {
	var order sync.Mutex
	_, err := measure.OpenLoop(context.Background(), l.Rate, l.Count, func(int, time.Time) {
		order.Lock()
		defer order.Unlock()
		begun := time.Now()
		o.send(numberedRecord(len(*made), begun))
		*made = append(*made, SendTimes{begun, time.Now()})
	})
	return err
}

// Usage is the resource use of a process so far.
type Usage struct {
	CPU      time.Duration
	Switches int64   // times that one of its threads went to sleep
	Resident float64 // bytes
}

// during returns the resources that the helper process uses while f runs.
func (r *helperClient) during(f func() error) (Usage, error) {
	before, early := callHelper[Usage](r, "Usage", true)
	err := f()
	after, late := callHelper[Usage](r, "Usage", true)
	return Usage{CPU: after.CPU - before.CPU, Switches: after.Switches - before.Switches}, errors.Join(early, err, late)
}
