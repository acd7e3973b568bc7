package bench

// This file starts the calibration's APIs that are programs of their own. Each function returns the bench's flags.

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/sqltest"
)

// listening starts a program, and waits until it accepts connections at addr.
func listening(t *testing.T, addr string, cmd *exec.Cmd) {
	if cmd.Err != nil {
		t.Skip(cmd.Err)
	}
	launch.Start(t, filepath.Base(cmd.Path), cmd).Await("it listens", func() bool {
		conn, err := net.Dial("tcp", addr)
		return err == nil && conn.Close() == nil
	})
}

func apiFlag(addrs ...string) []string {
	return []string{"--api", "http://" + strings.Join(addrs, ",http://")}
}

func startREADMEReplicas(t *testing.T) (addrs []string) {
	database := sqltest.New(t, sqltest.Postgres)
	for range 3 {
		addr := launch.FreeAddr(t)
		cmd := exec.Command(launch.Example(t, "quickstart"))
		cmd.Env = []string{
			"ADDR=" + addr, "RESCIND_GOSSIP_BIND=" + launch.FreeAddr(t),
			"DATABASE_URL=" + database.URL(), "JWT_SECRET=" + string(secret),
		}
		listening(t, addr, cmd)
		addrs = append(addrs, addr)
	}
	return addrs
}

func startREADME(t *testing.T) []string { return apiFlag(startREADMEReplicas(t)...) }

const haproxyConfig = `
defaults
    mode http
    timeout connect 5s
    timeout client 30s
    timeout server 30s
listen api
    bind %s
    balance roundrobin
`

func startREADMEBehindHAProxy(t *testing.T) []string {
	addr := launch.FreeAddr(t)
	config := fmt.Sprintf(haproxyConfig, addr)
	for i, replica := range startREADMEReplicas(t) {
		config += fmt.Sprintf("    server replica%d %s\n", i, replica)
	}

	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	launch.Must(t, os.WriteFile(file, []byte(config), 0o600))
	listening(t, addr, exec.Command("haproxy", "-db", "-n", "1000", "-f", file))
	return apiFlag(addr)
}
