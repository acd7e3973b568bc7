package followers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/bench/internal/pace"
	"rescind/bench/internal/stats"
	"rescind/filter"
	"rescind/follow"
	"rescind/follow/follower"
	"rescind/follow/stream"
	"rescind/gossip"
	"rescind/internal/clock"
	"rescind/internal/layout"
)

var secret = make([]byte, 32)

// parent is the feed of a member without the member: a set, and who follows it.
type parent struct {
	set    *filter.Set
	feed   *follow.Feed
	server *stream.Server
	made   int
}

func newParent(records int) (*parent, error) {
	keys := stream.DeriveKeys(secret, "bench")
	p := &parent{set: filter.New(filter.Options{Key: keys.Digests})}
	for range records {
		p.set.Merge(p.record())
	}
	p.feed = follow.NewFeed(
		follow.FeedConfig{
			Name: "parent",
			Set:  p.set,
			Tell: func() follow.Told { return follow.Told{Known: true} },
		},
	)
	p.feed.Publish([]gossip.Held{{Origin: 1, At: gossip.Position{Epoch: 1}, Based: true}}, true)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	p.server, err = stream.Serve(l, stream.ServerConfig{
		Feed: p.feed, Keys: keys, Steady: clock.Steady, Wall: func() rescind.Millis { return rescind.MillisOf(time.Now()) }, Logger: slog.New(slog.DiscardHandler),
	})
	return p, err
}

// record makes another revocation.
func (p *parent) record() rescind.Record {
	p.made++
	key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: "i", ID: fmt.Sprint(p.made)}
	return rescind.Record{Digest: p.set.Digest(key), IssuedBefore: rescind.Ever, ExpiresAt: rescind.MillisOf(time.Now().Add(time.Hour))}
}

func (p *parent) close() { _ = p.server.Close() } // nothing is left to be told

func (p *parent) follower(ctx context.Context) (*follower.Node, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return follower.Open(ctx, follower.Config{
		Parents: []string{p.server.Addr().String()}, Key: stream.DeriveKeys(secret, "bench").FollowerText(), Logger: slog.New(slog.DiscardHandler),
	})
}

// join returns how long it takes until a new follower is ready.
func (p *parent) join(ctx context.Context) (time.Duration, error) {
	began := time.Now()
	n, err := p.follower(ctx)
	if err != nil {
		return 0, err
	}
	took := time.Since(began)
	return took, n.Close()
}

// delays are those to the last of all, of each revocation.
type delays struct {
	began time.Time
	made  []atomic.Int64 // ns after began
	last  []atomic.Int64 // ns after made
	seen  []atomic.Int64 // by how many
	lost  int
}

func newDelays(count int) *delays {
	return &delays{began: time.Now(), made: make([]atomic.Int64, count), last: make([]atomic.Int64, count), seen: make([]atomic.Int64, count)}
}

// make notes that revocation i is made now.
func (d *delays) make(i int) { d.made[i].Store(int64(time.Since(d.began))) }

// arrived notes that one more knows revocation i.
func (d *delays) arrived(i int) {
	took := int64(time.Since(d.began)) - d.made[i].Load()
	for old := d.last[i].Load(); took > old && !d.last[i].CompareAndSwap(old, took); old = d.last[i].Load() {
	}
	d.seen[i].Add(1)
}

func (d *delays) complete(by int) bool {
	for i := range d.seen {
		if d.seen[i].Load() < int64(by) {
			return false
		}
	}
	return true
}

// at returns a quantile, in milliseconds.
func (d *delays) at(q float64) float64 {
	all := make([]float64, len(d.last))
	for i := range d.last {
		all[i] = stats.Millis(time.Duration(d.last[i].Load()))
	}
	return stats.Quantile(all, q)
}

// spread measures how long it takes until all followers know of a revocation. They hold
// nothing else: memory for many sets of a million is not the question.
func (p *parent) spread(ctx context.Context, s settings) (*delays, error) {
	few, err := newParent(0)
	if err != nil {
		return nil, err
	}
	defer few.close()
	count := int(s.duration.Seconds() * float64(s.rate))
	d, number := newDelays(count), make(map[rescind.Digest]int, count)
	records := make([]rescind.Record, count)
	for i := range records {
		records[i] = few.record()
		number[records[i].Digest] = i
	}
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	for range s.followers {
		n, err := few.follower(ctx)
		if err != nil {
			return nil, err
		}
		events := n.Watch(ctx)
		watching.Go(func() {
			defer n.Close()
			for e := range events {
				if i, known := number[e.Record.Digest]; known {
					d.arrived(i)
				}
			}
		})
	}
	_, err = pace.Calls(ctx, s.rate, count, func(i int, _ time.Time) {
		d.make(i)
		few.set.Merge(records[i])
		few.feed.Append(records[i])
	})
	if err != nil {
		return nil, err
	}
	if pace.Until(ctx, func() bool { return d.complete(s.followers) }) != nil {
		for i := range d.seen {
			d.lost += s.followers - int(d.seen[i].Load())
		}
	}
	return d, nil
}

// pair connects two ends over loopback.
func pair() (in, out net.Conn, err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, nil, err
	}
	defer l.Close()
	if out, err = net.Dial("tcp", l.Addr().String()); err != nil {
		return nil, nil, err
	}
	in, err = l.Accept()
	return in, out, err
}

// bareTransfer sends as many bytes as that many records have.
func bareTransfer(records int) (time.Duration, error) {
	in, out, err := pair()
	if err != nil {
		return 0, err
	}
	defer in.Close()
	defer out.Close()
	began := time.Now()
	sent := make(chan error, 1)
	go func() { // ends with the transfer, or the connection
		part := make([]byte, layout.RecordSize<<10)
		var err error
		for left := records * layout.RecordSize; left > 0 && err == nil; left -= len(part) {
			_, err = out.Write(part[:min(left, len(part))])
		}
		sent <- err
	}()
	_, err = io.CopyN(io.Discard, in, int64(records)*layout.RecordSize)
	return time.Since(began), errors.Join(err, <-sent)
}

// bareSpread writes each record to as many connections, one after the other.
func bareSpread(ctx context.Context, s settings) (*delays, error) {
	count := int(s.duration.Seconds() * float64(s.rate))
	d := newDelays(count)
	var reading sync.WaitGroup
	defer reading.Wait()
	var outs []net.Conn
	defer func() {
		for _, c := range outs {
			c.Close()
		}
	}()
	for range s.followers {
		in, out, err := pair()
		if err != nil {
			return nil, err
		}
		outs = append(outs, out)
		reading.Go(func() {
			defer in.Close()
			var record [layout.RecordSize]byte
			for i := range count {
				if _, err := io.ReadFull(in, record[:]); err != nil {
					return
				}
				d.arrived(i)
			}
		})
	}
	var order sync.Mutex
	next := 0
	_, err := pace.Calls(ctx, s.rate, count, func(int, time.Time) {
		order.Lock()
		defer order.Unlock()
		d.make(next)
		next++
		for _, c := range outs {
			_, _ = c.Write(make([]byte, layout.RecordSize)) // a reader that misses one is seen below
		}
	})
	if err != nil {
		return nil, err
	}
	if err := pace.Until(ctx, func() bool { return d.complete(s.followers) }); err != nil {
		return nil, fmt.Errorf("bare TCP has lost something: %w", err)
	}
	return d, nil
}
