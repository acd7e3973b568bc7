package replicas

import (
	"crypto/rand"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/site"
)

// Replicas whose seed leads to no replica serve logins, confirm no logout, and name the seed.
func TestPlatformSeedLeadsNowhere(t *testing.T) {
	cases := map[string]string{"misspelled": "", "Service that rejects": "reject", "Service that drops": "drop"}
	inParallel(t, cases, func(t *testing.T, verdict string) {
		if verdict == "drop" {
			site.OnlyLong(t)
		}
		adminToken, tokenFile := rand.Text(), filepath.Join(t.TempDir(), "token")
		p := newPlatform(t, gossipAlone, "RESCIND_ADMIN_ADDR=0.0.0.0:81", "RESCIND_ADMIN_TOKEN_FILE="+tokenFile)
		p.Must(os.WriteFile(tokenFile, []byte(adminToken), 0o600))
		pods := p.AddNodes(2)
		for _, r := range pods {
			p.DNS.Unlist(r.IP)
		}
		if verdict != "" {
			service := p.AddMachine()
			service.Filter("tcp dport 80 accept", verdict)
			p.DNS.List(service.IP)
		}
		var tokens []*judge.Token
		for _, r := range p.Run(pods...) {
			token := r.LogIn()
			r.Expect("a new token", r.Check(token), http.StatusOK)
			r.Expect("a logout", r.TryLogOut(token, ""), http.StatusAccepted)
			r.Expect("the logged-out token", r.Check(token), http.StatusUnauthorized)
			tokens = append(tokens, token)
		}
		if site.IsLong() {
			p.Await("an error names the seed", func() bool { return len(pods[0].Logged(" ERROR ", site.APIName)) > 0 })
			p.Await("the status has a critical finding", func() bool {
				request, err := http.NewRequest(http.MethodGet, "http://"+pods[0].IP+":81/v1/cluster", nil)
				p.Must(err)
				request.Header.Set("Authorization", "Bearer "+adminToken)
				status := pods[0].Do(request).Body
				return strings.Contains(status, `"list-provisional"`) && strings.Contains(status, `"critical"`)
			})
		}
		for _, r := range pods {
			p.DNS.List(r.IP)
		}
		p.ProveOneList(pods...)
		for _, token := range tokens {
			p.AwaitStatus(token, http.StatusUnauthorized, pods...)
		}
	})
}

// A platform that lists only ready replicas delays a cold start, but does not prevent it.
func TestPlatformListsOnlyReadyReplicas(t *testing.T) {
	t.Parallel()
	site.OnlyLong(t)
	p := newPlatform(t, gossipAlone)
	p.DNS.SetFaults(site.DNSFaults{OnlyServing: true})
	p.ColdStart(3)
}

// A new pod that cannot find the others for a while gives no good token 401.
func TestPlatformAdmitsAPodLate(t *testing.T) {
	inParallel(t, map[string]func(*site.Site, *site.Node){
		"policy drops":   func(p *site.Site, r *site.Node) { p.Separate(site.Drop, r) },
		"policy rejects": func(p *site.Site, r *site.Node) { p.Separate(site.Reject, r) },
		"NXDOMAIN":       func(p *site.Site, r *site.Node) { p.DNS.SetFaults(failDNS(r.IP, site.NXDomain)) },
	}, func(t *testing.T, hide func(*site.Site, *site.Node)) {
		p := newPlatform(t, gossipAlone)
		p.ColdStart(2)
		delays := []time.Duration{10 * time.Second}
		if site.IsLong() {
			delays = append(delays, 40*time.Second)
		}
		for _, delay := range delays {
			p.DNS.SetFaults(site.DNSFaults{Lag: delay / 2})
			late := p.AddNode()
			hide(p, late)
			late.Start()
			p.Observe(delay)
			p.Repair()
			p.DNS.SetFaults(site.DNSFaults{})
			p.AwaitServing(late)
			p.ProveOneList(p.Running()...)
		}
	})
}

// The query with the right search domain times out, and the others get NXDOMAIN. That does not show that the name is
// missing, so the pod starts no list.
func TestPlatformSearchDomainTimesOut(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, gossipAlone)
	short, domain, _ := strings.Cut(site.APIName, ".")
	r := p.AddNode("RESCIND_GOSSIP_JOIN=dns+" + short)
	resolvConf := filepath.Join(t.TempDir(), "resolv.conf")
	settings := "nameserver " + p.DNS.IP + "\nsearch " + domain + " other.test\noptions ndots:5 timeout:1 attempts:1\n"
	p.Must(os.WriteFile(resolvConf, []byte(settings), 0o600))
	r.Wrapper = []string{
		"/usr/bin/unshare", "--mount", "/bin/sh", "-c", `mount --bind "$0" /etc/resolv.conf && exec "$1"`, resolvConf,
	}
	p.DNS.SetFaults(failDNS(site.AllClients, site.NoAnswer))
	r.Start()
	p.Observe(20*time.Second, func() {
		if r.IsServing() {
			r.Failf("the pod has started a list")
		}
	})
	p.DNS.SetFaults(site.DNSFaults{})
	p.AwaitServing(r)
	r.LogInAndOut()
}

func TestPlatformColdStartDespiteAFault(t *testing.T) {
	inParallel(t, map[string]func(*site.Site, []*site.Node){
		"dead machine in DNS": func(p *site.Site, _ []*site.Node) { p.AddNode().Disconnect() },
		"dead fixed seed": func(p *site.Site, pods []*site.Node) {
			dead := p.AddNode()
			dead.Configure("link set eth0 down")
			p.Env = append(p.Env, site.Seeds(site.GossipPort, append(pods, dead)...))
		},
		"NATS is down": func(p *site.Site, _ []*site.Node) {
			nats := p.AddNATS()
			nats.Kill()
			p.Env = append(p.Env, nats.Variable())
		},
	}, func(t *testing.T, fault func(*site.Site, []*site.Node)) {
		p := newPlatform(t, gossipAlone)
		pods := p.AddNodes(2)
		fault(p, pods)
		p.ProveOneList(p.Run(pods...)...)
	})
}

// A second application with its own key, but the same cluster name, does not hinder the first, and is told the cure.
func TestPlatformSharedNATS(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, natsAlone)
	first := p.ColdStart(1)[0]
	other := p.AddNode("RESCIND_CLUSTER_KEY=" + site.RandomKey())
	other.Start()
	p.Observe(10*time.Second, func() {
		if first.LogInAndOut(); other.IsServing() {
			other.Failf("the second application serves")
		}
	})
	second := p.Run(p.AddNode())[0]
	p.ProveOneList(first, second)
	first.Terminate()
	second.LogInAndOut()
	if site.IsLong() {
		p.Await("the second application gives up", other.Process().HasExited)
		if other.Process().Wait().Success() || other.Logged("auto: ", "RESCIND_CLUSTER_NAME", "key") == nil {
			other.Failf("the error does not name the key and RESCIND_CLUSTER_NAME")
		}
	}
	other.Kill()
	site.Release(p.Good()...)
	other.Env = append(other.Env, "RESCIND_CLUSTER_NAME=other")
	p.Run(other)
	other.LogInAndOut()
	second.LogInAndOut()
}
