package services_test

import (
	"context"
	"flag"
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"rescind/internal/testing/fixtures"
)

var npm = flag.String("npm", "", "the absolute path of a directory in which npm has installed express")

// gauge begins the line of the metrics that says whether the next request after a logout gets 401.
const gauge = "\nrescind_next_request_guaranteed"

func TestShop(t *testing.T) {
	s := startShop(t)

	t.Run("without a token", func(t *testing.T) {
		s.expectRefused(t, "")
		expect(t, http.StatusUnauthorized, "POST", s.login+"/login", "")
	})

	t.Run("logout", func(t *testing.T) {
		laptop := s.logIn(t, "bob")
		phone := s.logIn(t, "bob")
		ofLaptop := s.expectServed(t, laptop, "bob")
		ofPhone := s.expectServed(t, phone, "bob")

		expect(t, http.StatusOK, "POST", s.login+"/auth/logout", laptop)
		s.expectRefused(t, laptop)
		expectClosed(t, ofLaptop)
		s.expectServed(t, phone, "bob")
		expectEcho(t, ofPhone, "bob")
	})

	t.Run("ban", func(t *testing.T) {
		eve := s.logIn(t, "eve")
		socket := s.expectServed(t, eve, "eve")
		expect(t, http.StatusForbidden, "POST", s.login+"/users/ada/ban", eve)

		expect(t, http.StatusNoContent, "POST", s.login+"/users/eve/ban", s.logIn(t, "ada"))
		s.expectRefused(t, eve)
		expectClosed(t, socket)
	})

	t.Run("metrics", func(t *testing.T) {
		for _, addr := range []string{s.login, s.orders, s.chat} {
			fixtures.Eventually(t, "the gauge is 1", func() bool {
				return strings.Contains(expect(t, http.StatusOK, "GET", addr+"/metrics", ""), gauge+" 1")
			})
		}
	})

	t.Run("alone", func(t *testing.T) {
		alone := s.startService(t, "orders", "RESCIND_CLUSTER_FOLLOW=none")
		expect(t, http.StatusOK, "GET", alone+"/orders", s.logIn(t, "bob"))
		if !strings.Contains(expect(t, http.StatusOK, "GET", alone+"/metrics", ""), gauge+" 0") {
			t.Error("the gauge of a service that runs alone is not 0")
		}
	})

	t.Run("express", func(t *testing.T) {
		if *npm == "" {
			t.Skip("it needs -npm; run .ci/nightly javascript")
		}
		addr, follower := s.startExpress(t)
		reviews := addr + "/reviews"

		for range 10 {
			token := s.logIn(t, "Zoë")
			if got := expect(t, http.StatusOK, "GET", reviews, token); got != `{"user":"Zoë","reviews":[]}` {
				t.Errorf("the answer is %s", got)
			}
			expect(t, http.StatusOK, "POST", s.login+"/auth/logout", token)
			expect(t, http.StatusUnauthorized, "GET", reviews, token)
		}

		kill(follower)
		expect(t, http.StatusServiceUnavailable, "GET", reviews, s.logIn(t, "Zoë"))
	})
}

// expectServed uses the token with every protocol, and returns its open socket.
func (s *shop) expectServed(t *testing.T, token, user string) *websocket.Conn {
	t.Helper()
	want := "the orders of " + user
	if got := expect(t, http.StatusOK, "GET", s.orders+"/orders", token); got != want {
		t.Errorf("by HTTP, the answer is %q", got)
	}
	if got, err := s.listByGRPC(t, token); got != want {
		t.Errorf("by gRPC, the answer is %q, %v", got, err)
	}
	if got := expect(t, http.StatusOK, "GET", s.chat+"/me", token); got != user {
		t.Errorf("the chat knows the caller as %q", got)
	}

	socket, _, err := websocket.Dial(patiently(t), "ws://"+s.chat+"/chat?token="+token, nil)
	must(t, err)
	t.Cleanup(func() { socket.CloseNow() })
	expectEcho(t, socket, user)
	return socket
}

// expectRefused does not wait, because the very next request must be refused.
func (s *shop) expectRefused(t *testing.T, token string) {
	t.Helper()
	expect(t, http.StatusUnauthorized, "GET", s.orders+"/orders", token)
	expect(t, http.StatusUnauthorized, "GET", s.chat+"/chat", token)
	if _, err := s.listByGRPC(t, token); status.Code(err) != codes.Unauthenticated {
		t.Errorf("by gRPC, the error is %v", err)
	}
}

func (s *shop) listByGRPC(t *testing.T, token string) (string, error) {
	client, err := grpc.NewClient(s.orders, grpc.WithTransportCredentials(insecure.NewCredentials()))
	must(t, err)
	defer client.Close()

	ctx := patiently(t)
	if token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+token)
	}
	var reply wrapperspb.StringValue
	err = client.Invoke(ctx, "/shop.Orders/List", new(emptypb.Empty), &reply)
	return reply.GetValue(), err
}

func expectEcho(t *testing.T, socket *websocket.Conn, user string) {
	t.Helper()
	must(t, socket.Write(patiently(t), websocket.MessageText, []byte("hello")))
	if _, got, err := socket.Read(patiently(t)); string(got) != user+": hello" {
		t.Errorf("the socket answers %q, %v", got, err)
	}
}

func expectClosed(t *testing.T, socket *websocket.Conn) {
	t.Helper()
	if _, _, err := socket.Read(patiently(t)); websocket.CloseStatus(err) != 4401 {
		t.Errorf("the socket ends with %v, want the status 4401", err)
	}
}

func patiently(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), fixtures.Patience)
	t.Cleanup(cancel)
	return ctx
}
