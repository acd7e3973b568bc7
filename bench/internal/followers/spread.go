package followers

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"rescind"
	"rescind/bench/internal/fixture"
	"rescind/bench/internal/pace"
	"rescind/bench/internal/report"
	"rescind/bench/internal/stats"
	"rescind/follow"
	"rescind/follow/follower"
	"rescind/follow/stream"
	"rescind/internal/recordfmt"
	"rescind/internal/replica"
	"rescind/internal/testing/netfault"
)

// audience is all that receive one round.
type audience struct {
	*fixture.Fixture
	reading  sync.WaitGroup
	last     []stats.Peak[int64] // by revocation, the Unix nanoseconds of its latest arrival
	arrivals atomic.Int64
	nodes    []*follower.Node
	claims   []claim
}

// claim is what a follower has said of its staleness, and how many revocations it then held.
type claim struct {
	at     time.Time
	behind time.Duration
	held   int
}

func (a *audience) arrived(d rescind.Digest) {
	a.last[numberOf(d)].See(time.Now().UnixNano())
	a.arrivals.Add(1)
}

// ask notes a claim of the next follower.
func (a *audience) ask() {
	if len(a.nodes) > 0 {
		at, s := time.Now(), a.nodes[len(a.claims)%len(a.nodes)].Status()
		a.claims = append(a.claims, claim{at, s.Staleness, s.Revocations[rescind.ScopeJTI]})
	}
}

// spread measures one round. With a delay the followers are behind a relay that is so far away.
func (r *run) spread(kind string, delay time.Duration, add func(context.Context, *audience, string) error) measurement {
	return func(ctx context.Context, f *fixture.Fixture, parent *remote) error {
		a := &audience{Fixture: f, last: make([]stats.Peak[int64], r.count())}
		f.Defer(a.reading.Wait)
		addr, err := call[string](parent, "Listen", kind)
		var way *netfault.Link
		if err == nil && delay > 0 {
			way, addr, err = relay(ctx, f, addr, delay)
		}
		for i := 0; i < r.followers && err == nil; i++ {
			err = add(ctx, a, addr)
		}
		if err != nil {
			return err
		}
		var made []Made
		before := bytesOver(way)
		want, stop := int64(r.count()*r.followers), pace.Every(10*time.Millisecond, a.ask)
		used, err := parent.during(func() (err error) {
			if made, err = call[[]Made](parent, "Revoke", Load{r.count(), r.rate}); err == nil {
				_ = pace.Until(ctx, func() bool { return a.arrivals.Load() == want }) // the rest is lost
			}
			return err
		})
		if stop(); err != nil {
			return err
		}
		prefix := "followers." + kind + "."
		for _, n := range a.nodes {
			r.lost += r.count() - n.Status().Revocations[rescind.ScopeJTI]
		}
		if missed := want - a.arrivals.Load(); missed > 0 {
			r.Doubt(fmt.Sprintf("%s: %d arrivals were not seen, so its times are too good.", kind, missed))
		}
		r.judge(prefix, a, made)
		r.Sample(prefix+"parent_us", float64(used.CPU.Microseconds())/float64(r.count()))
		if way != nil {
			r.Sample(prefix+"kilobytes_per_second", float64(bytesOver(way)-before)/1e3/r.duration.Seconds())
		}
		return nil
	}
}

func bytesOver(way *netfault.Link) int64 {
	if way == nil {
		return 0
	}
	return way.There.Bytes() + way.Back.Bytes()
}

// judge holds arrivals and claims against when the revocations were made.
func (r *run) judge(prefix string, a *audience, made []Made) {
	var delays, behind []float64
	for i, m := range made {
		delays = append(delays, stats.Millis(time.Unix(0, a.last[i].Get()).Sub(m.Begun)))
	}
	r.Sample(prefix+"p50_ms", report.Quantile(delays, 0.5))
	r.Sample(prefix+"p99_ms", report.Quantile(delays, 0.99))
	for _, c := range a.claims {
		behind = append(behind, stats.Millis(c.behind))
		if c.held < len(made) && made[c.held].Done.Before(c.at.Add(-c.behind)) {
			r.understated++
		}
	}
	if len(behind) > 0 {
		r.Sample(prefix+"behind_ms", report.Median(behind))
	}
}

func open(ctx context.Context, parent, listen string) (*follower.Node, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	return follower.Open(ctx, follower.Config{
		Parents: []string{parent}, Listen: listen, Key: keys.RelayText(), Logger: fixture.Quiet,
	})
}

// relay starts one at the end of a long way, and returns its address.
func relay(ctx context.Context, f *fixture.Fixture, parent string, delay time.Duration) (*netfault.Link, string, error) {
	way, err := netfault.NewLink(netfault.Config{To: parent, Delay: delay})
	if err != nil {
		return nil, "", err
	}
	f.Defer(way.Close)
	n, err := open(ctx, way.Addr(), "127.0.0.1:0")
	if err != nil {
		return nil, "", err
	}
	f.DeferErr(n.Close)
	return way, n.FollowAddr(), nil
}

// follow adds a follower to the audience.
func (r *run) follow(ctx context.Context, a *audience, addr string) error {
	if len(a.nodes) < r.whole {
		return watch(ctx, a, addr)
	}
	dialer, err := stream.NewDialer([]string{addr}, keys)
	if err != nil {
		return err
	}
	conn, err := dialer.Dial(ctx)
	if err != nil {
		return err
	}
	a.Defer(func() { _ = conn.Close() })
	child := follow.NewChild(follow.ChildConfig{Instance: 2})
	now := func() follow.Now {
		return follow.Now{Steady: replica.SteadyClock(), Wall: rescind.MillisOf(time.Now())}
	}
	step := func() error {
		ready := child.Ready()
		for _, record := range ready.Apply {
			a.arrived(record.Digest)
		}
		if len(ready.Send) > 0 {
			_ = conn.Send(ready.Send...) // Receive fails, too
		}
		frame, err := conn.Receive()
		if err == nil {
			err = child.Step(now(), frame)
			child.Tick(now())
		}
		return err
	}
	for child.Connected(now()); err == nil && !child.Loaded(); {
		err = step()
	}
	a.reading.Go(func() {
		for step() == nil {
		}
	})
	return err
}

// watch adds one that keeps a set.
func watch(ctx context.Context, a *audience, addr string) error {
	n, err := open(ctx, addr, "")
	if err != nil {
		return err
	}
	a.DeferErr(n.Close)
	a.nodes = append(a.nodes, n)
	events := n.Watch(ctx)
	a.reading.Go(func() {
		for e := range events {
			if e.Ended == nil {
				a.arrived(e.Record.Digest)
			}
		}
	})
	return nil
}

// readTCP adds a reader of broadcast.
func readTCP(_ context.Context, a *audience, addr string) error {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	a.DeferErr(conn.Close)
	in := bufio.NewReader(conn)
	_, err = in.ReadByte()
	a.reading.Go(func() {
		for b := make([]byte, recordfmt.Size); ; a.arrived(recordfmt.DigestOf(b)) {
			if _, err := io.ReadFull(in, b); err != nil {
				return
			}
		}
	})
	return err
}

// subscribe adds a client of NATS.
func subscribe(_ context.Context, a *audience, url string) error {
	conn, err := nats.Connect(url, nats.Timeout(time.Minute))
	if err != nil {
		return err
	}
	a.Defer(conn.Close)
	if _, err := conn.Subscribe(subject, func(m *nats.Msg) { a.arrived(recordfmt.DigestOf(m.Data)) }); err != nil {
		return err
	}
	return conn.Flush()
}
