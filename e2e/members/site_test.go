package members

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"rescind"
	"rescind/internal/keys"
	"rescind/internal/storage/diskstore"
	"rescind/internal/storage/durable"
)

// The hosts of the network: the members, then three followers, then NATS.
const (
	members      = 5
	sparedMember = 0           // is killed only when all are, so that it runs long enough to show a leak
	small        = 2           // the member whose disk is small
	sparedRelay  = members     // follows the spared member, and is spared likewise
	relay        = members + 1 // follows the members
	leaf         = members + 2 // follows the two relays
	nodes        = members + 3
	natsHost     = nodes
)

const (
	httpAddr    = "127.0.0.1:8080"
	clusterName = "faults"
	clusterKey  = "0123456789abcdef0123456789abcdef"
	adminToken  = "an-admin-token-for-tests-only"
	issuer      = "https://faults.rescind.invalid" // the provider, whose tokens the client signs
	ownIssuer   = "https://sessions.rescind.invalid"
)

// site is the cluster: processes, their data directories and their network.
type site struct {
	t    *testing.T
	net  *network
	dir  string
	bin  string
	kind kind
	cpu  atomic.Int64 // nanoseconds used by the processes that have ended

	mu    sync.Mutex // guards the fields below
	nodes [nodes]process
	nats  process
}

// process is one that runs, or ran.
type process struct {
	cmd   *exec.Cmd
	out   *bytes.Buffer
	ended chan struct{}
	lives int // how often it was started
}

func newSite(t *testing.T, k kind, bin string) *site {
	s := &site{t: t, net: newNetwork(t, nodes+1), dir: t.TempDir(), bin: bin, kind: k}
	s.writeKeys()
	s.mountSmall()
	if !k.sharedLog {
		s.confirmClocks()
	}
	t.Cleanup(s.stop)
	s.startNATS()
	for i := range nodes {
		s.start(i)
	}
	return s
}

// writeKeys writes what the nodes need to know each other, administrators and tokens.
func (s *site) writeKeys() {
	s.t.Helper()
	s.write("cluster.key", base64.StdEncoding.EncodeToString([]byte(clusterKey))+"\n")
	s.write("admin.token", adminToken+"\n")
	s.write("hs256.secret", tokenSecret)
	s.write("issuers.yaml", fmt.Sprintf(
		"- {issuer: %q, algorithms: [HS256], hs256-secret-file: %q, logout-audience: %s, events-audience: %[3]s}\n",
		issuer, filepath.Join(s.dir, "hs256.secret"), messageAudience))
	generate := exec.Command(filepath.Join(s.bin, "rescind"), "keys", "generate", "--dir", filepath.Join(s.dir, "keys"))
	if out, err := generate.CombinedOutput(); err != nil {
		s.t.Fatalf("generate the signing keys: %v\n%s", err, out)
	}
}

func (s *site) write(name, content string) {
	s.t.Helper()
	if err := os.WriteFile(filepath.Join(s.dir, name), []byte(content), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) data(i int) string { return filepath.Join(s.dir, fmt.Sprint("data", i)) }

// confirmClocks prepares the data directories as if their members had run for a long time. A new member expires nothing
// until its clock has run evenly for an hour, and most members here never run that long.
func (s *site) confirmClocks() {
	s.t.Helper()
	digestKey := keys.OfDigests([]byte(clusterKey), clusterName)
	check := sha256.Sum256(digestKey[:])
	for i := range members {
		folder, err := diskstore.Open(s.data(i), diskstore.Options{KeyCheck: [16]byte(check[:])})
		if err == nil {
			err = errors.Join(folder.KeepClock(durable.Clock{Confirmed: rescind.MillisOf(time.Now())}), folder.Close())
		}
		if err != nil {
			s.t.Fatal(err)
		}
	}
}

// mountSmall gives one host a disk of 96 MiB, which holds a few tables and which the client can fill. The disk is in
// memory, so a sync does nothing, but it fills up like a real one.
func (s *site) mountSmall() {
	s.t.Helper()
	dir := s.data(s.kind.diskOf(small))
	if err := os.Mkdir(dir, 0o700); err != nil {
		s.t.Fatal(err)
	}
	if out, err := exec.Command("mount", "-t", "tmpfs", "-o", "size=96m,mode=700", "rescind-faults",
		dir).CombinedOutput(); err != nil {
		s.t.Fatalf("mount a small disk: %v\n%s", err, out)
	}
	s.t.Cleanup(func() {
		if out, err := exec.Command("umount", dir).CombinedOutput(); err != nil {
			s.t.Errorf("unmount the small disk: %v\n%s", err, out)
		}
	})
}

// fillDisk fills what is left of the small disk with a file, which free removes.
func (s *site) fillDisk() (free func()) {
	s.t.Helper()
	name := filepath.Join(s.data(s.kind.diskOf(small)), "filler")
	f, err := os.OpenFile(name, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		s.t.Fatal(err)
	}
	defer f.Close()
	for block := make([]byte, 1<<20); len(block) > 0; {
		if _, err := f.Write(block); errors.Is(err, syscall.ENOSPC) {
			block = block[:len(block)/2]
		} else if err != nil {
			s.t.Fatal(err)
		}
	}
	return func() {
		if err := os.Remove(name); err != nil {
			s.t.Error(err)
		}
	}
}

func (s *site) start(i int) {
	args := []string{
		filepath.Join(s.bin, "rescind"), "serve", "--node.name", fmt.Sprint("n", i), "--http.addr", httpAddr,
		"--cluster.name", clusterName, "--cluster.key-file", filepath.Join(s.dir, "cluster.key"),
		"--admin.token-file", filepath.Join(s.dir, "admin.token"),
		"--tokens.issuers", filepath.Join(s.dir, "issuers.yaml"), "--shutdown.delay", "0s", "--log.level", "warn",
		"--issuer.url", ownIssuer, "--issuer.keys-file", filepath.Join(s.dir, "keys", "issuer.jwks"),
		"--issuer.access-lifetime", lifetime.String(), "--issuer.single-session", "client",
	}
	s.launch(&s.nodes[i], s.net.Command(i, append(args, s.role(i)...)...))
}

// role returns the flags that make node i a member, a relay or the leaf.
func (s *site) role(i int) []string {
	const gossip, feed = 7946, 7947
	switch i {
	case leaf:
		return []string{"--cluster.follow", s.addrs(feed, relay, sparedRelay)}
	case sparedRelay: // it drops records only when its parent does, which needs a long-running parent
		return []string{"--cluster.follow", s.addrs(feed, sparedMember), "--follow.listen", s.addrs(feed, i)}
	case relay:
		return []string{"--cluster.follow", s.addrs(feed, upTo(members)...), "--follow.listen", s.addrs(feed, i)}
	}
	args := []string{
		"--gossip.bind", s.addrs(gossip, i), "--gossip.join", s.addrs(gossip, upTo(members)...),
		"--nats.url", "nats://" + s.addrs(4222, natsHost), "--follow.listen", s.addrs(feed, i),
	}
	if !s.kind.sharedLog {
		args = append(args, "--data.dir", s.data(i))
	}
	return append(args, s.kind.flags...)
}

// addrs returns the addresses of a port on some hosts, separated by commas.
func (s *site) addrs(port int, hosts ...int) string {
	var list []string
	for _, host := range hosts {
		list = append(list, fmt.Sprint(s.net.Address(host), ":", port))
	}
	return strings.Join(list, ",")
}

// upTo returns the first n hosts, without the exceptions.
func upTo(n int, except ...int) (hosts []int) {
	for i := range n {
		if !slices.Contains(except, i) {
			hosts = append(hosts, i)
		}
	}
	return hosts
}

func (s *site) startNATS() {
	config := fmt.Sprintf("listen: %q\n", s.addrs(4222, natsHost))
	if s.kind.sharedLog {
		// Without a limit of its own, the server refuses a stream that could outgrow the small disk.
		config += fmt.Sprintf("jetstream {store_dir: %q, sync_interval: always, max_file: 2GB}\n", s.data(natsHost))
	}
	s.write("nats.conf", config)
	s.launch(&s.nats,
		s.net.Command(natsHost, filepath.Join(s.bin, "nats-server"), "-c", filepath.Join(s.dir, "nats.conf")))
}

// launch starts a process in place of one that has ended.
func (s *site) launch(p *process, cmd *exec.Cmd) {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	out := new(bytes.Buffer)
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		_ = cmd.Wait()
		s.cpu.Add(int64(cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()))
		close(ended)
	}()
	*p = process{cmd, out, ended, p.lives + 1}
}

// life returns how often node i was started.
func (s *site) life(i int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.nodes[i].lives
}

// kill ends a process as power loss would, but for the page cache.
func (p *process) kill() {
	if p.cmd != nil {
		_ = p.cmd.Process.Kill() // it may have ended
		<-p.ended
	}
}

func (p *process) signal(t *testing.T, sig os.Signal) {
	t.Helper()
	if err := p.cmd.Process.Signal(sig); err != nil {
		t.Errorf("signal %v: %v", sig, err)
	}
}

func (s *site) stop() {
	for i := range s.nodes {
		s.nodes[i].kill()
		if s.t.Failed() && s.nodes[i].out != nil {
			s.t.Logf("n%d, life %d:\n%s", i, s.nodes[i].lives, tail(s.nodes[i].out.Bytes()))
		}
	}
	s.nats.kill()
	if s.t.Failed() && s.nats.out != nil {
		s.t.Logf("NATS, life %d:\n%s", s.nats.lives, tail(s.nats.out.Bytes()))
	}
}

func tail(b []byte) []byte { return b[max(0, len(b)-4000):] }

// healed waits until every node is ready and almost up to date, and every member knows all others.
func (s *site) healed(c *client) {
	s.t.Helper()
	poll := time.NewTicker(200 * time.Millisecond)
	defer poll.Stop()
	timeout := time.After(60 * time.Second)
	for i := range nodes {
		for last := ""; ; {
			var ok bool
			if ok, last = healthy(c, i); ok {
				break
			}
			select {
			case <-poll.C:
			case <-timeout:
				s.t.Fatalf("node %d has not recovered within a minute: %s", i, last)
			}
		}
	}
}

func healthy(c *client, i int) (bool, string) {
	status, body := c.do(i, http.MethodGet, "/v1/cluster", adminToken, nil)
	var view struct {
		Ready       bool     `json:"ready"`
		StalenessMS *float64 `json:"staleness_ms"`
		Members     []struct {
			State  string `json:"state"`
			Behind uint64 `json:"behind"`
		} `json:"members"`
	}
	if status != http.StatusOK || json.Unmarshal(body, &view) != nil {
		return false, fmt.Sprintf("%d %s", status, body)
	}
	alive := 0
	for _, m := range view.Members {
		if m.State == "alive" && m.Behind < 10 { // a few are on their way
			alive++
		}
	}
	fresh := view.StalenessMS != nil && *view.StalenessMS < float64(c.site.kind.fresh.Milliseconds())
	return view.Ready && fresh && (i >= members || alive == members-1), string(body)
}
