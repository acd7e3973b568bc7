package sessions_test

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"rescind"
	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/storage/sessionstore"
	"rescind/rescindtest"
	"rescind/token"
)

func TestTimedOutSessionsDoNotReturn(t *testing.T) {
	for name, c := range map[string]struct{ idle, lifetime time.Duration }{
		"IdleLifetime": {idle: time.Hour, lifetime: lifetime},
		"Lifetime":     {lifetime: time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				lenient := newApp(t, sessions.Config{MaxPerUser: 1})
				refused := lenient.login("ada")
				loggedOut := lenient.login("bob")
				displaced := lenient.login("eve")

				time.Sleep(2 * time.Hour)
				config := sessions.Config{MaxPerUser: 1, IdleLifetime: c.idle}
				strict := appOn(t, lenient.node, config, func(g *guard.Config) { g.Lifetime = c.lifetime })
				wantIs(t, strict.tryRefresh(refused), token.ErrExpired)
				wantIs(t, strict.tryRefresh(refused), token.ErrExpired)
				strict.request("POST /logout-everywhere", form(loggedOut)).wantStatus(http.StatusUnauthorized)
				later := strict.login("eve")

				lenient.wantEnded(refused, loggedOut, displaced)
				lenient.wantListed("eve", later)
			})
		})
	}
}

// undeletableStore fails to delete rows.
type undeletableStore struct{ sessionstore.Store }

func (undeletableStore) Delete(context.Context, []string) error { return rescind.ErrUnavailable }

func TestEndedIdleSessionDoesNotReturn(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		node := nodeWithRows(undeletableStore{Store: sessionstore.NewMemory()})
		a := appOn(t, node, sessions.Config{IdleLifetime: time.Hour})
		idle := a.login("ada")

		time.Sleep(2 * time.Hour)
		wantNil(t, a.EndOthers(t.Context(), "ada", ""))
		appOn(t, node, sessions.Config{}).wantEnded(idle)
	})
}

// doubtingNode can report that its clock is wrong.
type doubtingNode struct {
	*rescindtest.Node
	doubts atomic.Bool
}

func (n *doubtingNode) KnowsTime() bool { return !n.doubts.Load() }

func TestSweepNeedsATrustedClock(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		node := &doubtingNode{Node: rescindtest.NewNode(time.Now)}
		a := appOn(t, node, sessions.Config{IdleLifetime: time.Hour})
		a.login("ada")

		node.doubts.Store(true)
		time.Sleep(4 * time.Hour)
		if len(a.rows()) != 1 {
			t.Fatal("a replica with a wrong clock has deleted a session")
		}
		node.doubts.Store(false)
		time.Sleep(2 * time.Hour)
		if len(a.rows()) != 0 {
			t.Error("the row is left")
		}
	})
}

func TestForceRefreshOutlastsOlderTokens(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		old := newApp(t, sessions.Config{AccessLifetime: time.Hour})
		tokens := old.login("ada")
		node := &recordingNode{Node: old.node.(*rescindtest.Node)}
		a := appOn(t, node, sessions.Config{AccessLifetime: time.Minute})

		wantNil(t, a.ForceRefresh(t.Context(), "ada"))
		if expiry := int64(claimsIn(tokens.AccessToken)["exp"].(float64)); node.last.ExpiresAt.Unix() < expiry {
			t.Errorf("the record expires in %v, before the token", time.Until(node.last.ExpiresAt))
		}
	})
}

// recordingNode remembers its latest revocation.
type recordingNode struct {
	*rescindtest.Node
	last rescind.Revocation
}

func (n *recordingNode) Revoke(ctx context.Context, r rescind.Revocation, ack rescind.Ack) (rescind.Receipt, error) {
	if r.Issuer != recordfmt.RetiredKeyIssuer { // The verifier stores those records in the background.
		n.last = r
	}
	return n.Node.Revoke(ctx, r, ack)
}
