package manual_test

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/guard"
	"rescind/rescindtest"
)

// keyedShop has copied the code of shown_ownparser_test.go, and gives each user a key.
type keyedShop struct {
	application
	auth    auth
	mux     *http.ServeMux
	keys    map[string][]byte
	failure error // keyOf returns it.
}

func withKeyedShop(t *testing.T, test func(*keyedShop)) {
	synctest.Test(t, func(t *testing.T) { test(newKeyedShop(t)) })
}

// newKeyedShop starts a replica with a list of its own.
func newKeyedShop(t *testing.T) *keyedShop {
	s := &keyedShop{
		application: application{t: t, node: rescindtest.NewNode(time.Now)},
		mux:         http.NewServeMux(),
		keys:        map[string][]byte{"ada": []byte(rand.Text()), "bob": []byte(rand.Text())},
	}
	cfg := guard.Config{OwnParser: true, Lifetime: time.Hour, Logger: slog.New(slog.NewTextHandler(t.Output(), nil))}
	var err error
	s.guard, err = guard.New(t.Context(), s.node, cfg)
	s.succeed(err)
	t.Cleanup(func() { s.guard.Close() })

	s.auth = auth{guard: s.guard, keyOf: s.keyOf}
	s.auth.mount(s.mux)
	return s
}

func (s *keyedShop) keyOf(_ context.Context, user string) ([]byte, error) {
	if s.keys[user] == nil {
		return nil, sql.ErrNoRows
	}
	return s.keys[user], s.failure
}

// sign returns an access token that ada's key has signed. A nil value in changes removes a claim.
func (s *keyedShop) sign(changes jwt.MapClaims) string {
	now := time.Now().Unix()
	claims := jwt.MapClaims{
		"sub": "ada", "sid": "phone", "token_type": accessKind, "iat": now, "auth_time": now, "exp": now + 600,
	}
	maps.Copy(claims, changes)
	maps.DeleteFunc(claims, func(_ string, value any) bool { return value == nil })
	raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(s.keys["ada"])
	s.succeed(err)
	return raw
}

// session returns the two tokens of a new login of ada.
func (s *keyedShop) session(sid string) (access, refresh string) {
	inAnHour := time.Now().Add(time.Hour).Unix()
	return s.sign(jwt.MapClaims{"sid": sid}), s.sign(jwt.MapClaims{"sid": sid, "token_type": refreshKind, "exp": inAnHour})
}

// expect requires a status of route, and a text in the answer. It returns the answer.
func (s *keyedShop) expect(route, raw string, status int, text string) string {
	s.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	r := httptest.NewRequest(method, path, nil)
	if raw != "" {
		r.Header.Set("Authorization", "Bearer "+raw)
	}

	body := s.expectStatus(status, s.mux, r).Body.String()
	if !strings.Contains(body, text) || strings.Contains(body, "Config") {
		s.t.Errorf("%s answers %s, want %q and no setting", route, body, text)
	}
	return strings.TrimSpace(body)
}

func TestOwnParserEndsOneSession(t *testing.T) {
	withKeyedShop(t, func(s *keyedShop) {
		access, refresh := s.session("phone")
		other, otherRefresh := s.session("laptop")
		s.expect("GET /me", access, 200, "hello, ada")
		time.Sleep(time.Second)
		renewed := s.expect("POST /refresh", refresh, 200, "")
		s.expect("GET /me", renewed, 200, "hello, ada")

		s.expect("POST /logout", access, 204, "")
		s.expect("GET /me", renewed, 401, `"reason":"revoked"`)
		s.expect("GET /me", access, 401, `"reason":"revoked"`)
		s.expect("POST /refresh", refresh, 401, `"reason":"revoked"`)
		s.expect("GET /me", other, 200, "")

		s.expect("POST /logout", otherRefresh, 204, "")
		s.expect("GET /me", other, 401, "")
	})
}

func TestOwnParserLogsAnIdleUserOut(t *testing.T) {
	withKeyedShop(t, func(s *keyedShop) {
		access, refresh := s.session("phone")
		time.Sleep(30 * time.Minute)
		s.expect("GET /me", access, 401, `"reason":"expired"`)
		s.expect("POST /logout", access, 204, "")
		s.expect("POST /refresh", refresh, 401, `"reason":"revoked"`)
	})
}

func TestOwnParserRefusesOtherTokens(t *testing.T) {
	withKeyedShop(t, func(s *keyedShop) {
		access, refresh := s.session("phone")
		s.expect("GET /me", refresh, 401, "")
		s.expect("POST /refresh", access, 401, "")
		s.expect("GET /me", s.sign(jwt.MapClaims{"exp": time.Now().Add(2 * time.Hour).Unix()}), 401, "lives longer")

		now := time.Now().Unix()
		claims := jwt.MapClaims{"sub": "ada", "sid": "phone", "token_type": accessKind, "iat": now, "exp": now + 600}
		unsigned, err := jwt.NewWithClaims(jwt.SigningMethodNone, claims).SignedString(jwt.UnsafeAllowNoneSignatureType)
		s.succeed(err)
		for _, route := range []string{"GET /me", "POST /logout"} {
			for _, raw := range []string{
				"", "garbage", unsigned, s.sign(jwt.MapClaims{"sub": "bob"}), s.sign(jwt.MapClaims{"sub": "nobody"}),
				s.sign(jwt.MapClaims{"exp": nil}), s.sign(jwt.MapClaims{"iat": nil}),
			} {
				s.expect(route, raw, 401, "")
			}
			s.expect(route, "two words", 400, "")
			s.expect(route, s.sign(jwt.MapClaims{"iat": 0}), 400, "Claims.IssuedAt")
		}
		s.expect("GET /me", access, 200, "")
	})
}

func TestOwnParserKeepsTokensThroughAnOutage(t *testing.T) {
	withKeyedShop(t, func(s *keyedShop) {
		access, _ := s.session("phone")
		s.failure = errOutage
		s.expect("GET /me", access, 503, "")
		s.expect("POST /logout", access, 503, "")
		if _, err := s.auth.key(s.t.Context(), "ada"); !errors.Is(err, errOutage) {
			t.Errorf("the log gets %q, want the cause of the outage", err)
		}
		s.failure = nil

		s.node.SetTrouble(rescindtest.Trouble{NotReady: true})
		s.expect("GET /me", access, 503, "")
		s.node.SetTrouble(rescindtest.Trouble{Refusal: rescind.ErrFull})
		s.expect("POST /logout", access, 503, "")
		s.expect("GET /me", access, 200, "")

		s.node.SetTrouble(rescindtest.Trouble{Unconfirmed: true})
		s.expect("POST /logout", access, 503, "")
		s.expect("POST /logout", access, 503, "") // A 401 would say that the logout is done.
		s.node.SetTrouble(rescindtest.Trouble{})
		s.expect("POST /logout", access, 204, "")
	})
}

// The thief refreshes at a replica that has not heard of the owner's call, and so gets tokens with a later iat.
func TestOwnParserLocksOutAThiefWhoRefreshesLate(t *testing.T) {
	for name, act := range map[string]func(*guard.Guard, context.Context, string) error{
		"log out everywhere": (*guard.Guard).LogoutUser,
		"a ban that is lifted": func(g *guard.Guard, ctx context.Context, user string) error {
			if err := g.Suspend(ctx, user); err != nil {
				return err
			}
			return g.Reinstate(ctx, user)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withKeyedShop(t, func(s *keyedShop) {
				stolen, stolenRefresh := s.session("stolen")
				undated := s.sign(jwt.MapClaims{"sid": "undated", "token_type": refreshKind, "auth_time": nil})
				s.expect("GET /me", stolen, 200, "")
				s.succeed(act(s.guard, s.t.Context(), "ada"))
				next, _ := s.session("next")
				time.Sleep(5 * time.Second)

				lagging := newKeyedShop(s.t)
				lagging.keys = s.keys
				s.expect("GET /me", stolen, 401, "")
				for _, refresh := range []string{stolenRefresh, undated} {
					late := lagging.expect("POST /refresh", refresh, 200, "")
					s.expect("GET /me", late, 401, `"reason":"revoked"`)
					s.expect("POST /refresh", refresh, 401, `"reason":"revoked"`)
				}
				s.expect("GET /me", next, 200, "")
			})
		})
	}
}

func TestOwnParserRefusesABannedUser(t *testing.T) {
	withKeyedShop(t, func(s *keyedShop) {
		s.succeed(s.guard.Suspend(s.t.Context(), "ada"))
		time.Sleep(time.Minute)
		s.expect("GET /me", s.sign(nil), 401, `"reason":"suspended"`)
		if s.guard.CheckUser("ada") == nil {
			t.Error("the login does not learn of the ban")
		}
	})
}
