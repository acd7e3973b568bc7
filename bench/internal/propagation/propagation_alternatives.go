package propagation

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"net"
	"os"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"golang.org/x/sync/errgroup"

	"rescind/bench/internal/fixture"
)

// alternativeMessage is the size of the alternatives' messages, which is that of an unencrypted revocation.
const alternativeMessage = 64

// alternative connects nodes without Rescind. Every other node passes a message that one node sends to receive.
type alternative func(
	ctx context.Context, f *fixture.Fixture, nodes int, receive func(to int, msg []byte),
) (sender, error)

type sender func(from int, msg []byte) error

// measure measures from the sending of each message to its receipt by every other node.
func (connect alternative) measure(ctx context.Context, nodes int, l Workload) (*Round, error) {
	warmUp := l.Count(l.WarmUp)
	c := NewRound(warmUp+l.Count(l.Duration), nodes, nodes, l.Timeout)
	err := fixture.With("", func(f *fixture.Fixture) error {
		send, err := connect(ctx, f, nodes, func(to int, msg []byte) {
			if len(msg) == alternativeMessage && binary.BigEndian.Uint64(msg) < uint64(len(c.Trips)) {
				c.Arrive(int(binary.BigEndian.Uint64(msg)), to)
			}
		})
		if err != nil {
			return err
		}
		return c.Run(ctx, l.Rate, func(i, from int) error {
			msg := make([]byte, alternativeMessage)
			binary.BigEndian.PutUint64(msg, uint64(i))
			c.Call(i)
			return send(from, msg)
		})
	})
	return &Round{Timeout: c.Timeout, Trips: c.Trips[warmUp:]}, err
}

// synced adds the minimum cost of durability. The sender appends each message to a file and syncs it after sending.
// Each receiver does the same for the messages of one millisecond. No arrival waits for a sync, but the syncs use the
// same CPUs.
func (connect alternative) synced(ctx context.Context, f *fixture.Fixture, nodes int, receive func(int, []byte)) (
	sender, error,
) {
	ctx, stop := context.WithCancel(ctx)
	var writing errgroup.Group
	f.DeferErr(writing.Wait)
	f.Defer(stop)
	pending := make([]chan time.Duration, nodes) // how long the next write may wait
	for i := range pending {
		pending[i] = make(chan time.Duration, 1)
		writing.Go(func() error { return keepSyncing(ctx, f.Dir, pending[i]) })
	}
	write := func(node int, within time.Duration) {
		select {
		case pending[node] <- within:
		default: // it shares the next sync
		}
	}
	send, err := connect(ctx, f, nodes, func(to int, msg []byte) {
		receive(to, msg)
		write(to, time.Millisecond)
	})
	return func(from int, msg []byte) error {
		defer write(from, 0)
		return send(from, msg)
	}, err
}

func keepSyncing(ctx context.Context, dir string, pending chan time.Duration) error {
	file, err := os.CreateTemp(dir, "log")
	if err != nil {
		return err
	}
	defer file.Close()
	for {
		select {
		case <-ctx.Done():
			return nil
		case within := <-pending:
			time.Sleep(within)
		}
		if len(pending) > 0 {
			<-pending // This write also covers the messages that have arrived meanwhile.
		}
		_, err := file.Write(make([]byte, alternativeMessage))
		if err := cmp.Or(err, file.Sync()); err != nil {
			return err
		}
	}
}

// rawNATS gives each node a TCP connection to a server in this process. As in Rescind, a node does not receive its own
// messages.
func rawNATS(_ context.Context, f *fixture.Fixture, nodes int, receive func(int, []byte)) (sender, error) {
	url, err := f.NATS(&server.Options{})
	if err != nil {
		return nil, err
	}
	conns := make([]*nats.Conn, nodes)
	for i := range conns {
		if conns[i], err = nats.Connect(url, nats.NoEcho()); err != nil {
			return nil, err
		}
		f.Defer(conns[i].Close)
		_, err := conns[i].Subscribe("measured", func(m *nats.Msg) { receive(i, m.Data) })
		if err := errors.Join(err, conns[i].Flush()); err != nil {
			return nil, err
		}
	}
	return func(from int, msg []byte) error { return conns[from].Publish("measured", msg) }, nil
}

// bareUDP sends a datagram to each other node, one after the other.
func bareUDP(_ context.Context, f *fixture.Fixture, nodes int, receive func(int, []byte)) (_ sender, err error) {
	var reading sync.WaitGroup
	f.Defer(reading.Wait)
	conns := make([]*net.UDPConn, nodes)
	for i := range conns {
		if conns[i], err = net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)}); err != nil {
			return nil, err
		}
		f.DeferErr(conns[i].Close)
		_ = conns[i].SetReadBuffer(2 << 20) // as much as memberlist asks for; what overflows counts as lost
		reading.Go(func() {
			msg := make([]byte, alternativeMessage)
			for n, err := conns[i].Read(msg); err == nil; n, err = conns[i].Read(msg) {
				receive(i, msg[:n])
			}
		})
	}
	return func(from int, msg []byte) (err error) {
		for to, conn := range conns {
			if to != from && err == nil {
				_, err = conns[from].WriteTo(msg, conn.LocalAddr())
			}
		}
		return err
	}, nil
}
