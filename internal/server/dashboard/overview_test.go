package dashboard

import (
	"strings"
	"testing"
	"time"

	"rescind/cluster"
	"rescind/follow"
	feed "rescind/follow/stream"
)

// TestOverviewShowsTheQuorum: people see how many of the named members are reached and needed, and
// who is missing. In an open cluster there is nothing to show.
func TestOverviewShowsTheQuorum(t *testing.T) {
	n := newFakeNode()
	d := newDashboard(t, n, t.Context())
	now := time.Now()
	if strings.Contains(strings.Join(d.render(now), "\n"), "Members reached") {
		t.Error("the page of an open cluster shows a quorum")
	}
	n.change(func(st *cluster.Status) {
		st.Quorum = &cluster.Quorum{
			Names: []string{"a", "b", "c"}, Size: 3, Need: 2, Reached: 1, Missing: []string{"b", "c"},
		}
	})
	page := strings.Join(d.render(now.Add(liveEvery)), "\n")
	for _, want := range []string{"Members reached", "1 of 3", "2 are needed; not reached: b, c"} {
		if !strings.Contains(page, want) {
			t.Errorf("the overview does not say %q", want)
		}
	}
}

// TestOverviewOfARelay shows its place in the tree, and does not call it alone.
func TestOverviewOfARelay(t *testing.T) {
	n := newFakeNode()
	n.change(func(st *cluster.Status) {
		st.Members, st.Transports = nil, nil
		st.Follows = &cluster.Following{Parent: "member-b"}
		st.Followers = &feed.Stats{Most: 1000, Below: 7, Followers: append(
			make([]feed.Follower, 2*maxRows), feed.Follower{Name: "<relay>", Below: 7},
			feed.Follower{Name: "slow-relay", Below: 1, Known: true, Oldest: follow.Oldest{Name: "pod", Behind: time.Minute}},
		)}
		st.Followers.Oldest = follow.Oldest{Name: "pod", Behind: time.Minute}
	})
	page := strings.Join(newDashboard(t, n, t.Context()).render(time.Now()), "\n")
	for text, want := range map[string]bool{
		"member-b": true, "&lt;relay&gt;": true, "402 of at most 1000": true, "first 200": true, "runs alone": false,
		`Furthest behind: <b>pod</b> <span class="pill one-way">1 min 0 s`: true,
		"<ul><li><b>slow-relay": true, "1 below it, furthest behind: <b>pod": true,
	} {
		if strings.Contains(page, text) != want {
			t.Errorf("the overview says %q: %t", text, !want)
		}
	}
}

// overviewWith returns the overview of a node whose status has been changed.
func overviewWith(t *testing.T, change func(*cluster.Status)) string {
	t.Helper()
	n := newFakeNode()
	n.change(change)
	return strings.Join(newDashboard(t, n, t.Context()).render(time.Now()), "\n")
}

func TestOverviewShowsOnlyAClockOffsetThatCanMatter(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		offset, margin time.Duration
		want           string
	}{
		{offset: 0, margin: 0},
		{offset: 8060 * time.Microsecond, margin: 8050 * time.Microsecond},
		{offset: -999 * ms, margin: 0},
		{offset: 5000 * ms, margin: 4500 * ms},
		{offset: 1500 * ms, margin: 65 * ms, want: "1.5 s ± 65 ms"},
		{offset: -1500 * ms, margin: 65 * ms, want: "-1.5 s ± 65 ms"},
	} {
		page := overviewWith(t, func(st *cluster.Status) {
			st.Members = []cluster.Member{{Name: "b", ClockSkew: c.offset, ClockSkewError: c.margin}, {Name: "c"}}
		})
		isShown := strings.Contains(page, `"Clock ahead by" class="number">`+c.want+"<")
		if c.want != "" && !isShown || c.want == "" && strings.Contains(page, "Clock") {
			t.Errorf("the overview does not show %v ± %v as %q", c.offset, c.margin, c.want)
		}
	}
}

func TestOverviewGivesTrafficItsUnits(t *testing.T) {
	page := overviewWith(t, func(st *cluster.Status) {
		st.Transports = []cluster.TransportStatus{
			{Name: "gossip", Sent: 1161, SentBytes: 1536, Received: 1, ReceivedBytes: 90},
		}
	})
	for _, want := range []string{">1\u00a0161 messages (1.5 KiB)<", ">1 message (90 B)<"} {
		if !strings.Contains(page, want) {
			t.Errorf("the overview does not say %q", want)
		}
	}
}
