package site

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"rescind/cmd/node/e2e/internal/api"
	"rescind/internal/testing/netfault"
	"rescind/internal/testing/proc"
	"rescind/internal/testing/sqltest"
)

// UsualDrivers holds the driver that the API uses for each kind of server, unless Node.API names another.
var UsualDrivers = map[sqltest.Kind]string{sqltest.Postgres: api.Pgx, sqltest.MariaDB: api.MySQL}

// Database is the database of a site. Its servers listen on the loopback interface of its machine. In a namespace, the
// nodes connect to one address of that machine, which forwards to the primary.
type Database struct {
	*Machine
	*sqltest.Database // A failover replaces this field.

	// The nodes connect with NodeDSN or NodeURL. A failover changes neither.
	NodeDSN, NodeURL string

	port uint16
}

func (s *Site) startDatabase(kind sqltest.Kind) *Database {
	d := &Database{Machine: s.AddMachine()}
	server := d.StartServer(kind)
	var err error
	d.Database, err = server.NewDatabase()
	s.Must(err)
	d.NodeDSN = d.DSN()
	d.NodeURL = d.URL()
	if s.Network == nil {
		return d
	}

	d.port = portOf(server.Addr)
	d.NodeDSN = strings.Replace(d.NodeDSN, "127.0.0.1", d.IP, 1)
	d.NodeURL = strings.Replace(d.NodeURL, "127.0.0.1", d.IP, 1)
	d.Inside(func() error { return os.WriteFile("/proc/sys/net/ipv4/conf/eth0/route_localnet", []byte("1"), 0) })
	d.Publish(server.Addr)
	return d
}

// StartServer starts another server on the database's machine. It skips the test if the server is not installed.
func (d *Database) StartServer(kind sqltest.Kind) *sqltest.Server {
	var server *sqltest.Server
	var err error
	d.Inside(func() error {
		server, err = sqltest.Start(kind)
		return nil
	})
	if missing, ok := errors.AsType[*proc.Missing](err); ok {
		d.Site.T.Skip("no site: ", missing)
	}
	d.Site.Must(err)
	d.Site.T.Cleanup(server.Stop)
	return server
}

// Crash ends the primary without letting it save anything.
func (d *Database) Crash() { d.Server.Crash() }

// Restart starts the primary again after Crash, and waits until it answers.
func (d *Database) Restart() { d.Inside(d.Server.Restart) }

// SQL runs statements as the database's administrator, and returns their rows. The test stops if a statement fails.
func (d *Database) SQL(statements string) string {
	d.Site.T.Helper()
	rows, err := d.Admin(statements)
	d.Site.Must(err)
	return rows
}

// Publish forwards the nodes' new connections to a loopback address of the machine. Open connections stay as they are.
func (d *Database) Publish(addr string) {
	d.SetTable("publish", fmt.Sprintf(
		"chain to {\ntype nat hook prerouting priority -100\ntcp dport %d dnat ip to %s\n}\n"+
			"chain from {\ntype nat hook input priority 100\ntcp dport %d snat ip to 127.0.0.1\n}",
		d.port, addr, portOf(addr)))
}

// Delay makes the nodes' new connections take the given time in each direction.
func (d *Database) Delay(delay time.Duration) {
	config := netfault.Config{
		To:    d.Server.Addr,
		Delay: delay,
		Dial:  func(ctx context.Context, addr string) (net.Conn, error) { return d.Dial(ctx, "tcp", addr) },
	}
	var link *netfault.Link
	d.Inside(func() (err error) {
		link, err = netfault.NewLink(config)
		return err
	})
	d.Site.T.Cleanup(link.Close)
	d.Publish(link.Addr())
}

// Silence drops all packets between the present primary and the nodes for good, so that no connection is reset.
func (d *Database) Silence() {
	d.SetTable("silence", fmt.Sprintf(
		"chain in {\ntype filter hook input priority 0\niif eth0 tcp dport %d drop\n}\n"+
			"chain out {\ntype filter hook output priority 0\nip daddr != 127.0.0.1 tcp sport %[1]d drop\n}",
		portOf(d.Server.Addr)))
}
