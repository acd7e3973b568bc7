//go:build unix

package replicas

import (
	"crypto/rand"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Replicas whose seed leads to no replica serve logins, confirm no logout, and name the seed.
func TestPlatformSeedLeadsNowhere(t *testing.T) {
	cases := map[string]string{"misspelled": "", "Service that rejects": "reject", "Service that drops": "drop"}
	inParallel(t, cases, func(t *testing.T, verdict string) {
		if verdict == "drop" {
			onlyLong(t)
		}
		adminToken, tokenFile := rand.Text(), filepath.Join(t.TempDir(), "token")
		p := newPlatform(t, gossipAlone, "RESCIND_ADMIN_ADDR=0.0.0.0:81", "RESCIND_ADMIN_TOKEN_FILE="+tokenFile)
		p.must(os.WriteFile(tokenFile, []byte(adminToken), 0o600))
		pods := p.addPods(2)
		for _, r := range pods {
			p.zone.unlist(r.ip)
		}
		if verdict != "" {
			service := p.addMachine()
			service.filter("tcp dport 80 accept", verdict)
			p.zone.list(service.ip)
		}
		var tokens []string
		for _, r := range p.run(pods...) {
			token := r.logIn()
			r.expect("a new token", r.check(token), http.StatusOK)
			r.expect("a logout", r.post("/logout", token), http.StatusAccepted)
			r.expect("the logged-out token", r.check(token), http.StatusUnauthorized)
			tokens = append(tokens, token)
		}
		if isLong() {
			p.await("an error names the seed", func() bool { return len(pods[0].logged(" ERROR ", apiName)) > 0 })
			p.await("the status has a critical finding", func() bool {
				status := pods[0].request(http.MethodGet, "81", "/v1/cluster", adminToken).body
				return strings.Contains(status, `"list-provisional"`) && strings.Contains(status, `"critical"`)
			})
		}
		for _, r := range pods {
			p.zone.list(r.ip)
		}
		p.proveOneList(pods...)
		for _, token := range tokens {
			p.awaitStatus(token, http.StatusUnauthorized, pods...)
		}
	})
}

// A new pod that cannot find the others for a while gives no good token 401.
func TestPlatformAdmitsAPodLate(t *testing.T) {
	inParallel(t, map[string]func(*platform, *pod){
		"policy drops":   func(p *platform, r *pod) { p.separate("drop", r) },
		"policy rejects": func(p *platform, r *pod) { p.separate("reject", r) },
		"NXDOMAIN":       func(p *platform, r *pod) { p.zone.setFaults(zoneFaults{nxdomain: r.ip}) },
	}, func(t *testing.T, hide func(*platform, *pod)) {
		p := newPlatform(t, gossipAlone)
		p.coldStart(2)
		delays := []time.Duration{10 * time.Second}
		if isLong() {
			delays = append(delays, 40*time.Second)
		}
		for _, delay := range delays {
			p.zone.setFaults(zoneFaults{lag: delay / 2})
			late := p.addPod()
			hide(p, late)
			late.start()
			p.observe(delay)
			p.repair()
			p.zone.setFaults(zoneFaults{})
			p.awaitServing(late)
			p.proveOneList(p.pods...)
		}
	})
}

// The query with the right search domain times out, and the others get NXDOMAIN. That does not show that the name is
// missing, so the pod starts no list.
func TestPlatformSearchDomainTimesOut(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, gossipAlone)
	short, domain, _ := strings.Cut(apiName, ".")
	r := p.addPod("RESCIND_GOSSIP_JOIN=dns+" + short)
	r.resolvConf = filepath.Join(t.TempDir(), "resolv.conf")
	settings := "nameserver " + p.zone.ip + "\nsearch " + domain + " other.test\noptions ndots:5 timeout:1 attempts:1\n"
	p.must(os.WriteFile(r.resolvConf, []byte(settings), 0o600))
	p.zone.setFaults(zoneFaults{timeout: true})
	r.start()
	p.observe(20*time.Second, func() {
		if r.isServing() {
			r.fail("the pod has started a list")
		}
	})
	p.zone.setFaults(zoneFaults{})
	p.awaitServing(r)
	r.logOut()
}

func TestPlatformColdStartDespiteAFault(t *testing.T) {
	inParallel(t, map[string]func(*platform, []*pod){
		"dead machine in DNS": func(p *platform, _ []*pod) { p.addPod().disconnect() },
		"dead fixed seed": func(p *platform, pods []*pod) {
			dead := p.addPod()
			dead.configure("link set eth0 down")
			p.env = append(p.env, fixedSeeds(gossipPort, append(pods, dead)))
		},
		"NATS is down": func(p *platform, _ []*pod) {
			nats := p.addNATS()
			nats.Kill()
			p.env = append(p.env, nats.variable())
		},
	}, func(t *testing.T, fault func(*platform, []*pod)) {
		p := newPlatform(t, gossipAlone)
		pods := p.addPods(2)
		fault(p, pods)
		p.proveOneList(p.run(pods...)...)
	})
}

// A second application with its own key, but the same cluster name, does not hinder the first, and is told the cure.
func TestPlatformSharedNATS(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, natsAlone)
	first := p.coldStart(1)[0]
	other := p.addPod("RESCIND_CLUSTER_KEY=" + randomKey())
	other.start()
	p.observe(10*time.Second, func() {
		if first.logOut(); other.isServing() {
			other.fail("the second application serves")
		}
	})
	second := p.run(p.addPod())[0]
	p.proveOneList(first, second)
	first.terminate()
	second.logOut()
	if isLong() {
		p.await("the second application gives up", other.hasExited)
		if other.cmd.ProcessState.Success() || other.logged("auto: ", "RESCIND_CLUSTER_NAME", "key") == nil {
			other.fail("the error does not name the key and RESCIND_CLUSTER_NAME")
		}
	}
	other.kill()
	p.good, other.env = nil, append(other.env, "RESCIND_CLUSTER_NAME=other")
	p.run(other)
	other.logOut()
	second.logOut()
}
