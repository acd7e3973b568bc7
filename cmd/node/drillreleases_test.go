package main

import (
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
)

var drillFirst = flag.String("drills.first", "", "the binary of the first release, for TestDrillRollingAttempt")

var strictOneTime = []string{"--one-time.strict", "true", "--one-time.dangerously-assume-sync", "true"}

// raceOneTimeTokens uses each of some new tokens at all nodes at once, in strict mode. Exactly one use may succeed.
func (d *drill) raceOneTimeTokens() {
	for range 10 {
		token, codes := d.mint("one-time", ""), make([]int, len(d.http))
		var uses sync.WaitGroup
		for i := range codes {
			uses.Go(func() { codes[i] = d.consume(i, token) })
		}
		uses.Wait()
		slices.Sort(codes)
		if codes[0] != 200 || codes[1] == 200 {
			d.t.Errorf("the uses of a one-time token get %v, want one 200", codes)
		}
	}
}

// consume returns the status of a strict use at node i, or 0 if the node does not answer.
func (d *drill) consume(i int, token string) int {
	body := fmt.Sprintf(`{"mode":"strict","token":%q}`, token)
	req, _ := http.NewRequestWithContext(d.t.Context(), "POST", "http://"+d.http[i]+"/v1/tokens/consume",
		strings.NewReader(body))
	req.Header.Set("Authorization", "Bearer "+d.load.admin)
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0
	}
	resp.Body.Close()
	return resp.StatusCode
}

// TestDrillRollingAttempt starts two empty nodes beside a node of the first release, whose protocol they do not speak.
// They must never accept the token that it has revoked, and must become ready once it is upgraded.
func TestDrillRollingAttempt(t *testing.T) {
	needDrills(t)
	if *drillFirst == "" {
		t.Skip("needs the first release; run .ci/nightly upgrade")
	}
	named := append([]string{"--cluster.bootstrap", "true"}, namedMembers...)
	for kind, settings := range map[string][]string{"named": named, "open": nil} {
		for _, transport := range []string{"gossip", "nats"} {
			t.Run(kind+" over "+transport, func(t *testing.T) { rollingAttempt(t, transport, settings) })
		}
	}
}

func rollingAttempt(t *testing.T, transport string, upgradedSettings []string) {
	addrs := freePorts(t, 7)
	d := &drill{site: &site{t: t, dir: t.TempDir(), http: addrs[:3], nats: addrs[6]}, processes: make([]*process, 3)}
	d.keys("generate")
	d.startNATS()
	for i, seed := range addrs[3:6] {
		settings := []string{"--cluster.key-file", "keys/cluster.key", "--data.dir", fmt.Sprint("data", i)}
		if transport == "gossip" {
			settings = append(settings, "--gossip.bind", seed, "--gossip.join", strings.Join(addrs[3:6], ","))
		} else {
			settings = append(settings, "--nats.url", "nats://"+d.nats)
		}
		d.settings = append(d.settings, settings)
	}
	upgrade := func(i int) {
		d.settings[i] = append(d.settings[i], upgradedSettings...)
		d.serve(i, binary(t, "rescind"))
	}
	readiness := func(i int) (int, string) { return request(t, "GET", "http://"+d.http[i]+"/readyz", "") }

	d.serve(0, *drillFirst)
	fixtures.Eventually(t, "the first release is ready", func() bool { code, _ := readiness(0); return code == 200 })
	revoked := d.mint("ada", "phone")
	d.logout(0, revoked, "")
	neverAccepted := func() {
		for _, addr := range d.http {
			if code, _ := request(t, "GET", "http://"+addr+"/v1/check", revoked); code == 200 {
				t.Fatalf("%s accepts the revoked token", addr)
			}
		}
	}
	watch := func(period time.Duration) {
		began := time.Now()
		fixtures.Eventually(t, "the period ends", func() bool { neverAccepted(); return time.Since(began) > period })
	}

	upgrade(1)
	upgrade(2)
	watch(12 * time.Second) // longer than cluster.join-timeout
	if code, body := readiness(1); code != 503 || !strings.Contains(body, "to be upgraded") {
		t.Errorf("a new node does not say why it waits: %d %s", code, body)
	}
	if err := d.processes[0].end(t, syscall.SIGTERM); err != nil {
		t.Errorf("the first release ends with %v", err)
	}
	watch(5 * time.Second)
	upgrade(0)
	for i := range d.http {
		fixtures.Eventually(t, "all nodes are ready", func() bool {
			neverAccepted()
			code, _ := readiness(i)
			return code == 200
		})
	}
	d.expect(401, revoked)
	d.expect(200, d.mint("ada", "laptop"))
}
