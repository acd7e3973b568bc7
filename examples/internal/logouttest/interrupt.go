package logouttest

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/examples/internal/demo"
	"rescind/guard"
	"rescind/rescindtest"
)

// Outcome is what the client of an interrupted handler must get.
type Outcome int

const (
	Broken    Outcome = iota // The transfer fails.
	Refused                  // The status is that of the context's cause.
	LastEvent                // The body ends cleanly, with an event that holds that status.
)

// Interrupt requests the path / from a server, and ends the request's context once the handler has called isWaiting. It
// tries both causes: a logout, and a node that begins to refuse checks. A server of net/http also gets HTTP/2.
func Interrupt(t *testing.T, want Outcome, newServer func(g *guard.Guard, isWaiting func()) demo.Server) {
	for _, refusal := range []int{http.StatusUnauthorized, http.StatusServiceUnavailable} {
		for _, version := range []int{1, 2} {
			t.Run(fmt.Sprintf("%d over HTTP %d", refusal, version), func(t *testing.T) {
				t.Parallel()
				interrupt(t, want, refusal, version, newServer)
			})
		}
	}
}

func interrupt(t *testing.T, want Outcome, refusal, version int, newServer func(*guard.Guard, func()) demo.Server) {
	secret, now := []byte(rand.Text()+rand.Text()), time.Now().Unix()
	claims := jwt.MapClaims{"sub": "ada", "sid": "phone", "iat": now, "exp": now + 600}
	raw := demo.Must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret))
	node := rescindtest.NewNode(time.Now)
	defer node.Close()
	g := demo.Must(guard.New(t.Context(), node, guard.Config{Secret: secret, Lifetime: time.Hour}))
	defer g.Close()

	server := newServer(g, func() {
		if refusal == http.StatusServiceUnavailable {
			node.SetTrouble(rescindtest.Trouble{Stale: true})
		} else if err := g.LogoutToken(t.Context(), raw); err != nil {
			t.Error(err)
		}
	})
	transport := new(http.Transport)
	if standard, isStandard := server.(*http.Server); isStandard && version == 2 {
		standard.Protocols = new(http.Protocols)
		standard.Protocols.SetUnencryptedHTTP2(true)
		transport.Protocols = standard.Protocols
	} else if version == 2 {
		return
	}

	listener := demo.Must(net.Listen("tcp", "127.0.0.1:0"))
	go server.Serve(listener)
	defer server.Shutdown(context.Background())
	defer transport.CloseIdleConnections()

	r := demo.Must(http.NewRequestWithContext(t.Context(), "GET", "http://"+listener.Addr().String(), nil))
	r.Header.Set("Authorization", "Bearer "+raw)
	status, body, err := download(&http.Client{Transport: transport, Timeout: patience}, r)

	lastEvent := regexp.MustCompile(fmt.Sprintf(`data: ?%d\n\n$`, refusal))
	isRight := map[Outcome]bool{
		Broken:    err != nil && !os.IsTimeout(err),
		Refused:   err == nil && status == refusal,
		LastEvent: err == nil && status == http.StatusOK && lastEvent.Match(body),
	}
	if !isRight[want] {
		t.Errorf("the client gets the status %d, the body %.80q and the error %v", status, body, err)
	}
}

func download(client *http.Client, r *http.Request) (status int, body []byte, err error) {
	got, err := client.Do(r)
	if err != nil {
		return 0, nil, err
	}
	defer got.Body.Close()
	body, err = io.ReadAll(got.Body)
	return got.StatusCode, body, err
}
