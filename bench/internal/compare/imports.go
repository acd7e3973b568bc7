package compare

// This file has bench imports, which opens guards on one database with packages auto, gossipguard and sqlguard.

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"time"

	"rescind"
	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
	"rescind/cluster"
	"rescind/guard"
	"rescind/guard/auto"
	"rescind/guard/gossipguard"
	"rescind/guard/sqlguard"
)

// guardImport is a way to open a guard.
type guardImport struct {
	key, name string
	open      func(context.Context, guard.Config) (*guard.Guard, error)
	variable  string
}

// guardImports starts with the import that the ratios refer to.
var guardImports = []guardImport{
	{key: "auto", name: "auto", open: auto.Open, variable: "RESCIND_GOSSIP_BIND=127.0.0.1:0"},
	{key: "auto_off", name: "auto, gossip.off", open: auto.Open, variable: "RESCIND_GOSSIP_OFF=true"},
	{key: "gossipguard", name: "gossipguard", open: gossipguard.Open, variable: "RESCIND_GOSSIP_BIND=127.0.0.1:0"},
	{key: "sqlguard", name: "sqlguard", open: sqlguard.Open},
}

// importsBench is one run of bench imports. It takes the rounds, the slice and the tokens from comparison.
type importsBench struct {
	comparison
	records int
	logouts int
	signer  *fixture.Signer
	db      *database
}

// Imports measures a check, the time until a new replica is ready, and a logout, with each package that opens a guard
// on a database.
func Imports(ctx context.Context, args []string, r *report.Result) error {
	b := new(importsBench)
	b.r = r
	if err := b.parse(args); err != nil {
		return err
	}
	r.Title = "Packages auto, gossipguard and sqlguard on one database"

	if err := fixture.With("", func(f *fixture.Fixture) error { return b.measure(ctx, f) }); err != nil {
		return err
	}
	b.show()
	b.showLogouts()
	return nil
}

func (b *importsBench) parse(args []string) error {
	fs := flag.NewFlagSet("imports", flag.ContinueOnError)
	fs.IntVar(&b.records, "records", 10_000, "revocations in the database")
	fs.IntVar(&b.tokens, "tokens", 1000, "users whose tokens are checked")
	fs.IntVar(&b.logouts, "logouts", 100, "logouts at each set of replicas in a round")
	fs.IntVar(&b.rounds, "rounds", 15, "rounds; the table shows medians")
	fs.DurationVar(&b.slice, "slice", 100*time.Millisecond, "how long each guard checks tokens in a round")
	b.r.Quick(fs, "3 rounds", func() { b.rounds = 3 })
	if err := b.r.Parse(fs, args); err != nil {
		return err
	}
	if min(b.records, b.tokens, b.logouts, b.rounds) < 1 || b.slice <= 0 {
		return errors.New("use positive values for --records, --tokens, --logouts, --rounds and --slice")
	}
	return nil
}

func (b *importsBench) measure(ctx context.Context, f *fixture.Fixture) (err error) {
	if b.signer, err = fixture.NewSigner("HS256"); err != nil {
		return err
	}
	if b.db, err = newDatabase(ctx, f, b.r); err != nil {
		return err
	}
	if err := b.withGuard(ctx, guardImports[0], func(g *guard.Guard) error { return b.fill(ctx, g) }); err != nil {
		return fmt.Errorf("fill the list: %w", err)
	}
	tokens := make([]string, b.tokens)
	for i := range tokens {
		if tokens[i], err = logIn(b.signer, i); err != nil {
			return err
		}
	}

	var steps report.Steps
	for _, from := range guardImports {
		steps.Add(from.name, func() error { return b.sample(ctx, from, tokens) })
	}
	if err := b.r.Interleave(ctx, b.rounds, steps); err != nil {
		return err
	}
	return b.measureLogouts(ctx, f)
}

// withGuard runs use with a new replica. That replica has a new pool, so it must connect as a new process would.
func (b *importsBench) withGuard(ctx context.Context, from guardImport, use func(*guard.Guard) error) error {
	return fixture.With("", func(f *fixture.Fixture) error {
		environ := append(slices.Clone(b.db.environ), from.variable)
		db, err := openPool(f, environ)
		if err != nil {
			return err
		}
		g, err := from.open(ctx, guardConfig(db, b.signer, environ))
		if err != nil {
			return err
		}
		f.DeferErr(g.Close)
		return use(g)
	})
}

// fill ends one session for each record. The logouts come one after the other, so each gets a row of its own, which is
// the slowest list to load.
func (b *importsBench) fill(ctx context.Context, g *guard.Guard) error {
	for i := range b.records {
		key := rescind.Key{Scope: rescind.ScopeSID, Issuer: guard.DefaultIssuer, ID: "ended-" + strconv.Itoa(i)}
		if _, err := g.Node().Revoke(ctx, rescind.Revocation{Key: key}, rescind.AckLocal); err != nil {
			return err
		}
	}
	return nil
}

// sample starts a replica, and times that start and the replica's checks.
func (b *importsBench) sample(ctx context.Context, from guardImport, tokens []string) error {
	prefix := "imports." + from.key + "."
	rows, err := b.db.number(ctx, "SELECT count(*) FROM rescind_log")
	if err != nil {
		return err
	}
	b.r.Sample(prefix+"rows", rows)

	began := time.Now()
	return b.withGuard(ctx, from, func(g *guard.Guard) error {
		b.r.Sample(prefix+"ready_ms", time.Since(began).Seconds()*1000)
		if loaded := g.Node().(*cluster.Node).Status().Total; loaded < b.records {
			return fmt.Errorf("the replica is ready with %d of %d records", loaded, b.records)
		}
		checker := checkOnly(ctx, g)
		if _, err := timeRequests(checker.hello, tokens, 10*len(tokens)); err != nil { // This fills the caches.
			return err
		}
		_, err := b.sampleApp(prefix+"check_ns", checker, atRandom(tokens))
		return err
	})
}

func (b *importsBench) show() {
	grid := report.Grid{
		Title: "A guard on PostgreSQL, by the package that opens it", Prefix: "imports.*.",
		Columns: []report.Label{
			{"check, ns", "check_ns"}, {"times auto", "ratio.check_ns"},
			{"ready, ms", "ready_ms"}, {"times auto", "ratio.ready_ms"}, {"rows", "rows"},
		},
		Caption: fmt.Sprintf("The list has %d records. A check is Guard.Check on the HS256 tokens of %d users. The time "+
			"until ready is one call of Open with a new pool, on a list that exists.", b.records, b.tokens),
	}
	for _, from := range guardImports {
		grid.Row(from.name, from.key)
	}
	for _, from := range guardImports[1:] {
		for _, figure := range []string{"check_ns", "ready_ms"} {
			prefix := "imports." + from.key + "."
			b.r.Ratio(prefix+"ratio."+figure, prefix+figure, "imports.auto."+figure, report.Lower)
		}
	}
	b.r.Grid(grid)
}
