package compare

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/golang-jwt/jwt/v5"

	"rescind/bench/internal/apitoken"
	"rescind/bench/internal/report"
	"rescind/bench/internal/stats"
	"rescind/internal/process"
)

// sessionStore logs people in, refreshes and logs out, with refresh tokens that work once. Its
// methods are safe for concurrent use with different sessions.
type sessionStore interface {
	login(ctx context.Context, user string) (*userSession, error)
	refresh(ctx context.Context, s *userSession) error
	logout(ctx context.Context, s *userSession) error

	// bytes returns what all sessions take where they are kept.
	bytes(ctx context.Context) (float64, error)
}

// userSession is what a client has of its session.
type userSession struct{ id, access, refresh string }

// sessionRival is one of them, set up.
type sessionRival struct {
	key, name, setup string
	store            sessionStore
	cpu              []int // processes that work for it besides this one

	perSession float64
	found      [len(sessionOperations)][]operationRate // by round
}

var sessionOperations = [...]string{"login", "refresh", "logout"}

// operationRate is what one round found of one operation.
type operationRate struct {
	perSecond, perCore float64 // operations for each second, and for each second of processor time
	p50, p99           float64 // ms
}

type sessionBench struct {
	comparison
	rivals []*sessionRival
}

// Sessions is bench sessions: logins, refreshes and logouts by Rescind, and by the same
// three operations on PostgreSQL and on Redis.
func Sessions(ctx context.Context, args []string, r *report.Result) (err error) {
	fs := flag.NewFlagSet("sessions", flag.ContinueOnError)
	b := sessionBench{comparison: comparison{w: os.Stdout, r: r}}
	fs.IntVar(&b.rounds, "rounds", 5, "rounds; the table shows the median of each figure")
	fs.DurationVar(&b.slice, "slice", 2*time.Second, "how long each operation is measured in each round")
	fs.IntVar(&b.callers, "callers", 64, "users that do something at once")
	dir := fs.String("dir", os.TempDir(), "folder on the disk to measure")
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	if b.rounds < 1 || b.slice <= 0 || b.callers < 1 {
		return errors.New("use at least 1 round, 1 caller and a slice")
	}
	if b.dir, err = os.MkdirTemp(*dir, "rescind-bench-"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dir)
	defer b.group.Stop()
	if err := os.Chmod(b.dir, 0o755); err != nil { // #nosec G302 -- PostgreSQL runs as another user
		return err
	}
	if b.pool, err = apitoken.NewPool("ES256"); err != nil {
		return err
	}
	for _, start := range []func(context.Context) error{b.startIssuers, b.startSessionTable, b.startSessionKeys} {
		err := start(ctx)
		if missing, ok := errors.AsType[*process.Missing](err); ok {
			fmt.Fprintf(b.w, "left out: %s\n", missing.What)
		} else if err != nil {
			return err
		}
	}
	b.rivals = append(b.rivals, &sessionRival{
		key: "signatures", name: "signatures alone", store: signatures{b.pool},
		setup: "golang-jwt signs and verifies what Rescind does, and nothing is stored: the most that signed tokens allow",
	})
	for round := range b.rounds + 1 {
		for _, rival := range b.rivals {
			if err := b.measureSessions(ctx, rival); err != nil {
				return fmt.Errorf("%s: %w", rival.name, err)
			}
			if round == 0 { // which warms up
				rival.found = [len(sessionOperations)][]operationRate{}
			}
		}
		fmt.Fprintf(os.Stderr, "sessions: round %d of %d\n", round, b.rounds)
	}
	return b.reportSessions()
}

// measureSessions takes one round of each operation.
func (b *sessionBench) measureSessions(ctx context.Context, r *sessionRival) error {
	runtime.GC() // nobody pays for another's garbage
	open := make([][]*userSession, b.callers)
	before, err := r.store.bytes(ctx)
	if err != nil {
		return err
	}
	rate, err := b.rateOf(r.cpu, func(caller int) (bool, error) {
		s, err := r.store.login(ctx, fmt.Sprint("user", caller))
		if err == nil {
			open[caller] = append(open[caller], s)
		}
		return true, err
	})
	if err != nil {
		return err
	}
	r.found[0] = append(r.found[0], rate)
	after, err := r.store.bytes(ctx)
	if err != nil {
		return err
	}
	n := 0
	for _, own := range open {
		n += len(own)
	}
	r.perSession = max(r.perSession, (after-before)/float64(max(n, 1))) // later rounds fill what others left
	rate, err = b.rateOf(r.cpu, func(caller int) (bool, error) {
		if len(open[caller]) == 0 { // the slice was over before it had logged in
			return false, nil
		}
		return true, r.store.refresh(ctx, open[caller][0])
	})
	if err != nil {
		return err
	}
	r.found[1] = append(r.found[1], rate)
	rate, err = b.rateOf(r.cpu, func(caller int) (bool, error) {
		own := open[caller]
		if len(own) == 0 {
			return false, nil
		}
		open[caller] = own[1:]
		return true, r.store.logout(ctx, own[0])
	})
	r.found[2] = append(r.found[2], rate)
	return err
}

// rateOf has all callers do one until the slice is over or there is nothing left to do.
func (b *sessionBench) rateOf(others []int, one func(caller int) (more bool, err error)) (r operationRate, err error) {
	before, err := working(others)
	if err != nil {
		return r, err
	}
	all, errs := hdrhistogram.New(1, int64(time.Minute), 3), make([]error, b.callers)
	var merging sync.Mutex
	var running sync.WaitGroup
	start := time.Now()
	for caller := range b.callers {
		running.Go(func() {
			own := hdrhistogram.New(1, int64(time.Minute), 3)
			for time.Since(start) < b.slice {
				began := time.Now()
				more, err := one(caller)
				if errs[caller] = err; err != nil || !more {
					break
				}
				_ = own.RecordValue(int64(time.Since(began))) // fails above a minute only
			}
			merging.Lock()
			defer merging.Unlock()
			all.Merge(own)
		})
	}
	running.Wait()
	took := time.Since(start)
	after, err := working(others)
	if err := errors.Join(append(errs, err)...); err != nil {
		return r, err
	}
	n := float64(all.TotalCount())
	return operationRate{
		perSecond: n / took.Seconds(), perCore: n / (after - before).Seconds(),
		p50: stats.Millis(time.Duration(all.ValueAtPercentile(50))),
		p99: stats.Millis(time.Duration(all.ValueAtPercentile(99))),
	}, nil
}

func (b *sessionBench) reportSessions() error {
	b.r.Settings("rounds", b.rounds, "slice", b.slice.String(), "callers", b.callers)
	b.r.Title = "Sessions: logins, refreshes and logouts"
	fmt.Fprintf(b.w, "%d users at once, medians of %d rounds of %v. %s, %s/%s, %d CPUs, which all share.\n\n",
		b.callers, b.rounds, b.slice, runtime.Version(), runtime.GOOS, runtime.GOARCH, runtime.NumCPU())
	columns := []string{
		"", "operation", "per second", "per core and second", "p50 ms", "p99 ms", "bytes a live session",
	}
	table := report.Table{Title: "Sessions", Columns: columns}
	t := tabwriter.NewWriter(b.w, 0, 8, 2, ' ', 0)
	fmt.Fprintln(t, "\toperation\tper second\tper core\tp50 ms\tp99 ms\tbytes a live session")
	for _, r := range b.rivals {
		b.r.Note(r.name + ": " + r.setup)
		for i, operation := range sessionOperations {
			row := []any{r.name, operation}
			for _, f := range []struct {
				name string
				of   func(operationRate) float64
			}{
				{"per_second", func(o operationRate) float64 { return o.perSecond }},
				{"per_core", func(o operationRate) float64 { return o.perCore }},
				{"p50_ms", func(o operationRate) float64 { return o.p50 }},
				{"p99_ms", func(o operationRate) float64 { return o.p99 }},
			} {
				var values []float64
				for _, one := range r.found[i] {
					values = append(values, f.of(one))
				}
				b.r.Rounds("sessions."+r.key+"."+operation+"."+f.name, values)
				row = append(row, stats.Median(values))
			}
			table.Row(append(row, r.perSession)...)
			fmt.Fprintf(t, "%s\t%s\t%.0f\t%.0f\t%.2f\t%.2f\t%.0f\n", append(row, r.perSession)...)
		}
		b.r.Set("sessions."+r.key+".bytes_per_session", r.perSession)
	}
	b.r.Table(table)
	fmt.Fprintln(t)
	for _, r := range b.rivals[1:] {
		ratio := b.rivals[0].refreshesPerCore() / r.refreshesPerCore()
		fmt.Fprintf(t, "One node makes %.2f times the refreshes per core of: %s\n", ratio, r.name)
	}
	return t.Flush()
}

func (r *sessionRival) refreshesPerCore() float64 {
	var rounds []float64
	for _, one := range r.found[1] {
		rounds = append(rounds, one.perCore)
	}
	return stats.Median(rounds)
}

// signatures is the floor: it signs and verifies, and remembers nothing.
type signatures struct{ pool *apitoken.Pool }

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
	_, err := jwt.Parse(raw, func(*jwt.Token) (any, error) { return f.pool.Public, nil })
	return err
}

func (b *sessionBench) sessionFolder(name string) (string, error) {
	dir := filepath.Join(b.dir, name)
	return dir, os.Mkdir(dir, 0o700)
}
