package faults

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"strings"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/remote"
	"rescind/bench/internal/report"
	"rescind/gossip/transport/embedded"
	"rescind/internal/testing/netfault"
	"rescind/internal/testing/proc"
)

// The nodes of bench faults. What goes wrong happens to the first two, of which one
// serves and one rejects while it is stale.
const (
	faultNodes = 4
	faultNATS  = faultNodes // the host of the NATS server
	serving    = 0
	rejecting  = 1
)

var nodeNames = [faultNodes]string{"n1", "n2", "n3", "n4"}

// site is a cluster of processes, each on a host of its own where namespaces
// can be made, else all on loopback.
type site struct {
	hosts   *netfault.Network // nil on loopback
	nodes   [faultNodes]*fixture.Service
	broker  *fixture.Service
	remotes [faultNodes]*remote.Node
}

// start starts the processes, and waits only until they listen: the nodes become ready together.
func (s *site) start(ctx context.Context, f *fixture.Fixture, files *proc.NodeFiles, set settings) (err error) {
	var addrs [faultNodes + 1]string // of memberlist on each node, and of NATS
	for host := range addrs {
		if s.hosts != nil {
			addrs[host] = s.hosts.Address(host) + ":7946"
		} else if addrs[host], err = proc.FreeAddr(); err != nil {
			return err
		}
	}
	s.broker, err = f.Service(ctx, fixture.Service{
		Name: "NATS", Addr: addrs[faultNATS],
		Command: func(addr string) *exec.Cmd { return s.command(faultNATS, fixture.Self("faults-nats", addr).Args) },
		Ready:   s.listens(faultNATS),
	})
	if err != nil {
		return err
	}
	for i, name := range nodeNames {
		flags := []string{"--gossip.bind", addrs[i], "--gossip.join", strings.Join(addrs[:faultNodes], ",")}
		flags = append(flags, "--nats.url", "nats://"+s.broker.Addr)
		if i == rejecting {
			flags = append(flags, "--checks.on-stale", "reject", "--checks.max-staleness", set.reject.String())
		}
		command := func(addr string) *exec.Cmd { return s.command(i, files.Command(name, addr, flags...)) }
		s.nodes[i], err = f.Service(ctx, fixture.Service{Name: name, Command: command, Ready: s.listens(i)})
		if err != nil {
			return err
		}
		// Connections enter a node by its own loopback, which no fault touches.
		dial := func(ctx context.Context, _, addr string) (net.Conn, error) { return s.dial(ctx, i, addr) }
		s.remotes[i] = remote.At(s.nodes[i].Addr, files.Admin)
		s.remotes[i].Client.Transport = &http.Transport{
			MaxIdleConnsPerHost: 64, IdleConnTimeout: remote.IdleTimeout, DialContext: dial,
		}
		s.remotes[i].Client.Timeout = set.hold + 10*time.Second
	}
	return nil
}

func (s *site) dial(ctx context.Context, host int, addr string) (net.Conn, error) {
	if s.hosts != nil {
		return s.hosts.Dial(ctx, host, addr)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

func (s *site) listens(host int) func(context.Context, string) bool {
	return func(ctx context.Context, addr string) bool {
		conn, err := s.dial(ctx, host, addr)
		return err == nil && conn.Close() == nil
	}
}

func (s *site) command(host int, args []string) *exec.Cmd {
	if s.hosts != nil {
		return s.hosts.Command(host, args...)
	}
	return exec.Command(args[0], args[1:]...)
}

// part cuts the hosts off from all others, one-way each way.
func (s *site) part(hosts ...int) error {
	var errs []error
	for _, h := range hosts {
		for other := range faultNodes + 1 {
			if other != h {
				errs = append(errs, s.hosts.Deafen(h, other), s.hosts.Deafen(other, h))
			}
		}
	}
	return errors.Join(errs...)
}

// RunNATS is the NATS server of bench faults, a process of its own.
func RunNATS(ctx context.Context, args []string, _ *report.Result) error {
	if len(args) != 1 {
		return errors.New("only bench faults starts this command")
	}
	server, err := embedded.Start(embedded.Config{Listen: args[0], AllowRemote: true, Logger: fixture.Quiet})
	if err != nil {
		return fmt.Errorf("start the NATS server: %w", err)
	}
	<-ctx.Done()
	server.Shutdown()
	return nil
}
