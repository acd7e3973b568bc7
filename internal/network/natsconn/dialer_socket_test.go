package natsconn_test

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"path/filepath"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"rescind/internal/network/natsconn"
	"rescind/internal/testing/fixtures"
)

func TestEveryProtocolCarriesSmallAndLargeMessages(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	fixtures.WriteServerCertificate(t, dir, 1)
	caFile := filepath.Join(dir, "cert.pem")
	certificate, err := tls.LoadX509KeyPair(caFile, filepath.Join(dir, "key.pem"))
	if err != nil {
		t.Fatal(err)
	}

	plain := serveWithWebSocket(t, nil)
	secure := serveWithWebSocket(t, &tls.Config{Certificates: []tls.Certificate{certificate}})
	for name, dialer := range map[string]*natsconn.Dialer{
		"TCP":                {URL: plain.ClientURL()},
		"WebSocket":          {URL: plain.WebsocketURL()},
		"TLS":                {URL: secure.ClientURL(), Login: natsconn.Login{CAFile: caFile}},
		"WebSocket with TLS": {URL: secure.WebsocketURL(), Login: natsconn.Login{CAFile: caFile}},
	} {
		t.Run(name, func(t *testing.T) { expectEchoes(t, dialer) })
	}
}

// serveWithWebSocket starts a server that also takes WebSockets. If config is nil, neither port has TLS.
func serveWithWebSocket(t *testing.T, config *tls.Config) *server.Server {
	s, err := server.NewServer(&server.Options{
		Host: "127.0.0.1", Port: server.RANDOM_PORT, NoLog: true, NoSigs: true,
		TLSConfig: config, TLSTimeout: fixtures.Patience.Seconds(),
		Websocket: server.WebsocketOpts{
			Host: "127.0.0.1", Port: server.RANDOM_PORT, TLSConfig: config, NoTLS: config == nil,
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	t.Cleanup(s.WaitForShutdown)
	t.Cleanup(s.Shutdown)
	if !s.ReadyForConnections(fixtures.Patience) {
		t.Fatal("the NATS server does not start")
	}
	return s
}

// expectEchoes publishes messages, and expects each back at the same connection.
func expectEchoes(t *testing.T, dialer *natsconn.Dialer) {
	conn, hangUp, err := dialer.ConnectOnce(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer hangUp()
	echoes, err := conn.SubscribeSync("echo")
	if err != nil {
		t.Fatal(err)
	}

	for _, size := range []int{1, 1_000_000, 100} {
		sent := make([]byte, size)
		rand.Read(sent)
		if err := conn.Publish("echo", sent); err != nil {
			t.Fatal(err)
		}
		if got, err := echoes.NextMsg(fixtures.Patience); err != nil || !bytes.Equal(got.Data, sent) {
			t.Fatalf("a message of %d bytes has not come back as it was; the error is %v", size, err)
		}
	}
}
