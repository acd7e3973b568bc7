package compare

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"runtime"
	"slices"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// sessionStore logs people in, refreshes and logs out, with refresh tokens that work once. Its
// methods are safe for concurrent use with different sessions.
type sessionStore interface {
	login(ctx context.Context, user string) (*userSession, error)
	refresh(ctx context.Context, s *userSession) error
	logout(ctx context.Context, s *userSession) error

	// bytes returns the space that all sessions take in the store.
	bytes(ctx context.Context) (float64, error)
}

// userSession is what a client has of its session.
type userSession struct{ id, access, refresh string }

// sessionContender is a running sessionStore.
type sessionContender struct {
	key, name, setup string
	store            sessionStore
	services         []*fixture.Service // The CPU time of these services counts too.
	perSession       float64            // the bytes that one session takes
}

type issuerBench struct {
	comparison
	prefix     string // The name of every figure begins with it.
	contenders []*sessionContender
}

// Issuer is bench issuer: logins, refreshes and logouts by package token/issuer, and by the same
// three operations on PostgreSQL and on Redis.
func Issuer(ctx context.Context, args []string, r *report.Result) error {
	return runIssuer(ctx, "issuer", args, r)
}

func runIssuer(ctx context.Context, command string, args []string, r *report.Result) error {
	fs := flag.NewFlagSet(command, flag.ContinueOnError)
	b := issuerBench{comparison: comparison{r: r}, prefix: command + "."}
	fs.IntVar(&b.rounds, "rounds", 5, "rounds; the table shows the median of each figure")
	fs.DurationVar(&b.slice, "slice", 2*time.Second, "how long each operation is measured in each round")
	fs.IntVar(&b.callers, "callers", 64, "concurrent users")
	dir := fs.String("dir", os.TempDir(), "directory on the disk to measure")
	r.Quick(fs, "short rounds, at full size", func() { b.slice = 500 * time.Millisecond })
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	if b.rounds < 1 || b.slice <= 0 || b.callers < 1 {
		return errors.New("use at least 1 round, 1 caller and a slice")
	}
	r.Title = "The issuer: logins, refreshes and logouts"
	return b.run(ctx, *dir, b.startIssuers, b.startSessionTable, b.startSessionKeys, b.measureSessions)
}

func (b *issuerBench) measureSessions(ctx context.Context) error {
	b.contenders = append(b.contenders, &sessionContender{
		key: "signatures", name: "signatures alone", store: signatures{b.pool},
		setup: "golang-jwt signs and verifies what Rescind does, and stores nothing: the most that signed tokens allow",
	})
	var steps report.Steps
	for _, alt := range b.contenders {
		steps.Add(alt.name, func() error { return b.round(ctx, alt) })
	}
	if err := b.r.Interleave(ctx, b.rounds, steps); err != nil {
		return err
	}
	g := report.Grid{Title: fmt.Sprint(b.callers, " users at once; all share the processors"), Prefix: "*"}
	g.Columns = append(measure.ThroughputColumns, report.Label{"one node's rate per core, divided by this", "ratio.n1"})
	for _, alt := range b.contenders {
		bytes := b.r.Set(b.prefix+alt.key+".bytes_per_session", alt.perSession)
		b.r.Notef("%s: %s. A live session takes %.0f bytes.", alt.name, alt.setup, bytes)
		for _, operation := range []string{"login", "refresh", "logout"} {
			prefix := b.prefix + alt.key + "." + operation + "."
			g.Row(alt.name+", "+operation, prefix)
			b.r.Ratio(prefix+"ratio.n1", b.prefix+"n1."+operation+".per_core", prefix+"per_core", report.Higher)
		}
	}
	b.r.Grid(g)
	return nil
}

// round measures each operation once.
func (b *issuerBench) round(ctx context.Context, r *sessionContender) error {
	runtime.GC() // nobody pays for another's garbage
	loop, prefix, open := b.loop(r.services...), b.prefix+r.key, make([][]*userSession, b.callers)
	before, err1 := r.store.bytes(ctx)
	err2 := loop.Sample(ctx, b.r, prefix+".login.", func(caller, _ int) error {
		s, err := r.store.login(ctx, fmt.Sprint("user", caller))
		open[caller] = append(open[caller], s)
		return err
	})
	after, err3 := r.store.bytes(ctx)
	if err := cmp.Or(err1, err2, err3); err != nil {
		return err
	}
	// Later rounds fill the capacity that earlier ones have left.
	r.perSession = max(r.perSession, (after-before)/float64(len(slices.Concat(open...))))
	refresh := func(caller, _ int) error { return r.store.refresh(ctx, open[caller][0]) }
	if err := loop.Sample(ctx, b.r, prefix+".refresh.", refresh); err != nil {
		return err
	}
	return loop.Sample(ctx, b.r, prefix+".logout.", func(caller, i int) error {
		if i == len(open[caller]) {
			return measure.ErrDone
		}
		return r.store.logout(ctx, open[caller][i])
	})
}

// signatures is the floor: it signs and verifies, and remembers nothing.
type signatures struct{ pool *fixture.Signer }

func (f signatures) login(_ context.Context, user string) (*userSession, error) {
	access, err := f.pool.Sign(user)
	if err != nil {
		return nil, err
	}
	refresh, err := f.pool.Sign(user)
	if err != nil {
		return nil, err
	}
	return &userSession{user, access.Raw, refresh.Raw}, nil
}

func (f signatures) refresh(ctx context.Context, s *userSession) error {
	_, err := f.login(ctx, s.id)
	return errors.Join(err, f.verify(s.refresh))
}

func (f signatures) logout(_ context.Context, s *userSession) error { return f.verify(s.access) }
func (signatures) bytes(context.Context) (float64, error)           { return 0, nil }

func (f signatures) verify(raw string) error {
	_, err := jwt.Parse(raw, f.pool.Key)
	return err
}
