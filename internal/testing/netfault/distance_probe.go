package netfault

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	probes = 15

	// probePatience is how much longer than their delays all probes of one protocol may take.
	probePatience = time.Minute
)

// Measure returns the round trips that a byte really takes, by TCP and by UDP. They exceed the round trip of
// NewDistance by the time that the machine needs to wake the goroutines and to pass the byte on. Each is the shortest
// of several probes, because a moment of noise would otherwise flatter every time that is divided by it.
func (d *Distance) Measure() (tcp, udp time.Duration, err error) {
	tcp, err1 := d.measureTCP()
	udp, err2 := d.measureUDP()
	if err := errors.Join(err1, err2); err != nil {
		return 0, 0, fmt.Errorf("measure the round trip: %w", err)
	}
	return tcp, udp, nil
}

func (d *Distance) measureTCP() (time.Duration, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	var echoing sync.WaitGroup
	defer echoing.Wait()
	defer listener.Close()
	echoing.Go(func() {
		if conn, err := listener.Accept(); err == nil {
			defer conn.Close()
			_, _ = io.Copy(conn, conn) // The prober reports a failure.
		}
	})

	addr, err := d.Addr(listener.Addr().String())
	if err != nil {
		return 0, err
	}
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	return d.probe(conn)
}

func (d *Distance) measureUDP() (time.Duration, error) {
	server, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	var echoing sync.WaitGroup
	defer echoing.Wait()
	defer server.Close()
	echoing.Go(func() { echoDatagrams(server) })

	conn, err := d.dialUDP(server.LocalAddr().String())
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	return d.probe(conn)
}

// dialUDP returns a socket that has a distant address, and is connected to the distant address of listening.
func (d *Distance) dialUDP(listening string) (net.Conn, error) {
	addr, err := d.Addr(listening)
	if err != nil {
		return nil, err
	}
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.MustParseAddrPort(addr)))
	if err != nil {
		return nil, err
	}
	if _, err := d.Addr(conn.LocalAddr().String()); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

// echoDatagrams returns each datagram to its source, until the socket is closed.
func echoDatagrams(socket net.PacketConn) {
	buf := make([]byte, maxDatagramSize)
	for {
		n, source, err := socket.ReadFrom(buf)
		if err != nil {
			return
		}
		_, _ = socket.WriteTo(buf[:n], source) // The prober reports a failure.
	}
}

// probe returns the shortest time until a byte comes back.
func (d *Distance) probe(conn net.Conn) (time.Duration, error) {
	if err := conn.SetDeadline(time.Now().Add(probes*2*d.delay + probePatience)); err != nil {
		return 0, err
	}
	times := make([]time.Duration, probes)
	message := make([]byte, 1)
	for i := range times {
		began := time.Now()
		if _, err := conn.Write(message); err != nil {
			return 0, err
		}
		if _, err := conn.Read(message); err != nil {
			return 0, err
		}
		times[i] = time.Since(began)
	}
	return slices.Min(times), nil
}
