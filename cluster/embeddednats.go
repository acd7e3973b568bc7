package cluster

import (
	"cmp"
	"fmt"
	"log/slog"
	"path/filepath"
)

// NATSServer is an embedded NATS server that starts and stops with its node.
type NATSServer interface {
	// Addr returns the host:port on which the server will listen.
	Addr() string

	// Start starts the server and returns once clients can connect at url. If storeDir is set, the server enables
	// JetStream and syncs every write. Unless allowRemote is true, it refuses to listen on a non-loopback address.
	Start(storeDir string, allowRemote bool, log *slog.Logger) (url string, stop func(), err error)
}

// NATSURL returns the URL of the embedded NATS server, or "" if there is none.
func (n *Node) NATSURL() string {
	if n.natsServer == nil {
		return ""
	}
	return n.natsServer.url
}

// natsClientURL returns the URL that the node's NATS clients connect to: the configured URL, or else the embedded
// server's.
func (n *Node) natsClientURL() string {
	if n.cfg.NATS == nil {
		return ""
	}
	return cmp.Or(n.cfg.NATS.URL, n.NATSURL())
}

// embeddedNATS is the NATS server that runs inside the node's process.
type embeddedNATS struct {
	url  string
	stop func()
}

// startEmbeddedNATS starts the server that Config.NATS.Embed describes. It returns nil if there is none.
func startEmbeddedNATS(cfg Config, log *slog.Logger) (*embeddedNATS, error) {
	if cfg.NATS == nil || cfg.NATS.Embed == nil {
		return nil, nil
	}
	var storeDir string
	if cfg.usesJetStream() {
		// JetStream keeps all its data here, including the stream of Config.SharedLog. The name "one-time" is too
		// narrow, but must stay because existing installations have their data under it.
		storeDir = filepath.Join(cfg.DataDir, "one-time")
	}
	url, stop, err := cfg.NATS.Embed.Start(storeDir, len(cfg.Key) > 0, log)
	if err != nil {
		return nil, fmt.Errorf("start the embedded NATS server: %w", err)
	}
	return &embeddedNATS{url: url, stop: stop}, nil
}

func (e *embeddedNATS) close() {
	if e != nil {
		e.stop()
	}
}
