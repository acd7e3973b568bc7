package httpapi_test

import (
	"crypto/rand"
	"net/http"
	"testing"
	"time"

	"rescind/internal/testing/apitest"
)

func TestATokenThatIsAMomentTooLongPassesUntilItsLogout(t *testing.T) {
	r, node := apitest.NewSuspensionRig(t)
	mint := func(excess time.Duration, pairs ...any) string {
		now := time.Now()
		times := []any{"iat", now.Unix(), "exp", now.Add(node.MaxLifetime() + excess).Unix()}
		return apitest.AccessToken(t, append(times, pairs...)...)
	}

	r.WantCheck(mint(6*time.Second), http.StatusUnauthorized)
	for _, session := range []any{nil, "phone"} {
		raw := mint(5*time.Second, "jti", rand.Text(), "sid", session)
		r.WantCheck(raw, http.StatusOK)
		apitest.WantStatus(t, r.Do(http.MethodDelete, "/v1/session", raw, "", ""), http.StatusOK)
		r.WantCheck(raw, http.StatusUnauthorized)
	}
}
