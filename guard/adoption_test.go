package guard_test

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/rescindtest"
	"rescind/token"
)

// These tests follow the advice of docs/library/add-logout.md and docs/library/first-rollout.md.

func TestSharedSecretBecomesTheRefreshSecret(t *testing.T) {
	shared := slices.Concat([]byte("old "), secret)
	withNode(t, guard.Config{RefreshSecret: shared}, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		old := mintWith(jwt.SigningMethodHS256, shared, claims{"sub": "ada", "role": "admin", "exp": in(lifetime)})
		want(t, call(me(g), "/", old), http.StatusUnauthorized, "")

		var decoded struct {
			Role string `json:"role"`
			jwt.RegisteredClaims
		}
		wantErr(t, must(g.CheckRefresh(t.Context(), old)).Decode(&decoded), nil)
		if decoded.Role != "admin" || decoded.Subject != "ada" {
			t.Errorf("the claims are %+v", decoded)
		}

		renewed := mint(claims{"sub": decoded.Subject, "sid": "new"})
		want(t, call(me(g), "/", renewed), http.StatusOK, "ada")
		want(t, withRefreshToken(g.Logout, renewed, old), http.StatusOK, "")
		wantRefresh(t, g, old, token.ErrRevoked)
	})
}

func TestRepeatOfAnExistingRefreshTokenCannotOutliveItsSuccessorsLogout(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		old := mint(claims{"sub": "ada", "Type": "refresh"})
		renew := func() string {
			wantErr(t, errOf(g.Rotate(t.Context(), old)), nil)
			return successorOf(old)
		}
		first, repeat := renew(), renew()
		want(t, call(g.Logout, "/", first), http.StatusOK, "")
		want(t, call(me(g), "/", repeat), http.StatusUnauthorized, "revoked")
		wantErr(t, errOf(g.Rotate(t.Context(), old)), token.ErrRevoked)
	})
}

func successorOf(old string) string {
	return mint(claims{"sub": "ada", "sid": fmt.Sprintf("%x", sha256.Sum256([]byte(old))), "jti": rand.Text()})
}

func TestOldTokenEndsWithItsSuccessor(t *testing.T) {
	for name, c := range map[string]struct {
		cfg guard.Config
		old claims
	}{
		"plain":      {old: claims{"sub": "ada"}},
		"with a jti": {old: claims{"sub": "ada", "jti": "old"}},
		"with iss":   {old: claims{"sub": "ada", "iss": "shop"}},
		"only id":    {old: claims{"id": 7, "iat": nil}, cfg: guard.Config{UserClaim: "id"}},

		"another claim for the session": {
			old: claims{"sub": "ada"}, cfg: guard.Config{Issuer: token.TrustedIssuer{SessionClaim: "login"}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			withGuard(t, c.cfg, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
				old := mint(c.old)
				time.Sleep(time.Second)
				otherDevice := mint(c.old)
				stream, cancel := g.UntilLogout(t.Context(), must(g.Check(t.Context(), old)))
				defer cancel()

				want(t, call(g.Logout, "/", successorOf(old)), http.StatusOK, "")
				want(t, call(me(g), "/", old), http.StatusUnauthorized, "revoked")
				want(t, call(me(g), "/", otherDevice), http.StatusOK, "")
				isOfSession := func(f token.Finding) bool { return f.Covers && f.Name == "sid (successor)" }
				if why := g.Verifier().Report().Explain(old); !slices.ContainsFunc(why.Findings, isOfSession) {
					t.Errorf("the explanation does not name the successor's session: %+v", why.Findings)
				}
				<-stream.Done()
				wantErr(t, context.Cause(stream), token.ErrRevoked)

				// The ended token may be a stolen one, so it cannot end later logins.
				want(t, call(g.LogoutEverywhere, "/", old), http.StatusForbidden, "")
			})
		})
	}
}

func TestOldTokenOfAnOwnParserEndsWithItsSuccessor(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		now := time.Now()
		for _, raw := range []string{mint(claims{"sub": "ada"}), "an opaque token"} {
			old := guard.Claims{Raw: raw, User: "ada", IssuedAt: now, ExpiresAt: now.Add(time.Hour)}
			wantErr(t, g.CheckClaims(t.Context(), old), nil)
			wantErr(t, g.LogoutToken(t.Context(), successorOf(raw)), nil)
			wantErr(t, g.CheckClaims(t.Context(), old), token.ErrRevoked)
		}
	})
}

func TestOldTokensLogoutSparesItsSuccessor(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		old := mint(claims{"sub": "ada"})
		want(t, call(g.Logout, "/", old), http.StatusOK, "")
		want(t, call(me(g), "/", successorOf(old)), http.StatusOK, "ada")
	})
}

func TestRefreshKeyPairIsReplaced(t *testing.T) {
	captureLog(t)
	newKey := func(seed byte) ed25519.PrivateKey {
		return ed25519.NewKeyFromSeed(slices.Repeat([]byte{seed}, ed25519.SeedSize))
	}
	accessKey, oldRefreshKey, refreshKey := newKey(1), newKey(2), newKey(3)
	var trusted []byte
	for _, key := range []ed25519.PrivateKey{accessKey, refreshKey} {
		public := &pem.Block{Type: "PUBLIC KEY", Bytes: must(x509.MarshalPKIXPublicKey(key.Public()))}
		trusted = append(trusted, pem.EncodeToMemory(public)...)
	}
	file := filepath.Join(t.TempDir(), "public.pem")
	wantErr(t, os.WriteFile(file, trusted, 0o600), nil)
	issuer := token.TrustedIssuer{Issuer: "app", AllowNoIss: true, JWKSFile: file, Algorithms: []string{"EdDSA"}}
	g := must(guard.New(t.Context(), rescindtest.NewNode(time.Now), guard.Config{Issuer: issuer, Lifetime: lifetime}))
	defer g.Close()

	old := mintWith(jwt.SigningMethodEdDSA, oldRefreshKey, claims{"sub": "ada"})
	marked := mintWith(jwt.SigningMethodEdDSA, refreshKey, claims{"sub": "ada", "sid": "a", "token_type": "refresh"})
	want(t, call(me(g), "/", mintWith(jwt.SigningMethodEdDSA, accessKey, claims{"sub": "ada"})), http.StatusOK, "ada")
	want(t, call(me(g), "/", old), http.StatusUnauthorized, "")
	want(t, call(me(g), "/", marked), http.StatusUnauthorized, "")
	wantRefresh(t, g, marked, nil)
}

func TestLogoutHandlersAcceptAnyMethod(t *testing.T) {
	withNode(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		for _, method := range []string{http.MethodGet, http.MethodDelete} {
			for name, handler := range map[string]http.HandlerFunc{"one": g.Logout, "all": g.LogoutEverywhere} {
				raw := mint(claims{"sub": method + name, "sid": method + name})
				r, w := httptest.NewRequest(method, "/", nil), httptest.NewRecorder()
				r.Header.Set("Authorization", "Bearer "+raw)
				handler(w, r)
				want(t, w, http.StatusOK, "")
				want(t, call(me(g), "/", raw), http.StatusUnauthorized, "")
			}
		}
	})
}

func TestCheckRefreshBeforeRotateIsReported(t *testing.T) {
	const warning = "call only Rotate"
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, log *bytes.Buffer) {
		checked, rotated := refresh(claims{"sub": "ada", "sid": "a"}), refresh(claims{"sub": "ada", "sid": "b"})
		wantRefresh(t, g, checked, nil)
		wantErr(t, errOf(g.Rotate(t.Context(), rotated)), nil)
		if strings.Contains(log.String(), warning) {
			t.Fatalf("the calls got different tokens, but the log has: %s", log)
		}
		wantErr(t, errOf(g.Rotate(t.Context(), checked)), nil)
		if !strings.Contains(log.String(), warning) {
			t.Errorf("the log lacks %q: %s", warning, log)
		}
	})
}

func TestExistingRefreshTokenWithoutAUserEndsThroughCheckClaims(t *testing.T) {
	withGuard(t, guard.Config{UserClaim: "id"}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		now, old := time.Now(), refresh(claims{"exp": in(time.Hour)})
		withUser := guard.Claims{Raw: old, User: "3", IssuedAt: now, ExpiresAt: now.Add(time.Hour)}
		wantErr(t, g.CheckClaims(t.Context(), withUser), nil)
		want(t, call(g.LogoutEverywhere, "/", mint(claims{"id": 3, "sid": "a"})), http.StatusOK, "")
		wantErr(t, g.CheckClaims(t.Context(), withUser), token.ErrRevoked)
	})
}
