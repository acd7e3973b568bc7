//go:build linux

package alerts_test

import (
	"crypto/rand"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
)

var inMemory = object{"store.kind": "memory", "data.dir": ""}

// The scenarios in this file start replicas that keep their list in memory. Each returns a fault that must fire an
// alert, and the fix that must end it. The drills in matrix_test.go and essential_test.go check those alerts.

// totalRestart fires RescindTotalRestart, because the only replica restarts and loses its list.
func totalRestart(f *fixture) (fault, fix func()) { return restartAndRestore(f.alone(inMemory)) }

// restartBeforeEmptyUntil fires RescindLogoutsUndone, because the restarted replica accepts tokens of any age.
func restartBeforeEmptyUntil(f *fixture) (fault, fix func()) {
	a := f.add("a", inMemory).set(object{"store.empty-until": inAnHour()}).start()
	return restartAndRestore(a)
}

func inAnHour() string { return time.Now().Add(time.Hour).Format(time.RFC3339) }

func restartAndRestore(a *node) (fault, fix func()) {
	loseList := func() {
		a.revoke()
		a.command("backup", "list.backup")
		a.restart()
	}
	restoreList := func() { a.command("restore", "list.backup") }
	return loseList, restoreList
}

// wrongSeed fires RescindStartTimesDiffer and RescindListProvisional, because one replica finds no peer, and starts a
// list of its own.
func wrongSeed(f *fixture) (fault, fix func()) {
	a, _, c := f.trio(inMemory)
	joinNobody := func() {
		c.stop().set(object{"gossip.bind": launch.FreeAddr(f), "gossip.join": launch.FreeAddr(f)}).start()
	}
	joinPeers := func() { c.stop().set(object{"gossip.join": a.settings["gossip.join"]}).start() }
	return joinNobody, joinPeers
}

// frozenMajority fires RescindChecksRefused, because the remaining replica is in a minority.
func frozenMajority(f *fixture) (fault, fix func()) {
	_, b, c := f.trio(inMemory)
	freezeTwo := func() {
		b.Freeze()
		c.Freeze()
	}
	thawBoth := func() {
		b.Thaw()
		c.Thaw()
	}
	return freezeTwo, thawBoth
}

// otherLifetime fires RescindLifetimesDiffer, because a rollout of a lower lifetime stops after one replica.
func otherLifetime(f *fixture) (fault, fix func()) {
	a, b, c := f.trio(inMemory)
	lower := func(n *node) { n.stop().set(object{"tokens.max-lifetime": "1h"}).start().awaitReady() }
	beginRollout := func() { lower(a) }
	finishRollout := func() {
		lower(b)
		lower(c)
	}
	return beginRollout, finishRollout
}

// embeddedTrio runs examples/replicas three times. roll replaces one replica by one with the given secret.
func (f *fixture) embeddedTrio(secret, emptyUntil string) (roll func(i int, secret string)) {
	program := launch.BuildWith(f, "replicas", "./replicas", "-C", "../../examples", "-ldflags=-s -w")
	seeds := []string{launch.FreeAddr(f), launch.FreeAddr(f), launch.FreeAddr(f)}
	start := func(n *node, bind, secret string) {
		n.Process = f.spawn(n.name, "env", "JWT_SECRET="+secret, "LISTEN_ADDR="+launch.FreeAddr(f),
			"RESCIND_ADMIN_ADDR="+n.addr, "RESCIND_CLUSTER_KEY_FILE=cluster.key", "RESCIND_GOSSIP_BIND="+bind,
			"RESCIND_STORE_EMPTY_UNTIL="+emptyUntil, "RESCIND_GOSSIP_JOIN="+strings.Join(seeds, ","), program)
	}
	for i, name := range []string{"a", "b", "c"} {
		start(f.add(name, nil), seeds[i], secret)
	}
	return func(i int, secret string) {
		start(f.nodes[i].stop(), seeds[i], secret)
		f.nodes[i].awaitReady()
	}
}

// otherSecret fires RescindSecretsDiffer, because one replica gets another signing secret.
func otherSecret(f *fixture) (fault, fix func()) {
	secret := rand.Text() + rand.Text()
	roll := f.embeddedTrio(secret, "")
	changeSecret := func() { roll(0, rand.Text()+rand.Text()) }
	rollBack := func() { roll(0, secret) }
	return changeSecret, rollBack
}

func TestAHealthyRolloutFiresNoAlert(t *testing.T) {
	if !*alerts {
		t.Skip("it runs with -alerts, as in .ci/step alerts")
	}
	program := build(t, "v1.0.0")
	for name, emptyUntil := range map[string]string{"with a start time": "", "before empty-until": inAnHour()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rollQuietly(newFixture(t, program), emptyUntil)
		})
	}
}

func rollQuietly(f *fixture, emptyUntil string) {
	secret := rand.Text() + rand.Text()
	roll := f.embeddedTrio(secret, emptyUntil)
	f.expectNoAlertDuring(func() {
		for i := range f.nodes {
			roll(i, secret)
		}
	})
}

// expectNoAlertDuring starts Prometheus, and fails the test if the rollout makes an alert fire.
func (f *fixture) expectNoAlertDuring(rollout func()) {
	f.awaitReady()
	f.startPrometheus()
	f.awaitQuiet()
	began := time.Now().Unix()
	rollout()
	f.awaitQuiet()
	var fired struct{ Result []any }
	query := fmt.Sprintf(`last_over_time(ALERTS{alertstate="firing"}[%ds])`, time.Now().Unix()-began)
	if !f.api("query?query="+url.QueryEscape(query), &fired) || len(fired.Result) > 0 {
		f.Errorf("alerts during the rollout: %v", fired.Result)
	}
}
