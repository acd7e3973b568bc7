package sessions_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rescind"
	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/internal/storage/sessionstore"
	"rescind/rescindtest"
)

// countingStore counts the whole rows that logins read.
type countingStore struct {
	sessionstore.Store
	rows atomic.Int64
}

func (s *countingStore) count(rows []sessionstore.Row, err error) ([]sessionstore.Row, error) {
	s.rows.Add(int64(len(rows)))
	return rows, err
}

func (s *countingStore) OfUser(ctx context.Context, user string) ([]sessionstore.Row, error) {
	return s.count(s.Store.OfUser(ctx, user))
}

func (s *countingStore) GetAll(ctx context.Context, ids []string) ([]sessionstore.Row, error) {
	return s.count(s.Store.GetAll(ctx, ids))
}

func TestLoginAmongManySessionsReadsFewRows(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		store := &countingStore{Store: sessionstore.NewMemory()}
		node := nodeWithRows(store)
		a := appOn(t, node, sessions.Config{})
		var all []sessions.Tokens
		wantReads := func(logins int, most int64) {
			t.Helper()
			store.rows.Store(0)
			for range logins {
				all = append(all, a.login("ada"))
			}
			if read := store.rows.Load(); read > most {
				t.Errorf("%d logins up to number %d read %d rows, want at most %d", logins, len(all), read, most)
			}
		}

		wantReads(1000, 0)
		wantReads(1, 1002)
		wantReads(20, 3*20) // Each reads its own row, and the oldest before and after it closes that.
		a.wantEnded(all[:21]...)
		a.wantLive(all[21])
	})
}

// Two replicas remember the rows, while sessions end in every way behind their backs.
func TestLoginAmongManySessionsEndsOnlyTheOldestLiveOne(t *testing.T) {
	const limit = 80
	inVirtualTime(t, func(t *testing.T) {
		random := rand.New(rand.NewPCG(1, 2))
		node := rescindtest.NewNode(time.Now)
		config := sessions.Config{MaxPerUser: limit, AccessLifetime: 10 * time.Second, IdleLifetime: 50 * time.Second}
		replicas := []app{appOn(t, node, config), appOn(t, node, config)}
		tokens := map[string]sessions.Tokens{}
		clients := map[string]string{}
		live := func() (ids []string) {
			for _, session := range must(replicas[0].List(t.Context(), "ada")) {
				ids = append(ids, session.ID)
			}
			return ids
		}

		displacements := 0
		for step := range 600 {
			a := replicas[random.IntN(2)]
			before := live()
			client := fmt.Sprint("client", step)
			next := must(a.Login(t.Context(), "ada", sessions.Options{Claims: map[string]any{"client_id": client}}))
			tokens[next.SessionID] = next
			clients[next.SessionID] = client

			want := slices.Concat([]string{next.SessionID}, before[:min(len(before), limit-1)])
			if got := live(); !slices.Equal(got, want) {
				t.Fatalf("after login %d, the sessions are %v, want %v", step, got, want)
			}
			if len(before) == limit {
				displacements++
			}

			id := want[random.IntN(len(want))]
			switch random.IntN(12) {
			case 0:
				wantNil(t, a.End(t.Context(), "ada", id))
			case 1:
				wantNil(t, a.guard.LogoutSession(t.Context(), id))
			case 2:
				key := rescind.Key{Scope: rescind.ScopeClientID, Issuer: guard.DefaultIssuer, ID: clients[id]}
				must(node.Revoke(t.Context(), rescind.Revocation{Key: key}, rescind.AckDefault))
			default:
				tokens[id] = a.refresh(tokens[id])
			}
			time.Sleep(time.Duration(random.IntN(step/150*300+100)) * time.Millisecond) // Later, idle sessions time out.
		}
		if displacements < 100 {
			t.Errorf("only %d logins have met the limit", displacements)
		}
	})
}

func TestLoginFinishesTheEndOfAClosedSession(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := newApp(t, sessions.Config{})
		closed := a.login("ada")
		wantNil(t, a.store().Close(t.Context(), []string{closed.SessionID}))
		a.login("ada")
		a.wantEnded(closed)
	})
}

func TestForgetDoesNotWaitForTheNextSecond(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		var log strings.Builder
		a := newApp(t, sessions.Config{}, loggingTo(&log))
		old := a.login("ada")
		began := time.Now()
		wantNil(t, a.Forget(t.Context(), "ada"))
		if took := time.Since(began); took > time.Millisecond || log.Len() > 0 {
			t.Errorf("Forget takes %v, and logs %q", took, &log)
		}

		a.wantLive(must(a.Login(t.Context(), "ada", sessions.Options{AuthenticatedAt: time.Now()})))
		a.wantEnded(old)
	})
}
