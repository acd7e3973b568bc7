package recorded

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/token"
)

// Session is the chain of refresh tokens of one login. .ci/recorder/sessions.go describes it.
type Session struct {
	ID             string
	RetryUntilUsed bool
	Tokens         []string // Rotate has retired all but the last token.
	Next           int      // A test presents the token with this index.
}

func (s Session) newest() string { return s.Tokens[len(s.Tokens)-1] }

// Sessions returns the sessions that a released guard has refreshed in a store, such as "disk".
func (r *Recording) Sessions(t testing.TB, store string) (sessions []Session) {
	r.Decode(t, "sessions/"+store+".json", &sessions)
	if len(sessions) == 0 {
		t.Fatal("no session is recorded")
	}
	return sessions
}

// WantSessionCounters checks that n refuses every token of the sessions but their newest. It stores nothing.
func (r *Recording) WantSessionCounters(t testing.TB, name string, n token.Checker, sessions []Session) {
	v := r.Verifier(t, n).ForRefresh()
	for _, s := range sessions {
		for i, raw := range s.Tokens {
			want := token.ErrReused
			if raw == s.newest() {
				want = nil
			}
			if _, err := v.Verify(raw); !errors.Is(err, want) {
				t.Errorf("%s: token %d of session %s gives %v, want %v", name, i, s.ID, err, want)
			}
		}
	}
}

// WantSessionsToGoOn presents one token of each session to Rotate on node. A replay must end its session, and an honest
// client must be able to go on refreshing. It must run inside InBubble.
func WantSessionsToGoOn(t testing.TB, node guard.Node, sessions []Session) {
	guards := map[bool]*guard.Guard{false: newGuard(t, node, false), true: newGuard(t, node, true)}
	var honest []Session
	for _, s := range sessions {
		g := guards[s.RetryUntilUsed]
		presented := s.Tokens[s.Next]
		isRetry := s.RetryUntilUsed && s.Next == len(s.Tokens)-2
		if presented != s.newest() && !isRetry {
			wantReplay(t, g, s, presented)
			continue
		}
		if _, err := g.Rotate(t.Context(), presented); err != nil {
			t.Errorf("the honest client of session %s gets %v", s.ID, err)
		}
		s.Tokens = []string{presented, s.mintNext(t)}
		honest = append(honest, s)
	}

	// The counters pass through each of their four generations.
	for round := range 5 {
		time.Sleep(70 * time.Second)
		for i, s := range honest {
			if _, err := guards[s.RetryUntilUsed].Rotate(t.Context(), s.newest()); err != nil {
				t.Errorf("refresh %d of session %s returns %v", round, s.ID, err)
			}
			honest[i].Tokens = append(s.Tokens, s.mintNext(t))
		}
	}
	for _, s := range honest {
		wantReplay(t, guards[s.RetryUntilUsed], s, s.Tokens[len(s.Tokens)-3])
	}
}

// wantReplay checks that a Rotate of replayed fails, and ends the session.
func wantReplay(t testing.TB, g *guard.Guard, s Session, replayed string) {
	t.Helper()
	if _, err := g.Rotate(t.Context(), replayed); !errors.Is(err, token.ErrReused) {
		t.Errorf("a replay in session %s returns %v", s.ID, err)
	}
	if _, err := g.CheckRefresh(t.Context(), s.newest()); !errors.Is(err, token.ErrRevoked) {
		t.Errorf("after a replay, the newest token of session %s gives %v", s.ID, err)
	}
}

func (s Session) mintNext(t testing.TB) string {
	now := time.Now()
	raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
		"sub": "user of " + s.ID, "sid": s.ID, "jti": fmt.Sprint(s.ID, "/", now.Unix()), "token_type": "refresh",
		"iat": now.Unix(), "exp": now.Add(Lifetime).Unix(),
	}).SignedString(Secret)
	check(t, err)
	return raw
}
