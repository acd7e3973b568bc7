package compare

import (
	"context"
	"errors"
	"os/exec"
	"slices"
	"sync"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgxpool"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
)

func TestTokenIDsAreTextAndDiffer(t *testing.T) {
	seen := map[string]bool{}
	for i := range uint64(10_000) {
		id := fixture.TokenID(i)
		if len(id) != 36 || !utf8.ValidString(id) || seen[id] {
			t.Fatalf("identifier %d is %q", i, id)
		}
		seen[id] = true
	}
}

func poolOf(t *testing.T) *fixture.Signer {
	t.Helper()
	p, err := fixture.NewSigner("ES256")
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// localDenylist is a set in the memory of one process.
type localDenylist struct {
	add   func(id string)
	found func(id string) bool
}

func (r localDenylist) revoked(_ context.Context, id string) (bool, error) { return r.found(id), nil }

func (r localDenylist) revoke(_ context.Context, id string) error {
	r.add(id)
	return nil
}

func newLocalDenylist() localDenylist {
	m := new(sync.Map)
	return localDenylist{
		add:   func(id string) { m.Store(id, true) },
		found: func(id string) bool { _, ok := m.Load(id); return ok },
	}
}

// forgetful knows some logouts and is unsure about others.
type forgetful struct {
	localDenylist
	unsure bool
}

func (f forgetful) revoked(ctx context.Context, id string) (bool, error) {
	if f.unsure {
		return false, errors.New("no answer")
	}
	return f.localDenylist.revoked(ctx, id)
}

// The revoked tokens that get through are counted: none with one set for both APIs, those revoked at the other API with
// a set for each, and all without a set.
func TestLeaks(t *testing.T) {
	p := poolOf(t)
	shared := withGolangJWT(p, newLocalDenylist())
	none := withGolangJWT(p, noDenylist{})
	all := withGolangJWT(p, localDenylist{add: func(string) {}, found: func(string) bool { return true }})
	unsure := withGolangJWT(p, forgetful{newLocalDenylist(), true})
	for name, c := range map[string]struct {
		apis [2]api
		want leakResult
	}{
		"one set": {[2]api{shared, shared}, leakResult{tokens: 8, live: 2}},
		"a set each": {
			[2]api{withGolangJWT(p, newLocalDenylist()), withGolangJWT(p, newLocalDenylist())},
			leakResult{tokens: 8, live: 2, leaked: 8},
		},
		"no set":        {[2]api{none, none}, leakResult{tokens: 8, live: 2, leaked: 8}},
		"refuses all":   {[2]api{all, all}, leakResult{tokens: 8, live: 2, refused: 2}},
		"never answers": {[2]api{unsure, unsure}, leakResult{tokens: 8, live: 2, withheld: 10}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			trial, err := newLeakTrial(&contender{apis: c.apis}, p, 20*time.Millisecond, c.want.tokens)
			if err != nil {
				t.Fatal(err)
			}
			if err := trial.run(t.Context()); err != nil {
				t.Fatal(err)
			}
			got := trial.result()
			if name == "refuses all" {
				got.refused = min(got.refused, c.want.refused) // some were checked before their logout
			}
			if got != c.want {
				t.Errorf("%+v, want %+v", got, c.want)
			}
		})
	}
}

// installed skips where a program is missing: tests install nothing.
func installed(t *testing.T, program string) {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		t.Skipf("%s is not installed", program)
	}
}

// checkStore fills a store, kills its server and looks whether it still knows.
func checkStore(t *testing.T, s *fixture.Service, b store) {
	t.Helper()
	const n = 300
	if err := b.fill(t.Context(), n); err != nil {
		t.Fatal(err)
	}
	if err := b.revoke(t.Context(), "one more"); err != nil {
		t.Fatal(err)
	}
	missing := func() (ids []string) {
		for i := range uint64(n) {
			ids = append(ids, fixture.TokenID(i))
		}
		return slices.DeleteFunc(append(ids, "one more"), func(id string) bool {
			found, err := b.revoked(t.Context(), id)
			return found && err == nil
		})
	}
	if m := missing(); len(m) > 0 {
		t.Errorf("%d of %d are not found", len(m), n)
	}
	wrong := 0
	for i := range uint64(n) {
		if found, err := b.revoked(t.Context(), fixture.TokenID(measure.FirstUnrevokedID+i)); err != nil || found {
			wrong++
		}
	}
	if wrong > n/100 {
		t.Errorf("%d of %d are found that nobody revoked", wrong, n)
	}
	s.Crash()
	if _, err := b.revoked(t.Context(), "one more"); err == nil {
		t.Error("an answer without a server")
	}
	if err := s.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	if m := missing(); len(m) > 0 {
		t.Errorf("%d are lost after a crash, %v and others", len(m), m[0])
	}
}

func TestRedis(t *testing.T) {
	t.Parallel()
	installed(t, "redis-server")
	f := fixture.ForTest(t)
	s, err := newRedis(t.Context(), f)
	if err != nil {
		t.Fatal(err)
	}
	checkStore(t, s, redisKeys{newRedisClient(f, s.Addr)})
}

func TestPostgres(t *testing.T) {
	t.Parallel()
	installed(t, "postgres")
	err := fixture.With("", func(f *fixture.Fixture) error { // the user of PostgreSQL can't record t.TempDir
		s, err := newPostgres(t.Context(), f)
		if err != nil {
			return err
		}
		pool, err := pgxpool.New(t.Context(), postgresURL(s.Addr))
		if err != nil {
			return err
		}
		defer pool.Close()
		checkStore(t, s, postgresTable{pool})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
