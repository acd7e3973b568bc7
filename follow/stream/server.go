package stream

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"rescind"
	"rescind/follow"
	"rescind/internal/base/defaults"
	"rescind/internal/base/secret"
	"rescind/internal/base/telemetry"
	"rescind/internal/network/admission"
)

const (
	greetWait   = 5 * time.Second // the time from accepting a connection to receiving its Hello
	closeWait   = time.Second     // the time that Close allows for finishing and answering requests
	refusalWait = 10 * time.Second
)

// Members carries out followers' writes and uses of one-time tokens. Its methods must be safe for concurrent use,
// and return soon after ctx ends. The Server sets the ID of the returned Receipt.
type Members interface {
	Write(ctx context.Context, w *follow.Write) *follow.Receipt
	Use(ctx context.Context, u *follow.Use) *follow.Receipt
}

// Limits restricts the resources that the followers of one parent may use. Zero values mean the defaults.
type Limits struct {
	// Max is the maximum number of followers. Further ones are directed to another parent. 0 means 1,000.
	Max int
	// Snapshots is the maximum number of concurrent snapshot transfers. 0 means GOMAXPROCS.
	Snapshots int

	// MaxAge is how long a connection lasts, plus or minus a third. Followers then reconnect, which spreads them
	// over new parents. 0 means 15 minutes.
	MaxAge time.Duration

	// ReadOnly rejects followers' revocations and uses of one-time tokens. Otherwise WritesPerSecond limits their
	// total rate, and each follower may use a quarter of it. 0 means no limit.
	ReadOnly        bool
	WritesPerSecond int

	// By default, followers may consume one-time tokens, and end a token, a session or a user's present tokens.
	// AllowAll also lets them suspend and reinstate users, and revoke clients, keys and issuers. LogoutsOnly takes
	// precedence over AllowAll, and ReadOnly over both.
	AllowAll    bool
	LogoutsOnly bool
}

// Resolved returns l with defaults in place of zero values, or an error if l is invalid.
func (l Limits) Resolved() (Limits, error) {
	if l.Max < 0 || l.Snapshots < 0 || l.MaxAge < 0 || l.WritesPerSecond < 0 {
		return l, errors.New("follower limits must not be negative; 0 means the default")
	}
	l.LogoutsOnly = l.LogoutsOnly || !l.AllowAll
	l.Max = cmp.Or(l.Max, defaults.Followers)
	l.Snapshots = cmp.Or(l.Snapshots, runtime.GOMAXPROCS(0))
	l.MaxAge = cmp.Or(l.MaxAge, defaults.FollowerAge)
	l.MaxAge = min(max(l.MaxAge, time.Millisecond), rescind.MaxLifetimeLimit) // A session may last a third longer.
	return l, nil
}

// ServerConfig configures a Server. All fields except Limits and Logger are required.
type ServerConfig struct {
	secret.Redacted[*ServerConfig]

	Feed    *follow.Feed
	Keys    Keys
	Steady  func() time.Duration  // a monotonic clock
	Wall    func() rescind.Millis // this machine's wall clock
	Members Members               // makes writes durable

	Limits // Snapshots is ignored here; set it in the Feed's configuration

	Logger *slog.Logger // nil means slog.Default()
}

// Server is the parent's side of the feed on one listener.
type Server struct {
	cfg      *ServerConfig // This is a pointer, so that fmt does not print the keys.
	listener net.Listener
	keys     secret.Pointer[Keys] // from cfg.Keys, which is cleared
	settings secret.Pointer[tls.Config]
	lobby    *lobby
	writes   *rate.Limiter
	log      *slog.Logger
	logLimit telemetry.LogLimiter

	ctx     context.Context // ends when Close tells the followers to leave
	stop    context.CancelFunc
	over    context.Context // ends closeWait after ctx, and aborts all remaining work
	end     context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex    // guards children
	children []*session    // replaced, never modified in place
	entered  chan struct{} // holds one token when a follower has been added to children

	turnedAway, crowdedOut, cut, foreign atomic.Uint64
}

// Serve starts accepting followers on l in the background, until Close is called. If it returns an error, it has
// closed l.
func Serve(l net.Listener, cfg ServerConfig) (*Server, error) {
	settings, err := cfg.Keys.asParent()
	if err == nil {
		cfg.Limits, err = cfg.Resolved()
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.Default()
	}
	keys := cfg.Keys
	cfg.Keys = Keys{}
	s := &Server{
		cfg: &cfg, listener: l, settings: secret.Hide(settings), log: cfg.Logger, entered: make(chan struct{}, 1),
		logLimit: telemetry.LogLimiter{Period: refusalWait},
		lobby:    newLobby(cfg.Logger),
		keys:     secret.Hide(&keys),
		writes:   limiter(cfg.WritesPerSecond),
	}
	s.over, s.end = context.WithCancel(context.Background())
	s.ctx, s.stop = context.WithCancel(s.over)
	s.running.Go(s.accept)
	s.running.Go(func() { s.fanOut(s.ctx) })
	return s, nil
}

// Addr returns the address that followers connect to.
func (s *Server) Addr() net.Addr { return s.listener.Addr() }

// Close tells all followers to move to another parent, and returns when they have disconnected. Requests in
// progress get one second to finish.
func (s *Server) Close() error {
	err := s.listener.Close()
	s.stop()
	defer s.end()
	defer time.AfterFunc(closeWait, s.end).Stop()
	s.running.Wait()
	if errors.Is(err, net.ErrClosed) { // Close may be called more than once
		return nil
	}
	return err
}

func (s *Server) accept() {
	for {
		conn, err := s.listener.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil: // for example, too many open files
			s.say("could not accept a connection from a follower", err)
			select {
			case <-time.After(100 * time.Millisecond):
			case <-s.ctx.Done():
				return
			}
			continue
		}
		from := admission.AddrOf(conn.RemoteAddr())
		place := s.lobby.enter(from)
		if place == nil {
			s.crowdedOut.Add(1)
			conn.Close()
			continue
		}
		s.running.Go(func() {
			defer conn.Close()
			child, hello := s.greet(conn)
			place.Release(from, 1) // the handshake has succeeded or failed
			if child == nil {
				return
			}
			defer s.leave(child)
			if err := child.run(s.ctx, hello); errors.Is(err, follow.ErrSlow) {
				s.cut.Add(1)
			}
		})
	}
}

// greet authenticates a follower and reads its Hello. It returns nil if that fails or the server is full.
func (s *Server) greet(tcp net.Conn) (*session, *follow.Hello) {
	ctx, cancel := context.WithTimeout(s.ctx, greetWait)
	defer cancel()
	end := context.AfterFunc(ctx, func() { tcp.Close() })
	socket := &backlogConn{Conn: tcp}
	unauthenticated := &unauthenticatedConn{Conn: socket}
	conn := tls.Server(unauthenticated, s.settings.Get())
	if err := conn.HandshakeContext(ctx); err != nil {
		if err = foreign(err); errors.Is(err, ErrForeign) {
			s.foreign.Add(1)
			s.say("refused a follower that has a different key", err)
		}
		return nil, nil
	}
	unauthenticated.admitted = true
	s.lobby.known.add(admission.AddrOf(tcp.RemoteAddr()))
	c := newConn(conn, maxQuestion)
	first, err := c.Receive()
	if q, ok := first.(*follow.Inquiry); ok {
		if first, err = s.offer(c, q); err != nil {
			return nil, nil // the follower stays with its parent
		}
	}
	hello, ok := first.(*follow.Hello)
	if err != nil || !ok || !end() {
		s.say("a follower did not complete the handshake", errors.Join(err, ctx.Err()))
		return nil, nil
	}
	if s.keys.Get().willRetire(conn.ConnectionState().ServerName) {
		s.warnOfOldKey(hello.Name)
	}
	child := newSession(s, c, socket, hello)
	if !s.enter(child) {
		s.turnedAway.Add(1)
		_ = child.out.send(&follow.Busy{
			After: 5 * time.Second, Reason: fmt.Sprintf("the parent has reached its limit of %d followers "+
				"(follow.max)", s.cfg.Max),
		})
		return nil, nil
	}
	return child, hello
}

func (s *Server) enter(c *session) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.children) >= s.cfg.Max {
		return false
	}
	s.children = append(slices.Clip(s.children), c)
	signal(s.entered)
	return true
}

func (s *Server) leave(c *session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.Index(s.children, c)
	s.children = slices.Concat(s.children[:i], s.children[i+1:])
}

// sessions returns the sessions of the connected followers. The caller must not modify the slice.
func (s *Server) sessions() []*session {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.children
}

// limiter returns a rate limiter for n events per second, with a burst of n. 0 means no limit.
func limiter(n int) *rate.Limiter {
	if n == 0 {
		return rate.NewLimiter(rate.Inf, 0)
	}
	return rate.NewLimiter(rate.Limit(n), n)
}

func (s *Server) say(what string, err error) {
	s.logLimit.Do(time.Now(), "", func(muted int) { s.log.Warn(what, "error", err, "muted", muted) })
}

func (s *Server) warnOfOldKey(follower string) {
	s.logLimit.Do(time.Now(), "old key of "+follower, func(int) {
		s.log.Warn("a follower still has the old key; restart it with the new follower.key before 'rescind keys cluster "+
			"retire', or it will miss all logouts", "follower", follower)
	})
}

// Follower describes a connected follower.
type Follower struct {
	Name    string
	Address string
	Since   time.Duration // how long it has been connected
	Below   int           // the number of its direct and indirect followers, as it reports them

	// Staleness is the lag that the follower reports. Oldest is the most stale among it and its own followers.
	// Known is false while the follower is loading.
	Staleness time.Duration
	Known     bool
	Oldest    follow.Oldest
}

// Stats is a snapshot of a Server's state.
type Stats struct {
	Followers  []Follower    // the direct followers, sorted by name
	Below      int           // the sum of their Follower.Below
	Oldest     follow.Oldest // the most stale follower at any depth; zero if none has reported
	Most       int           // the limit on direct followers
	TurnedAway uint64        // followers rejected because of that limit
	CrowdedOut uint64        // connections rejected because too many handshakes were in progress
	Cut        uint64        // followers disconnected because they did not keep up
	Foreign    uint64        // connections rejected because they had a different key
}

// Stats returns a snapshot of the server's state.
func (s *Server) Stats() Stats {
	st := Stats{
		Most: s.cfg.Max, TurnedAway: s.turnedAway.Load(), CrowdedOut: s.crowdedOut.Load(), Cut: s.cut.Load(),
		Foreign: s.foreign.Load(),
	}
	for _, c := range s.sessions() {
		f := c.follower(s.cfg.Steady())
		st.Followers = append(st.Followers, f)
		st.Below, st.Oldest = st.Below+f.Below, st.Oldest.Or(f.Oldest)
	}
	slices.SortFunc(st.Followers, func(a, b Follower) int { return strings.Compare(a.Name, b.Name) })
	return st
}

// Below returns how many followers there are, at any depth, and which is furthest behind.
func (s *Server) Below() (count int, oldest follow.Oldest) {
	now := s.cfg.Steady()
	for _, c := range s.sessions() {
		f := c.follower(now)
		count, oldest = count+1+f.Below, oldest.Or(f.Oldest)
	}
	return count, oldest
}
