package follower

import (
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/follow"
	"rescind/internal/replica"
)

// afterOneEcho returns a ready node without a link, whose parent has just reported told.
func afterOneEcho(t *testing.T, told follow.ParentState, policy Policy) *Node {
	n := &Node{set: filter.New(filter.Options{}), alive: t.Context()}
	n.replica = n.newReplica(Config{Policy: policy})
	n.writes = testQueue(t)

	child := follow.NewChild(follow.ChildConfig{Name: "c", Instance: 1})
	child.Connected(n.now())
	for _, f := range []follow.Frame{
		&follow.Cluster{}, &follow.Welcome{Version: follow.Version}, &follow.Mark{Loaded: true},
		&follow.Echo{N: 1, ParentState: told},
	} {
		if err := child.Step(n.now(), f); err != nil {
			t.Fatal(err)
		}
	}
	n.linkState.Store(&linkState{proof: child.Proof(), contact: child.Contact(), ready: true})
	return n
}

func TestAFollowerRefusesUnlessItsParentAnswersAndIsInTouch(t *testing.T) {
	var (
		serve      = Policy{ServeStale: true}
		healthy    = follow.ParentState{Known: true}
		cutOff     = follow.ParentState{Known: true, Bound: time.Minute}
		inRollCall = follow.ParentState{Known: true, Bound: time.Minute, Excused: time.Minute}
	)
	for name, c := range map[string]struct {
		told    follow.ParentState
		silence time.Duration
		policy  Policy
		want    rescind.Verdict
	}{
		"a short silence":         {told: healthy, silence: 9 * time.Second, want: rescind.Valid},
		"a long silence":          {told: healthy, silence: replica.DefaultMaxStaleness, want: rescind.Stale},
		"silence and serve":       {told: healthy, silence: time.Hour, policy: serve, want: rescind.Valid},
		"a parent out of touch":   {told: cutOff, want: rescind.Stale},
		"a roll call":             {told: inRollCall, want: rescind.Valid},
		"a roll call, and reject": {told: inRollCall, policy: Policy{RejectStale: true}, want: rescind.Stale},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := afterOneEcho(t, c.told, c.policy)
			time.Sleep(c.silence)
			got, s := n.Check(rescind.Token{Issuer: "iss", ID: "good"}), n.Status()
			if got != c.want || s.Refusing != (c.want == rescind.Stale) || !s.Ready {
				t.Errorf("%s: the verdict is %v, want %v; refusing=%v, ready=%v", name, got, c.want, s.Refusing, s.Ready)
			}
		})
	}
}

// A follower that wakes from a freeze gets its first lease before its first echo.
func TestALeaseKeepsAFollowerInTouch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := afterOneEcho(t, follow.ParentState{Known: true}, Policy{})
		n.leases = newLeaseReceiver(Config{Leases: true})
		n.leases.SetOffered(true)
		defer n.leases.SetOffered(false)
		good := rescind.Token{Issuer: "iss", ID: "good"}

		time.Sleep(time.Minute)
		if got := n.Check(good); got != rescind.Stale {
			t.Errorf("without a lease, the verdict is %v", got)
		}

		n.leases.Prove(replica.SteadyClock() + time.Second)
		if got := n.Check(good); got != rescind.Valid {
			t.Errorf("with a lease, the verdict is %v", got)
		}
	})
}

func TestARelayPassesAnExcuseOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := afterOneEcho(t, follow.ParentState{Known: true, Bound: time.Minute, Excused: time.Minute}, Policy{})
		if told := n.currentReport(); told.Bound < time.Minute || told.Bound-told.Excused > time.Second {
			t.Errorf("the relay reports %+v, want a minute that is excused", told)
		}
	})
}
