package transport

import (
	"errors"
	"fmt"
	"sync"

	"rescind/internal/network/delivery"
)

const (
	// MaxDatagram is the size in bytes of the largest message that Memberlist sends as a datagram. Including
	// framing and encryption, the datagram stays below 1,400 bytes, which common tunnels and overlay networks do
	// not fragment.
	MaxDatagram = 1200

	maxName = 255 // maximum length of a member's name, which is part of its metadata
)

var (
	errTooLarge = fmt.Errorf("message is empty or larger than %d bytes", delivery.MaxMessage)
)

// sendable reports whether msg has a size that transports accept. It rejects empty messages, because Sealer.Seal
// returns nil when its input is too large.
func sendable(msg []byte) bool { return len(msg) > 0 && len(msg) <= delivery.MaxMessage }

func checkMembership(cluster, name string, handler delivery.Handler) error {
	switch {
	case cluster == "":
		return errors.New("the cluster's name is empty")
	case len(cluster) > delivery.MaxCluster:
		return fmt.Errorf("the cluster's name has %d bytes; at most %d are allowed", len(cluster), delivery.MaxCluster)
	case len(name) > maxName:
		return fmt.Errorf("the node's name has %d bytes; at most %d are allowed", len(name), maxName)
	case handler == nil:
		return errors.New("the handler is missing")
	}
	return nil
}

// gate stops calls to the handler once the transport is closed. It is needed because memberlist and the NATS client
// both have goroutines that briefly outlive their shutdown.
type gate struct {
	handler  delivery.Handler
	counters *counters

	mu   sync.RWMutex // mu is read-locked while the handler runs.
	shut bool
}

func (g *gate) deliver(via string, msg []byte) {
	g.mu.RLock()
	defer g.mu.RUnlock()
	if g.shut {
		return
	}
	g.counters.received(len(msg))
	g.handler(via, msg)
}

// close waits for running calls of the handler to return, and prevents further calls.
func (g *gate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shut = true
}

// signal wakes the receiver of ch, which has a capacity of 1. It never blocks.
func signal(ch chan<- struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}
