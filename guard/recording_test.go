package guard_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rescind/guard"
	"rescind/internal/issuertext"
	"rescind/internal/recordfmt"
	"rescind/rescindtest"
	"rescind/token"
)

// recordingBackend notes whether its guard has recorded settings that replace those of other programs.
type recordingBackend struct{ hasReplaced atomic.Bool }

func (*recordingBackend) Start() (guard.Node, error) {
	node := rescindtest.NewNode(time.Now)
	node.ExtendLifetime(lifetime)
	return node, nil
}

func (*recordingBackend) Serve(context.Context, *token.Verifier, string) error { return nil }
func (*recordingBackend) Close() error                                         { return nil }

func (b *recordingBackend) RecordSettings(_ context.Context, _ *token.Verifier, entry issuertext.Entry) {
	b.hasReplaced.Store(!entry.IsTentative)
}

func TestWhichProgramsCountAsServices(t *testing.T) {
	captureLog(t)
	check := func(g *guard.Guard) { must(g.Check(context.Background(), mint(claims{"sub": "ada"}))) }
	ban := func(g *guard.Guard) { wantErr(t, g.Suspend(context.Background(), "ada"), nil) }

	for name, c := range map[string]struct {
		does      func(*guard.Guard)
		runs      time.Duration
		isService bool
	}{
		"a long script":           {does: ban, runs: time.Hour},
		"a brief worker":          {does: check, runs: 59 * time.Second},
		"an API that only checks": {does: check, runs: 61 * time.Second, isService: true},
		"a protected route":       {does: func(g *guard.Guard) { me(g) }, isService: true},
		"a logout route":          {does: func(g *guard.Guard) { call(g.Logout, "/", "") }, isService: true},
		"a readiness probe":       {does: func(g *guard.Guard) { call(g.Ready, "/", "") }, isService: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			backend := new(recordingBackend)
			g := must(guard.Open(t.Context(), backend, guard.Config{Secret: secret, Lifetime: lifetime}))
			defer g.Close()

			c.does(g)
			time.Sleep(c.runs)
			synctest.Wait()
			if got := backend.hasReplaced.Load(); got != c.isService {
				t.Errorf("%s counts as a service: %v", name, got)
			}
		})
	}
}

// readingBackend is a recordingBackend whose database has the settings of some issuers.
type readingBackend struct {
	recordingBackend
	issuers []string
}

func (b *readingBackend) RecordedSettings(context.Context) (map[string]string, error) {
	var entries []issuertext.Entry
	for _, name := range b.issuers {
		entries = append(entries, issuertext.Entry{TrustedIssuer: token.TrustedIssuer{Issuer: name}})
	}
	return issuertext.EntryTexts(entries...), nil
}

func TestAWorkerWithoutTheIssuersNameStaysAScript(t *testing.T) {
	captureLog(t)
	const iss = "https://login.example"
	for name, c := range map[string]struct {
		recorded  []string
		isService bool
	}{
		"beside the token's issuer":    {recorded: []string{iss}},
		"alone":                        {isService: true},
		"beside another issuer":        {recorded: []string{"https://other.example"}, isService: true},
		"beside a service of its kind": {recorded: []string{iss, recordfmt.GuardIssuer}, isService: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			backend := &readingBackend{issuers: c.recorded}
			g := must(guard.Open(t.Context(), backend, guard.Config{Secret: secret, Lifetime: lifetime}))
			defer g.Close()

			must(g.Check(t.Context(), mint(claims{"sub": "ada", "iss": iss})))
			time.Sleep(time.Hour)
			synctest.Wait()
			if got := backend.hasReplaced.Load(); got != c.isService {
				t.Errorf("%s, the worker counts as a service: %v", name, got)
			}
			if err := g.Suspend(t.Context(), "ada"); (err == nil) != c.isService {
				t.Errorf("%s, the worker's ban gets the error %v", name, err)
			}
		})
	}
}
