package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/base/defaults"
	"rescind/internal/network/delivery"
	"rescind/internal/testing/fixtures"
)

const (
	answers      = "answers, but sends no heartbeats"
	resets       = "resets, or is no node of this cluster"
	otherCluster = "belongs to another cluster"
	introduced   = "a member that no seed lists answers"
)

// surveyOf returns a survey of one dns+ seed. sign is "fails", "missing", "NATS is down", introduced, or the text of a
// response at the seed's address.
func surveyOf(t *testing.T, sign string) (s gossip.Survey) {
	// This package cannot name the types of a survey's parts.
	const shape = `{"Seeds": [{"Dynamic": true, "Addresses": ["replica"]}], "Sightings": {}}`
	if err := json.Unmarshal([]byte(shape), &s); err != nil {
		t.Fatal(err)
	}
	switch seed, seen := &s.Seeds[0], s.Sightings["replica"]; sign {
	case "NATS is down":
		s.Seeds, s.NATSError = nil, errors.New(sign)
	case "fails":
		seed.Addresses, seed.Error = nil, errors.New("server misbehaving")
	case "missing":
		seed.Addresses = nil
	case introduced:
		s = surveyOf(t, answers)
		s.Seeds[0].Addresses = nil
	case answers:
		seen.Origin = 2
		fallthrough
	default:
		for seen.Response.String() != sign {
			seen.Response++
		}
		s.Sightings["replica"] = seen
	}
	return s
}

func TestHowLongASeedKeepsAMemberUnready(t *testing.T) {
	const joinTimeout, minute, always = 10 * time.Second, time.Minute, time.Hour
	stores := [...]seedSearch{{isNew: true}, {isFromMemory: true}, {}}
	for sign, want := range map[string][len(stores)]time.Duration{
		"fails":        {always, always, minute},
		"missing":      {minute, minute, minute},
		"times out":    {always, minute, joinTimeout},
		resets:         {always, minute, joinTimeout},
		otherCluster:   {always, minute, joinTimeout},
		introduced:     {always, minute, minute},
		"refuses":      {joinTimeout, joinTimeout, joinTimeout},
		answers:        {always, minute, minute},
		"NATS is down": {always, minute, joinTimeout},
	} {
		for i, store := range stores {
			// An earlier failure of another kind must not shorten the wait.
			for _, before := range []string{"", "fails", "missing"} {
				if before == sign {
					continue
				}
				search, now := store, time.Second
				search.joinTimeout = joinTimeout
				waitFor := func(sign string, most time.Duration) time.Duration {
					survey, began := surveyOf(t, sign), now
					for ; now-began < most; now += time.Second {
						if obstacle, isOverdue := search.observe(now, &survey, []gossip.Origin{1}); obstacle == "" || isOverdue {
							break
						}
					}
					return now - began
				}
				if before != "" {
					waitFor(before, always)
				}
				if got := waitFor(sign, always); got != want[i] {
					t.Errorf("%q after %q, with the store %+v: waits %v, want %v", sign, before, store, got, want[i])
				}
			}
		}
	}
}

// A rollout without a health check stops the old replicas, although they could never send to the new member.
func TestANewStoreRemembersANodeThatItNeverHeard(t *testing.T) {
	for name, tc := range map[string]struct {
		isNew, isReached bool
		seconds          int
		waits            bool
	}{
		"never reached":      {isNew: true, seconds: 5, waits: true},
		"reached in the end": {isNew: true, seconds: 5, isReached: true},
		"seen for a moment":  {isNew: true, seconds: 1},
		"a used store":       {seconds: 5},
	} {
		search, now := seedSearch{isNew: tc.isNew}, time.Duration(0)
		observe := func(sign string, reached ...gossip.Origin) string {
			survey := surveyOf(t, sign)
			now += time.Second
			obstacle, _ := search.observe(now, &survey, reached)
			return obstacle
		}
		for range tc.seconds {
			observe(answers, 1)
		}
		if tc.isReached {
			observe(answers, 1, 2)
		}
		if obstacle := observe("refuses", 1); (obstacle != "") != tc.waits {
			t.Errorf("%s: the obstacle is %q, but waiting should be %v", name, obstacle, tc.waits)
		}
	}
}

// failingSeed returns a dns+ seed whose lookups fail with err. If err is nil, the name does not exist. After a call of
// repair, the seed leads to n.
func failingSeed(n *Node, err error) (seed string, repair func()) {
	address := n.GossipAddr()
	seed = "dns+seed-of-" + address
	withVirtualNet(func() { virtualNet.names[seed] = virtualName{err: err} })
	return seed, func() {
		withVirtualNet(func() { virtualNet.names[seed] = virtualName{addresses: []string{address}} })
	}
}

func TestStoreCopiesTheListOfAReplicaBehindAFailingSeed(t *testing.T) {
	misbehaves := errors.New("server misbehaving")
	for past, lookupErr := range map[string]error{"new": misbehaves, "used": misbehaves, "rolled back": nil} {
		t.Run(past, func(t *testing.T) {
			eachStore(t, func(t *testing.T, withoutKey func(string, ...string) Config) {
				key := bytes.Repeat([]byte{7}, 32) // A seed name needs a key.
				member := func(name string, seeds ...string) Config {
					cfg := withoutKey(name, seeds...)
					cfg.Key = key
					return cfg
				}
				if past == "used" {
					a := startNode(t, member("a"))
					fixtures.Eventually(t, "ready", a.life.isReady)
					(&rig{t: t, nodes: []*Node{a}}).revoke(0, "long ago", rescind.AckLocal)
					a.Close()
				}
				replica := openReplica(t, Config{Name: "replica", Key: key, Gossip: joining()})
				h := makeHistory(t, replica)
				if past == "rolled back" {
					a := startNode(t, patient(member("a", replica.GossipAddr())))
					h.check(t, a)
					a.Close()
					h.logOut(t, replica, "after the rollback")
				}

				seed, repair := failingSeed(replica, lookupErr)
				cfg := member("a", seed)
				cfg.JoinTimeout = logSettleTime
				a := startNode(t, cfg)
				staysUnready(t, "the seed "+seed, a)
				repair()
				if past == "used" { // The replica's list started later than the store's.
					awaitRefusal(t, a)
					wantVerdict(t, a, tokenOf("logged out"), rescind.Revoked)
					return
				}
				h.check(t, a)
			})
		})
	}
}

// The reported obstacle recommends cluster.bootstrap, which would mislead the operator of a healthy cluster.
func TestSearchExpectsAHeartbeatOnlyJustAfterAnAnswer(t *testing.T) {
	search, now := seedSearch{isNew: true}, time.Duration(0)
	for _, step := range []struct {
		after time.Duration
		sign  string
		want  bool
	}{{time.Second, "times out", false}, {time.Minute, answers, true}, {heartbeatsWithin, answers, false}} {
		survey := surveyOf(t, step.sign)
		now += step.after
		if search.observe(now, &survey, nil); search.expectsHeartbeat() != step.want {
			t.Errorf("at %v, when the seed %s: expectsHeartbeat is %v", now, step.sign, !step.want)
		}
	}
}

// A replica answers at its address a moment before its first heartbeat arrives. This test prolongs that moment.
func TestNewStoreWaitsForANodeThatAnswers(t *testing.T) {
	eachStore(t, func(t *testing.T, member func(string, ...string) Config) {
		endpoint := delivery.Endpoint{
			Cluster: defaults.Cluster, Name: "mute", Node: 1, Handler: func(string, []byte) {}, OnChange: func() {},
		}
		mute := must(openVirtualGossip(endpoint, delivery.MemberlistOptions{}))
		defer mute.Close(t.Context())
		staysUnready(t, answers, startNode(t, member("a", mute.Addr())))
	})
}

func TestUsedStoreStartsBesideADeadSeed(t *testing.T) {
	eachStore(t, func(t *testing.T, member func(string, ...string) Config) {
		a := startNode(t, member("a"))
		fixtures.Eventually(t, "ready", a.life.isReady)
		(&rig{t: t, nodes: []*Node{a}}).revoke(0, "logged out", rescind.AckLocal)
		a.Close()
		silent, _ := silentSeed(t)
		a = startNode(t, member("a", silent))
		fixtures.Eventually(t, "ready", a.life.isReady)
		wantVerdict(t, a, tokenOf("logged out"), rescind.Revoked)
	})
}
