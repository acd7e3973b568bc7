package compare

// This file has the floor of bench replicas: a program that does only the I/O of a logout without a server.

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"

	"rescind/bench/internal/fixture"
	"rescind/internal/network/udp"
)

// The first byte of a datagram says what it is. A token ID follows.
const (
	floorLogout = 'l'
	floorAck    = 'k'
)

// floorNode sends each logout to every peer in one plain datagram, and waits until all have answered. It has
// no encryption, heartbeats or repair.
type floorNode struct {
	arrivalMap
	conn    *net.UDPConn
	peers   []netip.AddrPort
	waiting sync.Map // It maps a token ID to a channel, which gets one value for each acknowledgement.
}

// startFloor prepares a fixed number of replicas, because each must know the addresses of all others.
func startFloor(_ context.Context, f *fixture.Fixture, replicas int) (*deployment, error) {
	addrs, err := freeAddrs(replicas)
	return &deployment{f: f, nextArgs: func() ([]string, error) {
		addrs = slices.Concat(addrs[1:], addrs[:1])
		peers, err := distantAddrs(f, addrs[1:])
		return append([]string{floorList, addrs[0]}, peers...), err
	}}, err
}

// openFloorNode listens at the first address. The others are those of its peers.
func openFloorNode(f *fixture.Fixture, addrs []string) (_ *floorNode, err error) {
	all := make([]netip.AddrPort, len(addrs))
	for i, addr := range addrs {
		if all[i], err = netip.ParseAddrPort(addr); err != nil {
			return nil, err
		}
	}
	n := &floorNode{peers: all[1:]}
	if n.conn, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(all[0])); err != nil {
		return nil, err
	}
	var receiving sync.WaitGroup
	receiving.Go(n.receive)
	f.Defer(receiving.Wait)
	f.DeferErr(n.conn.Close)
	return n, nil
}

// receive handles datagrams until the socket is closed.
func (n *floorNode) receive() {
	buf, reader, writer := make([]byte, 1500), udp.NewReader(n.conn), udp.NewWriter(n.conn)
	defer writer.Close()
	for {
		size, from, err := reader.Read(buf)
		if err != nil || size == 0 {
			return
		}
		switch id := string(buf[1:size]); buf[0] {
		case floorLogout:
			n.add(id)
			buf[0] = floorAck
			// A lost acknowledgement counts as a failed logout.
			writer.WriteAll(buf[:size], []netip.AddrPort{from}, func(netip.AddrPort, error) {})
		case floorAck:
			if acked, ok := n.waiting.Load(id); ok {
				acked.(chan struct{}) <- struct{}{}
			}
		}
	}
}

func (n *floorNode) logout(ctx context.Context, id string) error {
	n.add(id)
	acked := make(chan struct{}, len(n.peers))
	n.waiting.Store(id, acked)
	defer n.waiting.Delete(id)
	var err error
	writer, failed := udp.NewWriter(n.conn), func(_ netip.AddrPort, cause error) { err = cause }
	defer writer.Close()
	writer.WriteAll(append([]byte{floorLogout}, id...), n.peers, failed)
	if err != nil {
		return err
	}
	for range n.peers {
		select {
		case <-acked:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
