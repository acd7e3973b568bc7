package natsconn

import (
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"rescind/internal/testing/fixtures"
)

func TestOnlyListsWhoseLoginsAreUnambiguousPass(t *testing.T) {
	for list, isValid := range map[string]bool{
		"":                                   true,
		"a, b:4222,":                         true,
		"nats://a,tls://app:p%2Cw@b":         true,
		"wss://app:p@ss@[::1]:443/nats":      true,
		"app:pw@a,app:pw@b":                  true,
		"nats://one:pw@a:4222,two:pw@b:4222": true,

		"http://a":            false,
		"nats://app:12/34@a":  false,
		"nats://app:12?34@a":  false,
		"nats://app:12#34@a":  false,
		"nats://app:/34":      false,
		"nats://app:12,34@a":  false,
		"nats://to,k,en@a":    false,
		"nats://app:p@s,sw@a": false,
	} {
		if err := (Login{}).Check(list); (err == nil) != isValid {
			t.Errorf("%q: got %v, want it to be valid: %t", list, err, isValid)
		}
	}
}

func TestAddressAfterAWebSocketGetsTheClientsScheme(t *testing.T) {
	s, err := server.NewServer(&server.Options{
		Host: "127.0.0.1", Port: server.RANDOM_PORT, NoLog: true, NoSigs: true,
		Websocket: server.WebsocketOpts{Host: "127.0.0.1", Port: server.RANDOM_PORT, NoTLS: true},
	})
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	defer s.WaitForShutdown()
	defer s.Shutdown()
	if !s.ReadyForConnections(fixtures.Patience) {
		t.Fatal("the NATS server does not start")
	}

	list := []string{s.WebsocketURL(), strings.TrimPrefix(s.WebsocketURL(), "ws://")}
	client, err := nats.Connect(strings.Join(list, ","), nats.Timeout(fixtures.Patience))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	urls, err := ParseURLs(list)
	if err != nil {
		t.Fatal(err)
	}
	if got := []string{urls[0].String(), urls[1].String()}; !slices.Equal(got, client.Servers()) {
		t.Errorf("the addresses are %q, and the client's are %q", got, client.Servers())
	}
}
