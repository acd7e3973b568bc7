package cluster

import (
	"context"
	"errors"
	"time"

	"rescind/internal/base/retry"
	"rescind/internal/network/delivery"
	"rescind/internal/protocol/survey"
)

// This file adds NATS to the network of virtualnet_test.go.

// virtualNATSServer passes messages between its clients. It has no JetStream.
type virtualNATSServer struct {
	url     string
	id      uint32
	clients map[*virtualNATS]bool
}

func startVirtualNATS(address string) *virtualNATSServer {
	virtualNet.Lock()
	defer virtualNet.Unlock()
	virtualNet.addresses++
	s := &virtualNATSServer{
		url: "nats://" + virtualAddr(address), id: uint32(virtualNet.addresses), clients: map[*virtualNATS]bool{},
	}
	virtualNet.servers[s.url] = s
	return s
}

func (s *virtualNATSServer) ClientURL() string { return s.url }

func (s *virtualNATSServer) Shutdown() {
	virtualNet.Lock()
	defer virtualNet.Unlock()
	if virtualNet.servers[s.url] == s {
		delete(virtualNet.servers, s.url)
	}
	for c := range s.clients {
		c.server = nil
		c.OnChange()
	}
	clear(s.clients)
}

// virtualNATS is a NATSClient.
type virtualNATS struct {
	virtualPort
	url string

	server      *virtualNATSServer // The pointer is nil while the client is disconnected.
	serverID    uint32
	connectedAt time.Time
	unicasts    int // This many messages were addressed to this client alone.
}

func openVirtualNATS(e delivery.Endpoint, url string, _ *NATS) (delivery.NATSClient, error) {
	c := &virtualNATS{url: url}
	c.open(e)
	c.connect()
	c.running.Go(func() {
		for retry.Pause(c.ctx, virtualRetry) {
			c.connect()
		}
	})
	return c, nil
}

func (c *virtualNATS) connect() {
	virtualNet.Lock()
	defer virtualNet.Unlock()
	server := virtualNet.servers[c.url]
	if c.server != nil || server == nil || c.ctx.Err() != nil {
		return
	}
	c.server, c.serverID, c.connectedAt = server, server.id, time.Now()
	server.clients[c] = true
	c.OnChange()
}

func (*virtualNATS) Name() string           { return "nats" }
func (c *virtualNATS) Broadcast(msg []byte) { c.Send(0, msg) }

func (c *virtualNATS) Send(to delivery.Node, msg []byte) bool {
	virtualNet.Lock()
	defer virtualNet.Unlock()
	if c.server == nil {
		return false
	}
	for other := range c.server.clients {
		isAddressed := to == 0 || other.Node == to
		if other != c && other.Cluster == c.Cluster && isAddressed {
			c.sendTo(&other.virtualPort, c.Name(), msg)
			if to != 0 {
				other.unicasts++
			}
		}
	}
	return true
}

func (c *virtualNATS) Limit(delivery.Node) int { return c.Status().Largest }

func (c *virtualNATS) Status() delivery.Status {
	virtualNet.Lock()
	defer virtualNet.Unlock()
	s := c.status
	s.Name, s.Address = c.Name(), c.url
	if c.server == nil {
		s.LastError = errRefused.Error()
		return s
	}
	s.Connected, s.Largest = true, delivery.MaxMessage
	s.Alone = s.Received == 0 && time.Since(c.connectedAt) >= 2*time.Second
	return s
}

func (c *virtualNATS) Server() survey.NATSServer {
	virtualNet.Lock()
	defer virtualNet.Unlock()
	return survey.NATSServer{ID: c.serverID, IsAlone: true}
}

func (*virtualNATS) MoveTo(context.Context, survey.NATSServer) {}

// Survey succeeds once the connection has been up for three seconds.
func (c *virtualNATS) Survey(ctx context.Context) (err error) {
	var since time.Time
	withVirtualNet(func() { since = c.connectedAt })
	if !retry.Pause(ctx, time.Until(since.Add(3*time.Second))) {
		return ctx.Err()
	}

	virtualNet.Lock()
	defer virtualNet.Unlock()
	if c.server == nil || c.isCut || c.isDeaf || c.connectedAt != since {
		return errors.New("there is no working connection to a NATS server")
	}
	return nil
}

func (c *virtualNATS) Close(context.Context) error {
	withVirtualNet(func() {
		c.stop()
		if c.server != nil {
			delete(c.server.clients, c)
			c.server = nil
		}
	})
	c.running.Wait()
	return nil
}
