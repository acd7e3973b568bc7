package transport

import (
	"context"
	"hash/crc32"
	"time"

	"github.com/nats-io/nats.go"

	"rescind/internal/base/retry"
	"rescind/internal/protocol/survey"
)

const (
	// maxMoves limits the reconnections of one call of MoveTo. If a load balancer chooses among three servers at
	// random, about one call in 650 still misses the wanted server.
	maxMoves = 16

	// moveWithin limits the duration of MoveTo. A server that does not answer takes natsconn.DialTimeout.
	moveWithin = 3 * time.Second
)

// Server returns the server to which this node was connected last, or the zero value.
func (n *NATS) Server() survey.NATSServer {
	var server survey.NATSServer
	if last := n.link.identity.Load(); last != nil {
		server = *last
	}
	server.HasOthers = server.HasOthers || n.link.spansServers.Load()
	server.IsAlone = server.IsAlone && !server.HasOthers
	return server
}

// identify describes the server of conn. ok is false if the connection was lost meanwhile.
func identify(conn *nats.Conn) (server survey.NATSServer, ok bool) {
	id := conn.ConnectedServerId()
	server.ID = crc32.ChecksumIEEE([]byte(id))
	server.IsAlone = conn.ConnectedClusterName() == ""
	server.HasOthers = len(conn.Servers()) > 1
	if name := conn.ConnectedServerName(); name != id { // A server without a name reports its ID.
		server.Name = name
	}
	return server, id != "" && id == conn.ConnectedServerId()
}

// MoveTo reconnects until this node is connected to the given server, or has tried for a while. The NATS client tries
// its servers in turn, and a name or a load balancer may lead to another server each time.
func (n *NATS) MoveTo(ctx context.Context, server survey.NATSServer) {
	ctx, cancel := context.WithTimeout(ctx, moveWithin)
	defer cancel()
	for range maxMoves {
		if !n.link.up.Load() || n.Server().Is(server) {
			return
		}
		before := n.link.identity.Load()
		_ = n.conn.Load().ForceReconnect() // It fails only for a closed connection, which NATS.reopen replaces.
		for n.link.identity.Load() == before || !n.link.up.Load() {
			if !retry.Pause(ctx, 5*time.Millisecond) {
				return
			}
		}
	}
}
