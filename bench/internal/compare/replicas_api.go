package compare

import (
	"context"
	"crypto/rand"
	"io"
	"net/http"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/bench/internal/fixture"
)

// StartAPI starts n processes that serve the README's routes and keep their list in memory. It returns their URLs when
// all are ready. The transport is "gossip", "nats" or "both". The processes stop with f.
func StartAPI(ctx context.Context, f *fixture.Fixture, transport string, n int) (urls []string, err error) {
	d, err := inMemory(transport != "nats", transport != "gossip")(ctx, f, n)
	if err != nil {
		return nil, err
	}
	client, err := d.serveApp(replicaSystem{})
	if err != nil {
		return nil, err
	}
	if _, err := d.add(ctx, n); err != nil {
		return nil, err
	}

	for _, addr := range client.addrs {
		urls = append(urls, "http://"+addr)
	}
	return urls, nil
}

// loginHandler is the README's login. It answers with a token, and checks no password.
func loginHandler(secret []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		now := time.Now().Unix()
		claims := jwt.MapClaims{"sub": r.FormValue("user"), "sid": rand.Text(), "iat": now, "exp": now + 3600}
		signed, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret)
		if err != nil {
			w.WriteHeader(http.StatusInternalServerError)
		}
		_, _ = io.WriteString(w, signed) // #nosec G705 -- a token is base64
	}
}
