package followers_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/token"
)

func TestHandlerAtAFollowerMayLogItsOwnCallerOut(t *testing.T) {
	t.Parallel()
	pod := open(t, nil, single(t, t.TempDir(), 30*day).FollowAddr())
	protect := token.Middleware(newStreamHost(t, "follower", pod, usualIssuer).verifier, token.EndWithToken(pod))

	for user, logOut := range map[string]func(context.Context, string) (rescind.Receipt, error){
		"revoked": func(ctx context.Context, user string) (rescind.Receipt, error) {
			key := rescind.Key{Scope: rescind.ScopeSub, Issuer: usualIssuer.Issuer, ID: user}
			return pod.Revoke(ctx, rescind.Revocation{Key: key}, rescind.AckDefault)
		},
		"suspended": func(ctx context.Context, user string) (rescind.Receipt, error) {
			return pod.Suspend(ctx, rescind.Suspension{Issuer: usualIssuer.Issuer, Subject: user}, rescind.AckDefault)
		},
	} {
		server := httptest.NewServer(protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if _, err := logOut(context.WithoutCancel(r.Context()), user); err != nil {
				t.Error(err)
				return
			}
			<-r.Context().Done()
			io.WriteString(w, "goodbye")
		})))
		defer server.Close()

		claims := streamClaims(usualIssuer.Issuer)
		claims["sub"] = user
		raw := must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(usualIssuer.HS256Secret))
		r := must(http.NewRequestWithContext(t.Context(), "POST", server.URL, nil))
		r.Header.Set("Authorization", "Bearer "+raw)
		answer := must(server.Client().Do(r))
		defer answer.Body.Close()
		if body, err := io.ReadAll(answer.Body); err != nil || string(body) != "goodbye" {
			t.Errorf("the %s user gets %q and the error %v", user, body, err)
		}
	}
}
