package members

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"rescind"
	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/site"
)

// network is a site with numbered hosts, on which tests start the node of runNode.
type network struct {
	*site.Site
	hosts []*site.Machine
}

func newNetwork(t *testing.T, hosts int) *network {
	n := &network{Site: site.New(t, site.Config{Namespaces: true})}
	for range hosts {
		n.hosts = append(n.hosts, n.AddMachine())
	}
	return n
}

// gossipAt is where a node listens by default.
func (n *network) gossipAt(host int) string { return n.hosts[host].GossipAddr() }

// startNode starts a node in a host. Unless c sets them, the node gets a new data directory and the host's name. end
// kills the node.
func (n *network) startNode(host int, c nodeConfig) (end func()) {
	n.T.Helper()
	c.Name = cmp.Or(c.Name, fmt.Sprint("n", host))
	c.Dir = cmp.Or(c.Dir, filepath.Join(n.T.TempDir(), "data"))
	config, err := json.Marshal(c)
	n.Must(err)
	cmd := n.hosts[host].Command(os.Args[0])
	cmd.Env = []string{nodeVariable + "=" + string(config)}
	return n.StartProcess(c.Name, cmd).Kill
}

// forgetIdle puts a stateful firewall in front of a machine. The firewall forgets a connection that is idle for the
// given time.
func forgetIdle(m *site.Machine, idle time.Duration) {
	const settings = "/proc/sys/net/netfilter/nf_conntrack_tcp_"
	m.Exec("sh", "-c", fmt.Sprintf("echo 0 > %sloose && echo %.0f > %[1]stimeout_established", settings, idle.Seconds()))
	for _, chain := range []string{"INPUT", "OUTPUT"} {
		m.Exec("iptables", "-w", "-A", chain, "-p", "tcp", "-m", "conntrack", "--ctstate", "INVALID", "-j", "DROP")
	}
}

func patient(t *testing.T, what string, ok func() bool) {
	t.Helper()
	if !within(30*time.Second, ok) {
		t.Fatalf("not within 30 s: %s", what)
	}
}

// within polls until done, and reports whether that was within d.
func within(d time.Duration, done func() bool) bool {
	end := time.After(d)
	poll := time.NewTicker(20 * time.Millisecond)
	defer poll.Stop()
	for !done() {
		select {
		case <-poll.C:
		case <-end:
			return false
		}
	}
	return true
}

// pathNode asks the node of runNode from inside its host.
type pathNode struct{ *site.Machine }

func pathClient(n *network, host int) pathNode { return pathNode{n.hosts[host]} }

// get returns the body of the response, or "" if the request fails.
func (p pathNode) get(path string) string {
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DialContext: p.Dial}}
	defer client.CloseIdleConnections()
	response, err := client.Get("http://" + nodeAddr + path)
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return string(body)
}

func (p pathNode) state() (s state) {
	_ = json.Unmarshal([]byte(p.get("/state")), &s)
	return s
}

// revoke revokes the token with an ID.
func (p pathNode) revoke(id string) *judge.Token {
	token := p.Site.Judge.NewToken(id, id, time.Time{})
	p.get("/revoke?id=" + id)
	token.Confirm()
	return token
}

// refuses reports whether the node refuses a token. If it does not, the staleness that it states must reach back to
// the revocation.
func (p pathNode) refuses(token *judge.Token) bool {
	answer := judge.Answer{Token: token, Node: p.IP, Asked: time.Now(), Lag: judge.AnyLag}
	if s := p.state(); s.Known {
		answer.Lag = s.Bound
	}
	statuses := map[string]int{rescind.Valid.String(): http.StatusOK, rescind.Revoked.String(): http.StatusUnauthorized}
	answer.Status = statuses[p.get("/check?id="+token.Raw)]
	answer.Answered = time.Now()
	p.Site.Judge.Hear(answer)
	return answer.Status == http.StatusUnauthorized
}
