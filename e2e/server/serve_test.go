package server

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
)

// TestServe runs three processes with each transport. All refuse a token that was logged out at one, also after all
// were killed at once.
func TestServe(t *testing.T) {
	t.Parallel()
	for mode, config := range map[string]site.Config{
		"both":     {Gossip: true, NATS: true},
		"gossip":   {Gossip: true},
		"nats":     {NATS: true},
		"embedded": {Env: []string{"RESCIND_NATS_URL=nats://" + launch.FreeAddr(t)}},
	} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 3, config)
			c.NameMembers(c.nodes...)
			if mode == "embedded" {
				c.nodes[0].Args = []string{"--nats.embedded"}
			}
			c.Run(c.nodes...)

			phone := c.newSession("ada")
			laptop := c.newSession("ada")
			c.AwaitStatus(phone, http.StatusOK, c.nodes...)
			c.logOut(c.nodes[0], phone, "")
			c.AwaitStatus(laptop, http.StatusOK, c.nodes...)

			if mode == "both" { // Nothing is lost without NATS, and the nodes notice its return.
				c.NATS[0].Kill()
				c.logOut(c.nodes[1], c.newSession("ada"), "")
				c.NATS[0].Start()
				c.awaitReply(c.nodes[2], "GET /metrics", "", http.StatusOK,
					`rescind_transport_connected{transport="nats"} 1`)
			}

			c.Kill(c.nodes...)
			c.Run(c.nodes...) // The judge hears the nodes while they start.
			for _, token := range c.Ended() {
				c.AwaitStatus(token, http.StatusUnauthorized, c.nodes...)
			}
			c.AwaitStatus(laptop, http.StatusOK, c.nodes...)
			for _, n := range c.nodes {
				n.Stop()
			}
		})
	}
}

// TestServeInMemory runs two processes with the memory store, whose working, home and temporary directory it watches.
func TestServeInMemory(t *testing.T) {
	t.Parallel()
	watched := t.TempDir()
	before := filesIn(t, watched)
	c := newCluster(t, 2, site.Config{Gossip: true, Env: []string{"HOME=" + watched, "TMPDIR=" + watched}})
	for _, n := range c.nodes {
		n.Wrapper = []string{"env", "-C", watched}
		n.Args = []string{"--store.kind", "memory", "--log.level", "debug"}
	}
	c.Run(c.nodes...)
	ended := c.newSession("ada")
	good := c.newSession("bob")
	c.AwaitStatus(ended, http.StatusOK, c.nodes...)

	first := c.nodes[0]
	first.Process().Signal(syscall.SIGHUP)
	awaitLog(first.Process(), "SIGHUP")
	got := first.TryLogOut(ended, "")
	first.Expect("a logout", got, http.StatusOK)
	var receipt struct{ Acknowledged []any }
	c.Must(json.Unmarshal([]byte(got.Body), &receipt))
	if len(receipt.Acknowledged) != 1 {
		t.Errorf("after a reload, the logout does not wait for one other node: %s", got.Body)
	}
	c.AwaitEnded(ended, c.nodes...)
	c.AwaitStatus(good, http.StatusOK, c.nodes...)

	for i, n := range c.nodes {
		n.Stop()
		if len(n.Logged(c.Key)) > 0 {
			t.Errorf("%v has logged the key", n)
		}
		isLast := i == len(c.nodes)-1
		if warns := len(n.Logged("the list is lost")) > 0; warns != isLast {
			t.Errorf("%v: the warning of the last holder is %v", n, warns)
		}
	}

	site.Release(good)
	c.Run(c.nodes...)
	c.AwaitStatus(ended, http.StatusUnauthorized, c.nodes...)
	c.AwaitStatus(good, http.StatusUnauthorized, c.nodes...)
	c.AwaitStatus(c.newSession("ada"), http.StatusOK, c.nodes...)
	if after := filesIn(t, watched); !slices.Equal(after, before) {
		t.Errorf("the nodes have written to disk:\n%q\nwas\n%q", after, before)
	}
}

// filesIn lists dir and everything below it, with the time of its last change.
func filesIn(t *testing.T, dir string) (all []string) {
	launch.Must(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil {
			all = append(all, fmt.Sprint(path, " ", info.ModTime()))
		}
		return err
	}))
	return all
}

// A SIGHUP that comes while a node starts does not end it.
func TestHangupWhileStarting(t *testing.T) {
	t.Parallel()
	w := newWorkspace(t)
	addr := launch.FreeAddr(t)
	launch.Run(t, exec.Command("mkfifo", "-m", "600", w.file("pipe")))
	p := w.start("serve", "--cluster.key-file", "pipe", "--http.addr", addr, "--shutdown.delay", "0s", onDisk, alone)

	pipe, err := os.OpenFile(w.file("pipe"), os.O_WRONLY, 0) // The call returns when the node reads its key.
	launch.Must(t, err)
	p.Signal(syscall.SIGHUP)
	_, err = pipe.WriteString(strings.TrimSpace(w.read("cluster.key")))
	launch.Must(t, err)
	launch.Must(t, pipe.Close())

	p.Await("the node is ready", func() bool { return statusOf(t, addr, "GET /readyz", "") == http.StatusOK })
	awaitLog(p, "SIGHUP: reloaded settings and files")
	p.End(syscall.SIGINT)
	p.ExpectSuccess()
}
