package database

import (
	"errors"
	"fmt"
	"net"
	"sync"

	"github.com/go-sql-driver/mysql"

	"rescind/cmd/node/e2e/internal/api"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

// countConnectErrors makes MariaDB block a machine after that many logins that were given up. The server counts none
// from 127.0.0.1, none with skip_name_resolve, and none of an address about which DNS gives no answer.
func countConnectErrors(d *site.Database, limit int) {
	denyAllNames(d.Machine)
	d.Inside(func() error {
		return d.Server.RestartWith("--disable-skip-name-resolve", fmt.Sprint("--max-connect-errors=", limit))
	})

	_, port, err := net.SplitHostPort(d.Server.Addr)
	d.Site.Must(err)
	d.SetTable("publish", fmt.Sprintf( // Unlike Publish, this rule leaves the client's address as it is.
		"chain to {\ntype nat hook prerouting priority -100\ntcp dport %s dnat ip to %s\n}", port, d.Server.Addr))

	if !blocksHosts(d, net.JoinHostPort(d.IP, port), limit) {
		d.Site.T.Skip("no site: the server does not count the logins that are given up")
	}
}

// abortedLogins returns how many logins have failed since the server's start. It is 0 for PostgreSQL.
func abortedLogins(d *site.Database) (count int) {
	if d.Server.Kind == sqltest.MariaDB {
		_, err := fmt.Sscanf(d.SQL("SHOW GLOBAL STATUS LIKE 'Aborted_connects'"), "Aborted_connects %d", &count)
		d.Site.Must(err)
	}
	return count
}

// denyAllNames answers every DNS query of the machine, whatever its server's address, with "no such name".
func denyAllNames(m *site.Machine) {
	const (
		headerSize = 12
		isResponse = 0x80
		noSuchName = 0x83 // The byte also says that recursion is available.
	)

	m.Configure("route add local default dev lo table main")
	var socket net.PacketConn
	m.Inside(func() (err error) {
		socket, err = net.ListenPacket("udp4", ":53")
		return err
	})

	var server sync.WaitGroup
	m.Site.T.Cleanup(func() {
		socket.Close()
		server.Wait()
	})
	server.Go(func() {
		message := make([]byte, 512)
		for {
			size, client, err := socket.ReadFrom(message)
			if err != nil {
				return
			}
			if size >= headerSize {
				message[2] |= isResponse
				message[3] = noSuchName
				_, _ = socket.WriteTo(message[:size], client) // The client asks again.
			}
		}
	})
}

// blocksHosts reports whether a new machine gets itself blocked by giving up its logins.
func blocksHosts(d *site.Database, addr string, limit int) bool {
	const hostIsBlocked = 1129
	s := d.Site
	m := s.AddMachine()
	for range 2 * limit {
		conn, err := m.Dial(s.T.Context(), "tcp", addr)
		s.Must(err)
		_, _ = conn.Read(make([]byte, 1)) // The greeting shows that the server has taken the connection.
		conn.Close()
	}

	err := openPoolAt(m, layout{driver: api.MySQL, size: 1}).PingContext(fixtures.PatientContext(s.T))
	refusal, isRefused := errors.AsType[*mysql.MySQLError](err)
	return isRefused && refusal.Number == hostIsBlocked
}
