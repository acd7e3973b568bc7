package propagation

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
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/follow"
	"rescind/follow/follower"
	"rescind/follow/stream"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/replica"
	"rescind/internal/testing/netfault"
)

// receivers holds the followers or plain clients of one round.
type receivers struct {
	*fixture.Fixture
	reading  sync.WaitGroup
	last     []measure.Peak[int64] // by revocation, the Unix nanoseconds of its latest arrival
	arrivals atomic.Int64
	nodes    []*follower.Node
	claims   []followerClaim
}

// followerClaim is the staleness that a follower reported, and the number of revocations that it held then.
type followerClaim struct {
	at     time.Time
	behind time.Duration
	held   int
}

func (a *receivers) arrived(d rescind.Digest) {
	a.last[numberOf(d)].Observe(time.Now().UnixNano())
	a.arrivals.Add(1)
}

// ask records a claim of the next follower in turn.
func (a *receivers) ask() {
	if len(a.nodes) > 0 {
		at, s := time.Now(), a.nodes[len(a.claims)%len(a.nodes)].Status()
		a.claims = append(a.claims, followerClaim{at, s.Staleness, s.Revocations[rescind.ScopeJTI]})
	}
}

// spread returns a step that measures one round. If delay is not 0, the followers connect through a relay with that
// delay to the parent.
func (r *followBench) spread(
	kind string, delay time.Duration, add func(context.Context, *receivers, string) error,
) followStep {
	return func(ctx context.Context, f *fixture.Fixture, parent *helperClient) error {
		a := &receivers{Fixture: f, last: make([]measure.Peak[int64], r.count())}
		f.Defer(a.reading.Wait)
		addr, err := callHelper[string](parent, "Listen", kind)
		var link *netfault.Link
		if err == nil && delay > 0 {
			link, addr, err = startRelay(ctx, f, addr, delay)
		}
		for i := 0; i < r.followers && err == nil; i++ {
			err = add(ctx, a, addr)
		}
		if err != nil {
			return err
		}
		var made []SendTimes
		before := bytesOver(link)
		want, stop := int64(r.count()*r.followers), measure.Every(10*time.Millisecond, a.ask)
		used, err := parent.during(func() (err error) {
			if made, err = callHelper[[]SendTimes](parent, "Revoke", RevokeArgs{r.count(), r.rate}); err == nil {
				// Arrivals that are still missing after the timeout count as lost.
				_ = measure.WaitUntil(ctx, func() bool { return a.arrivals.Load() == want })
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
		if link != nil {
			r.Sample(prefix+"kilobytes_per_second", float64(bytesOver(link)-before)/1e3/r.duration.Seconds())
		}
		return nil
	}
}

func bytesOver(link *netfault.Link) int64 {
	if link == nil {
		return 0
	}
	return link.There.Bytes() + link.Back.Bytes()
}

// judge records the delays, and checks the staleness claims against the times at which the revocations were sent.
func (r *followBench) judge(prefix string, a *receivers, made []SendTimes) {
	var delays, behind []float64
	for i, m := range made {
		delays = append(delays, measure.Millis(time.Unix(0, a.last[i].Get()).Sub(m.Begun)))
	}
	r.Sample(prefix+"p50_ms", report.Quantile(delays, 0.5))
	r.Sample(prefix+"p99_ms", report.Quantile(delays, 0.99))
	for _, c := range a.claims {
		behind = append(behind, measure.Millis(c.behind))
		if c.held < len(made) && made[c.held].Done.Before(c.at.Add(-c.behind)) {
			r.understated++
		}
	}
	if len(behind) > 0 {
		r.Sample(prefix+"behind_ms", report.Median(behind))
	}
}

func openFollower(ctx context.Context, parent, listen string) (*follower.Node, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	return follower.Open(ctx, follower.Config{
		Parents: []string{parent}, Listen: listen, Key: followKeys.RelayText(), Logger: fixture.Quiet,
	})
}

// startRelay starts a relay behind a link with the given delay, and returns the link and the relay's address.
func startRelay(
	ctx context.Context, f *fixture.Fixture, parent string, delay time.Duration,
) (*netfault.Link, string, error) {
	link, err := netfault.NewLink(netfault.Config{To: parent, Delay: delay})
	if err != nil {
		return nil, "", err
	}
	f.Defer(link.Close)
	n, err := openFollower(ctx, link.Addr(), "127.0.0.1:0")
	if err != nil {
		return nil, "", err
	}
	f.DeferErr(n.Close)
	return link, n.FollowAddr(), nil
}

// follow adds a follower to the receivers. Only the first r.whole followers keep a set.
func (r *followBench) follow(ctx context.Context, a *receivers, addr string) error {
	if len(a.nodes) < r.whole {
		return addFullFollower(ctx, a, addr)
	}
	dialer, err := stream.NewDialer([]string{addr}, followKeys)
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
			_ = conn.Send(ready.Send...) // If this fails, so does Receive below.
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

// addFullFollower adds a follower that keeps a set.
func addFullFollower(ctx context.Context, a *receivers, addr string) error {
	n, err := openFollower(ctx, addr, "")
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

// addTCPReader adds a reader of broadcast.
func addTCPReader(_ context.Context, a *receivers, addr string) error {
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

// addSubscriber adds a client of NATS.
func addSubscriber(_ context.Context, a *receivers, url string) error {
	conn, err := nats.Connect(url, nats.Timeout(time.Minute))
	if err != nil {
		return err
	}
	a.Defer(conn.Close)
	if _, err := conn.Subscribe(natsSubject, func(m *nats.Msg) { a.arrived(recordfmt.DigestOf(m.Data)) }); err != nil {
		return err
	}
	return conn.Flush()
}
