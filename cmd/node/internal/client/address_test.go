package client

import (
	"net"
	"os"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

// clientFor makes a client from flags. It connects to nothing.
func clientFor(t *testing.T, args ...string) (*apiClient, error) {
	t.Helper()
	fs := pflag.NewFlagSet("test", pflag.ContinueOnError)
	flags := addClientFlags(fs, adminAddr)
	if err := fs.Parse(args); err != nil {
		t.Fatal(err)
	}
	return flags.newClient()
}

func TestAnotherMachineNeedsAScheme(t *testing.T) {
	others := []string{"node.invalid:9000", "node.invalid", "localhost.invalid:1", "[2001:db8::1]:1", "203.0.113.7:1"}
	for _, addr := range others {
		if _, err := clientFor(t, "--addr", addr); err == nil || !strings.Contains(err.Error(), "--addr http://"+addr) {
			t.Errorf("%s: got %v, want advice to add a scheme", addr, err)
		}
		for _, scheme := range []string{"http://", "https://"} {
			if c, err := clientFor(t, "--addr", scheme+addr); err != nil || c.base != scheme+addr {
				t.Errorf("%s%s is not used: %v", scheme, addr, err)
			}
		}
		if _, err := baseURL(addr, false); err != nil {
			t.Errorf("a probe, which sends no token, may not ask %s: %v", addr, err)
		}
	}

	t.Setenv(adminAddr, "node.invalid:9000")
	if _, err := clientFor(t); err == nil {
		t.Errorf("another machine in %s needs no scheme", adminAddr)
	}
}

func TestThisMachineNeedsNoScheme(t *testing.T) {
	hosts := []string{"", "localhost", "127.0.0.2", "::1", "0.0.0.0"}
	if name, err := os.Hostname(); err == nil {
		hosts = append(hosts, name)
	}
	own, _ := net.InterfaceAddrs()
	for _, a := range own {
		if network, isIP := a.(*net.IPNet); isIP {
			hosts = append(hosts, network.IP.String())
		}
	}

	for _, host := range hosts {
		addr := net.JoinHostPort(host, "9000")
		if c, err := clientFor(t, "--addr", addr); err != nil || c.base != "http://"+addr {
			t.Errorf("%s is not used: %v", addr, err)
		}
	}
}

func TestAnAddressNeedsAHost(t *testing.T) {
	for _, addr := range []string{"https://", "localhost:port"} {
		if _, err := baseURL(addr, true); err == nil || !strings.Contains(err.Error(), "use host:port or a URL") {
			t.Errorf("%s: got %v, want advice on the form of an address", addr, err)
		}
	}
}
