package stream_test

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/follow"
	"rescind/follow/follower"
	"rescind/follow/stream"
	"rescind/internal/protocol/freshness"
	"rescind/internal/protocol/lease"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/replica"
)

// fleet runs real followers and real feeds in virtual time. It models the database, and the parents' reads of it.
type fleet struct {
	t       *testing.T
	keys    stream.Keys
	running sync.WaitGroup

	parents   []*parent
	followers []*service
	isStrict  bool // The followers that start from now on have strict checks.

	dials, snapshots atomic.Int64

	mu   sync.Mutex
	rand *rand.Rand
	rows []rescind.Record
}

// inFleet runs script in a fleet that has no node yet.
func inFleet(t *testing.T, script func(*fleet)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := &fleet{t: t, keys: stream.DeriveKeys(make([]byte, 32), "c"), rand: rand.New(rand.NewPCG(1, 1))}
		t.Cleanup(f.running.Wait)
		f.logOut()
		script(f)
	})
}

// parent is a replica of the login service.
type parent struct {
	*host
	fleet *fleet
	name  string
	list  uint64 // This number identifies the database's list.
	keys  stream.Keys
	set   *filter.Set
	feed  *follow.Feed

	server *stream.Server

	isRelay    bool
	isStarting bool

	lacksDatabase atomic.Bool
	readTakes     atomic.Int64 // The parent is late while this time.Duration is above 0.
	readAt        atomic.Int64
	taken         int // The parent has read this many rows.
}

func (f *fleet) startParent(name string, changes ...func(*parent)) *parent {
	p := &parent{host: newHost(f.t.Context(), &f.running), fleet: f, name: name, list: 1, keys: f.keys}
	for _, change := range changes {
		change(p)
	}
	p.set = filter.New(filter.Options{Key: p.keys.Digests})
	cfg := follow.FeedConfig{Name: name, Set: p, Snapshots: 1000, State: p.tell}
	if p.isRelay {
		cfg.Instance = 2
	}
	p.feed = follow.NewFeed(cfg)
	if !p.isRelay {
		p.feed.Log.OfferLeases(replica.SteadyClock, func([]string) {})
	}

	f.mu.Lock()
	f.parents = append(f.parents, p)
	origin := uint64(100 + len(f.parents))
	f.mu.Unlock()
	p.feed.Describe(follow.Cluster{Traits: []uint64{origin, p.list}})
	p.read()
	f.running.Go(p.keepReading)

	server, err := stream.Serve(p.host, stream.ServerConfig{
		Feed:    p.feed,
		Keys:    p.keys,
		Steady:  replica.SteadyClock,
		Wall:    func() rescind.Millis { return rescind.MillisOf(time.Now()) },
		Members: database{f},
		Logger:  slog.New(slog.DiscardHandler),
	})
	if err != nil {
		f.t.Fatal(err)
	}
	p.server = server
	f.t.Cleanup(func() {
		p.kill()
		server.Close()
	})
	return p
}

// Scan counts the snapshots.
func (p *parent) Scan(from rescind.Digest, limit int) ([]rescind.Record, rescind.Digest, bool) {
	if from == (rescind.Digest{}) {
		p.fleet.snapshots.Add(1)
	}
	return p.set.Scan(from, limit)
}

func (p *parent) ShardSums(from recordfmt.Bucket) [256]uint64 { return p.set.ShardSums(from) }

func (p *parent) tell() follow.ParentState {
	return follow.ParentState{Known: true, Bound: replica.SteadyClock() - time.Duration(p.readAt.Load())}
}

func (p *parent) keepReading() {
	for p.alive.Err() == nil {
		time.Sleep(freshness.Window/2 - time.Duration(p.readTakes.Load()))
		p.read()
	}
}

func (p *parent) read() {
	if p.lacksDatabase.Load() {
		p.feed.Log.NoteLate()
		return
	}
	f := p.fleet
	f.mu.Lock()
	rows, replicas := f.rows, len(f.parents)
	f.mu.Unlock()

	began := replica.SteadyClock()
	takes := time.Duration(p.readTakes.Load())
	time.Sleep(takes)

	for _, record := range rows[p.taken:] {
		p.taken++
		p.set.Merge(record)
		p.feed.Append(record)
		p.feed.Log.NoteRow(p.lastRow())
	}
	p.readAt.Store(int64(began))
	read := lease.Read{Began: began, Last: p.lastRow(), Replicas: replicas, GivesLease: true, IsLate: takes > 0}
	p.feed.Log.NoteRead(read)
	if !p.isStarting {
		p.feed.Publish(nil, !p.isRelay)
	}
}

func (p *parent) lastRow() lease.Row { return lease.Row{Number: uint64(p.taken), ID: p.list} }

// logOut commits a logout, and returns its token when the logout would return.
func (f *fleet) logOut() rescind.Token {
	f.mu.Lock()
	token := rescind.Token{Issuer: "app", ID: fmt.Sprint(len(f.rows))}
	key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: token.Issuer, ID: token.ID}
	f.rows = append(f.rows, rescind.Record{
		Digest:       filter.New(filter.Options{Key: f.keys.Digests}).Digest(key),
		IssuedBefore: rescind.Ever,
		ExpiresAt:    rescind.MillisOf(time.Now().Add(time.Hour)),
	})
	f.mu.Unlock()

	time.Sleep(freshness.Window)
	return token
}

// database commits the revocations that followers send to a parent.
type database struct{ *fleet }

func (d database) Write(_ context.Context, w *follow.Write) *follow.Receipt {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.rows = append(d.rows, w.Record)
	return follow.Outcome(nil)
}

func (database) Use(context.Context, *follow.Use) *follow.Receipt {
	return follow.Outcome(rescind.ErrStrictOff)
}

// balancer is one address in front of some parents.
type balancer struct {
	address string

	mu      sync.Mutex
	parents []*parent
	choose  func(n int) int
}

// atRandom chooses as kube-proxy does.
func (f *fleet) atRandom(n int) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.rand.IntN(n)
}

// inTurn returns a round robin that gives each parent so many connections in a row.
func inTurn(row int) func(int) int {
	dials := -1
	return func(n int) int {
		dials++
		return dials / row % n
	}
}

var balancers atomic.Int64

func (f *fleet) newBalancer(parents ...*parent) *balancer {
	b := &balancer{address: fmt.Sprintf("login%d.invalid:7947", balancers.Add(1))}
	b.lead(f.atRandom, parents...)
	stream.Route(f.t, b.address, func(ctx context.Context) (net.Conn, error) {
		f.dials.Add(1)
		b.mu.Lock()
		defer b.mu.Unlock()
		return b.parents[b.choose(len(b.parents))].dial(ctx)
	})
	return b
}

func (b *balancer) lead(choose func(int) int, parents ...*parent) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.choose = choose
	b.parents = parents
}

// service is a follower with its log.
type service struct {
	*follower.Node

	mu    sync.Mutex
	lines []string
}

func (s *service) Write(line []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lines = append(s.lines, string(line))
	return len(line), nil
}

// logPromises reports whether the log's last word on the promise is that it holds.
func (s *service) logPromises() (promises bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, line := range s.lines {
		switch {
		case strings.Contains(line, "is refused here as soon as"):
			promises = true
		case strings.Contains(line, "may pass here"), strings.Contains(line, "checks get 503"):
			promises = false
		}
	}
	return promises
}

// open returns a follower of the balancers as soon as it is ready.
func (f *fleet) open(balancers ...*balancer) *service {
	s := new(service)
	cfg := follower.Config{Key: f.keys.FollowerText(), Leases: true, Logger: slog.New(slog.NewTextHandler(s, nil))}
	cfg.StrictChecks = f.isStrict
	for _, b := range balancers {
		cfg.Parents = append(cfg.Parents, b.address)
	}
	ctx, cancel := context.WithTimeout(f.t.Context(), 10*time.Second)
	defer cancel()
	node, err := follower.Open(ctx, cfg)
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() { node.Close() })
	s.Node = node
	return s
}

// startFollowers starts n followers of the balancers. It begins to count once they have settled.
func (f *fleet) startFollowers(n int, balancers ...*balancer) {
	for range n {
		f.followers = append(f.followers, f.open(balancers...))
	}
	time.Sleep(time.Second)
	f.dials.Store(0)
	f.snapshots.Store(0)
}

// check returns how many followers give that verdict for the token, all asked at once.
func (f *fleet) check(token rescind.Token, verdict rescind.Verdict) int {
	var count atomic.Int64
	var checks sync.WaitGroup
	for _, s := range f.followers {
		checks.Go(func() {
			if s.Check(token) == verdict {
				count.Add(1)
			}
		})
	}
	checks.Wait()
	return int(count.Load())
}

// wantNoneToPass logs out ten times a second, and checks each token at all followers when its logout has returned.
func (f *fleet) wantNoneToPass(d time.Duration) {
	f.t.Helper()
	var passed atomic.Int64
	var requests sync.WaitGroup
	for range d / (100 * time.Millisecond) {
		requests.Go(func() { passed.Add(int64(len(f.followers) - f.check(f.logOut(), rescind.Revoked))) })
		time.Sleep(100 * time.Millisecond)
	}
	requests.Wait()
	if passed.Load() > 0 {
		f.t.Errorf("%d next requests were not refused", passed.Load())
	}
}

// wantAll fails unless all followers have that parent, and give that result of Promise, as their logs do.
func (f *fleet) wantAll(p *parent, promise error) {
	f.t.Helper()
	synctest.Wait()
	for _, s := range f.followers {
		logPromises := s.logPromises() // Promise would bring the log up to date.
		got, parent := s.Promise(), s.Status().Parent
		if got != promise || parent != p.name || logPromises != (promise == nil) {
			f.t.Fatalf("a follower of %s says %v, want %s and %v; its log:\n%s", parent, got, p.name, promise, s.lines)
		}
	}
}
