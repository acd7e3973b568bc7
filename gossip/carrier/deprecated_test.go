package carrier

import (
	"log/slog"
	"path/filepath"
	"testing"
	"time"
)

func TestNATSCarriesAMessage(t *testing.T) {
	quiet, received := slog.New(slog.DiscardHandler), make(chan string, 1)
	server, err := StartEmbedded(EmbeddedConfig{Logger: quiet})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Shutdown()
	cfg := NATSConfig{Cluster: "test", InProcess: server, Logger: quiet, Handler: func(_ string, msg []byte) {
		select {
		case received <- string(msg):
		default:
		}
	}}
	var sender *NATS
	for _, cfg.Node = range []Node{1, 2} {
		if sender, err = NewNATS(cfg); err != nil {
			t.Fatal(err)
		}
		defer sender.Close(t.Context())
	}
	cfg.CredsFile = filepath.Join(t.TempDir(), "missing")
	if n, err := NewNATS(cfg); err == nil {
		n.Close(t.Context())
		t.Error("CredsFile is ignored")
	}

	for repeat, deadline := time.Tick(10*time.Millisecond), time.After(time.Minute); ; {
		select {
		case <-repeat:
			sender.Send(1, []byte("hello"))
		case msg := <-received:
			if msg != "hello" {
				t.Errorf("received %q", msg)
			}
			return
		case <-deadline:
			t.Fatal("nothing arrives")
		}
	}
}
