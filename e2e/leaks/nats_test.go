package leaks_test

import (
	"fmt"
	"log/slog"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/leaks"
)

// output collects a log. It is safe for concurrent use.
type output struct {
	mu   sync.Mutex
	text strings.Builder
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// The halves of a password stand before and after its special characters.
var firstHalf, secondHalf = leaks.Secret("a password's first half"), leaks.Secret("a password's second half")

func wantNoPassword(t *testing.T, text string) {
	t.Helper()
	for _, half := range []string{firstHalf, secondHalf} {
		if leaks.Find(strings.ToUpper(text), []byte(half)) != "" {
			t.Errorf("a part of the password is in %s", text)
		}
	}
}

func natsNode(address string, key []byte, log *output) cluster.Config {
	return cluster.Config{
		Drivers: drivers.All,
		Key:     key,
		Memory:  &cluster.Memory{},
		NATS:    &cluster.NATS{URL: address},
		Logger:  slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug})),
	}
}

// The error comes before any connection.
func TestAMalformedNATSLoginIsNotRepeated(t *testing.T) {
	for _, special := range []string{"/", "#", "?", ",", " ", `"`, "%", `\`, "\n", "@,", "@/"} {
		for _, start := range []string{"nats://app:", "app:", "nats://127.0.0.1:1,tls://app:"} {
			for _, key := range [][]byte{nil, []byte(leaks.Secret("a cluster key"))} {
				var log output
				node, err := cluster.Start(natsNode(start+firstHalf+special+secondHalf+"@127.0.0.1:1", key, &log))
				if err == nil {
					node.Close()
				}
				if err == nil || !strings.Contains(err.Error(), "percent-encode") {
					t.Errorf("%q after %s: got %v, want advice to percent-encode", special, start, err)
				}
				wantNoPassword(t, fmt.Sprint(err, log.String()))
			}
		}
	}
}

// Validate connects to nothing. Without a key, it refuses another machine.
func TestARefusedNATSAddressIsNamedWithoutItsLogin(t *testing.T) {
	for _, scheme := range []string{"", "nats://"} {
		err := natsNode(scheme+"app:"+firstHalf+"@nats.invalid:4222", nil, new(output)).Validate()
		if err == nil || !strings.Contains(err.Error(), " nats.invalid:4222 ") {
			t.Errorf("got %v, want an error that names the host", err)
		}
		wantNoPassword(t, fmt.Sprint(err))
	}
}

func TestTheLogOfANATSConnectionHasNoPassword(t *testing.T) {
	password := firstHalf + `/#?, "'@` + secondHalf
	broker := must(server.NewServer(&server.Options{
		Host: "127.0.0.1", Port: server.RANDOM_PORT, NoLog: true, NoSigs: true, Username: "app", Password: password,
	}))(t)
	broker.Start()
	defer broker.Shutdown()
	fixtures.Eventually(t, "a server that listens", func() bool { return broker.Addr() != nil })

	var log output
	start := func(password string) *cluster.Node {
		address := url.URL{Scheme: "nats", User: url.UserPassword("app", password), Host: broker.Addr().String()}
		encoded := strings.ReplaceAll(address.String(), ",", "%2C")
		node := must(cluster.Start(natsNode(encoded, nil, &log)))(t)
		t.Cleanup(func() { node.Close() })
		return node
	}
	admitted, refused := start(password), start(password+"wrong")
	isConnected := func() bool { return admitted.Status().Transports[0].Connected }

	fixtures.Eventually(t, "a connection", isConnected)
	fixtures.Eventually(t, "a logged refusal", func() bool {
		return strings.Contains(log.String(), "refuses the login")
	})
	broker.Shutdown()
	fixtures.Eventually(t, "a lost connection", func() bool { return !isConnected() })

	fmt.Fprintf(&log, "%+v %+v", admitted.Status(), refused.Status())
	admitted.Close()
	refused.Close()
	wantNoPassword(t, log.String())
}
