package sessions_test

import (
	"context"
	"encoding/json"
	"net/http"
	"testing"
	"time"

	"rescind"
	"rescind/guard/sessions"
	"rescind/internal/storage/sessionstore"
)

// stallingStore is a database whose synchronous standby can stall. An insert then fails, and commits later.
type stallingStore struct {
	sessionstore.Store
	isStalled bool
	waiting   []sessionstore.Row
}

func (s *stallingStore) Insert(ctx context.Context, row sessionstore.Row) error {
	if !s.isStalled {
		return s.Store.Insert(ctx, row)
	}
	s.waiting = append(s.waiting, row)
	return rescind.ErrUnavailable
}

func (s *stallingStore) resume(t *testing.T) {
	s.isStalled = false
	for _, row := range s.waiting {
		wantNil(t, s.Store.Insert(t.Context(), row))
	}
}

func TestFailedLoginIsNoDevice(t *testing.T) {
	for name, nextReplica := range map[string]func(failed, other app) app{
		"at once": func(failed, _ app) app { return failed },
		"at another replica": func(_, other app) app {
			time.Sleep(time.Second)
			return other
		},
		"after a shutdown": func(failed, other app) app {
			failed.guard.Close()
			return other
		},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				store := &stallingStore{Store: sessionstore.NewMemory()}
				node := nodeWithRows(store)
				config := sessions.Config{MaxPerUser: 3}
				a := appOn(t, node, config)
				phone := a.login("ada")

				store.isStalled = true
				for range 2 {
					_, err := a.Login(t.Context(), "ada", sessions.Options{})
					wantStatus(t, err, http.StatusServiceUnavailable)
				}
				time.Sleep(5*time.Minute + time.Millisecond)
				store.resume(t)

				next := nextReplica(a, appOn(t, node, config))
				next.wantListed("ada", next.login("ada"), phone)
			})
		})
	}
}

// slowStore lets a client give up during an insert.
type slowStore struct {
	sessionstore.Store
	during func()
}

func (s *slowStore) Insert(ctx context.Context, row sessionstore.Row) error {
	s.during()
	return s.Store.Insert(ctx, row)
}

func TestAbandonedLoginIsNoDevice(t *testing.T) {
	store := &slowStore{Store: sessionstore.NewMemory(), during: func() {}}
	node := nodeWithRows(store)
	a := appOn(t, node, sessions.Config{MaxPerUser: 1})
	phone := a.login("ada")

	ctx, giveUp := context.WithCancel(t.Context())
	store.during = giveUp
	_, err := a.Login(ctx, "ada", sessions.Options{})
	wantIs(t, err, context.Canceled)
	a.wantListed("ada", phone)
}

func TestLoginClaims(t *testing.T) {
	members := map[any]bool{json.Number("7"): true, json.Number("8"): true}
	a := newApp(t, sessions.Config{Claims: func(ctx context.Context, _ string) (map[string]any, error) {
		claims := sessions.LoginClaims(ctx)
		if !members[claims["tenant"]] {
			return nil, sessions.ErrNoUser
		}
		claims["tenant"] = "changed" // The map is a copy.
		return nil, nil
	}})
	left := must(a.Login(t.Context(), "ada", sessions.Options{Claims: map[string]any{"tenant": 7}}))
	kept := must(a.Login(t.Context(), "ada", sessions.Options{Claims: map[string]any{"tenant": 8}}))

	delete(members, json.Number("7"))
	wantIs(t, a.tryRefresh(left), sessions.ErrNoUser)
	a.wantEnded(left)
	if tenant := claimsIn(a.refresh(kept).AccessToken)["tenant"]; tenant != 8.0 {
		t.Errorf("the tenant is %v", tenant)
	}
	if claims := sessions.LoginClaims(t.Context()); claims != nil {
		t.Errorf("another context has the claims %v", claims)
	}
}
