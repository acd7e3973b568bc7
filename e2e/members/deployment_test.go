package members

import (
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
	"syscall"
	"testing"
	"time"

	"rescind"
	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/protocol/keys"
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
	clusterName = "faults"
	ownIssuer   = "https://sessions.rescind.invalid"
)

// deployment is a site with members, followers and NATS. A node's index is the number of its host.
type deployment struct {
	*site.Site
	kind  kind
	dir   string // This directory holds the data directories and the signing keys.
	nodes []*site.Node
	nats  *site.NATS
	ended []*launch.Process // These processes were replaced.
}

func newDeployment(t *testing.T, k kind) *deployment {
	s := &deployment{kind: k, dir: t.TempDir()}
	s.Site = site.New(t, site.Config{Program: site.Server, Namespaces: true})
	s.nodes = s.AddNodes(nodes)
	s.nats = s.NewNATS(s.AddMachine(), s.natsSettings()...)

	launch.Run(t, exec.Command(launch.Rescind(t), "keys", "generate", "--dir", filepath.Join(s.dir, "keys")))
	s.mountSmall()
	if !k.sharedLog {
		s.confirmClocks()
	}

	s.nats.Start()
	for i, n := range s.nodes {
		n.ListenIP = "127.0.0.1"
		n.Client.Timeout = 15 * time.Second // This exceeds a freeze of 10 s: an answer that comes late counts too.
		n.Args = append(s.commonFlags(), s.role(i)...)
		n.Start()
	}
	return s
}

func (s *deployment) data(i int) string { return filepath.Join(s.dir, fmt.Sprint("data", i)) }

// confirmClocks prepares the data directories as if their members had run for a long time. A new member expires nothing
// until its clock has run evenly for an hour, and most members here never run that long.
func (s *deployment) confirmClocks() {
	s.T.Helper()
	key, err := base64.StdEncoding.DecodeString(s.Key)
	s.Must(err)
	digestKey := keys.OfDigests(key, clusterName)
	check := sha256.Sum256(digestKey[:])
	for i := range members {
		folder, err := diskstore.Open(s.data(i), diskstore.Options{KeyCheck: [16]byte(check[:])})
		if err == nil {
			err = errors.Join(folder.KeepClock(durable.Clock{ExpiryTime: rescind.MillisOf(time.Now())}), folder.Close())
		}
		if err != nil {
			s.T.Fatal(err)
		}
	}
}

// mountSmall gives one host a disk of 96 MiB, which holds a few tables and which the client can fill. The disk is in
// memory, so a sync does nothing, but it fills up like a real one.
func (s *deployment) mountSmall() {
	s.T.Helper()
	dir := s.data(s.kind.diskOf(small))
	if err := os.Mkdir(dir, 0o700); err != nil {
		s.T.Fatal(err)
	}
	launch.Run(s.T, exec.Command("mount", "-t", "tmpfs", "-o", "size=96m,mode=700", "rescind-faults", dir))
	s.T.Cleanup(func() { launch.Run(s.T, exec.Command("umount", dir)) })
}

// fillDisk fills what is left of the small disk with a file, which free removes.
func (s *deployment) fillDisk() (free func()) {
	s.T.Helper()
	name := filepath.Join(s.data(s.kind.diskOf(small)), "filler")
	f, err := os.OpenFile(name, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		s.T.Fatal(err)
	}
	defer f.Close()
	for block := make([]byte, 1<<20); len(block) > 0; {
		if _, err := f.Write(block); errors.Is(err, syscall.ENOSPC) {
			block = block[:len(block)/2]
		} else if err != nil {
			s.T.Fatal(err)
		}
	}
	return func() {
		if err := os.Remove(name); err != nil {
			s.T.Error(err)
		}
	}
}

func (s *deployment) commonFlags() []string {
	return []string{
		"--cluster.name", clusterName, "--log.level", "warn",
		"--issuer.url", ownIssuer, "--issuer.keys-file", filepath.Join(s.dir, "keys", "issuer.jwks"),
		"--issuer.access-lifetime", lifetime.String(), "--issuer.single-session", "client",
	}
}

// role returns the flags that make node i a member, a relay or the leaf.
func (s *deployment) role(i int) []string {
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
		"--nats.url", "nats://" + s.nats.Addr(), "--follow.listen", s.addrs(feed, i),
	}
	if !s.kind.sharedLog {
		args = append(args, "--data.dir", s.data(i))
	}
	return append(args, s.kind.flags...)
}

// addrs returns the addresses of a port on some hosts, separated by commas.
func (s *deployment) addrs(port int, hosts ...int) string {
	var list []string
	for _, host := range hosts {
		list = append(list, fmt.Sprint(s.Network.Address(host), ":", port))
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

func (s *deployment) natsSettings() []string {
	if !s.kind.sharedLog {
		return nil
	}
	// Without a limit of its own, the server refuses a stream that could outgrow the small disk.
	return []string{fmt.Sprintf("jetstream {store_dir: %q, sync_interval: always, max_file: 2GB}", s.data(natsHost))}
}

// start starts a node whose process has ended, or was told to.
func (s *deployment) start(i int) {
	s.nodes[i].Kill()
	s.ended = append(s.ended, s.nodes[i].Process())
	s.nodes[i].Start()
}

// startNATS is like start.
func (s *deployment) startNATS() {
	s.nats.Kill()
	s.ended = append(s.ended, s.nats.Process)
	s.nats.Start()
}

// cpuTime returns the processor time of all processes, which must have ended.
func (s *deployment) cpuTime() (used time.Duration) {
	processes := append(slices.Clone(s.ended), s.nats.Process)
	for _, n := range s.nodes {
		processes = append(processes, n.Process())
	}
	for _, p := range processes {
		state := p.Wait()
		used += state.UserTime() + state.SystemTime()
	}
	return used
}

// healed waits until every node is ready and almost up to date, and every member knows all others.
func (s *deployment) healed(c *client) {
	s.T.Helper()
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
				s.T.Fatalf("node %d has not recovered within a minute: %s", i, last)
			}
		}
	}
}

func healthy(c *client, i int) (bool, string) {
	status, body := c.do(i, http.MethodGet, "/v1/cluster", site.AdminToken, nil)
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
	fresh := view.StalenessMS != nil && *view.StalenessMS < float64(c.kind.fresh.Milliseconds())
	return view.Ready && fresh && (i >= members || alive == members-1), string(body)
}
