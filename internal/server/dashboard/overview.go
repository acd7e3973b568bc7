package dashboard

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/internal/base/telemetry"
	"rescind/internal/network/delivery"
	"rescind/internal/server/diagnosis"
)

// maxRows bounds tables, whose rows come from the network.
const maxRows = 200

// head is what every page has.
type head struct {
	Title, Node, Cluster, Version string
	Operator                      string // "" while nobody is signed in
	Links                         []Link
	Live                          string // path of the stream of fragments; "" if there is none
	Refresh                       bool   // The page reloads itself if JavaScript is off.
	Address                       string // where a GET shows the page again; "" if the page's own address does
	KeepsText                     bool   // The browser keeps the text in the page's fields across loads.
}

func (d *Dashboard) head(title, operator string) head {
	st := d.cfg.Node.Status()
	return head{
		Title: title, Node: st.Name, Cluster: st.Cluster, Version: d.cfg.Version, Operator: operator, Links: d.cfg.Links,
	}
}

// overview serves the first page, or the sign-in form.
func (d *Dashboard) overview(w http.ResponseWriter, r *http.Request) {
	o, ok := d.sessions.find(sessionOf(r), time.Now(), true)
	if !ok {
		d.signInPage(w, r, http.StatusOK, d.sessions.whyEnded(sessionOf(r)))
		return
	}
	if page := wantedPage(r); page != "/" { // The operator has signed in at another tab, and reloads this one.
		http.Redirect(w, r, page, http.StatusSeeOther)
		return
	}

	h := d.head("Overview", o.Name)
	h.Live, h.Refresh = livePath, true
	write(w, http.StatusOK, "overview.html", struct {
		head
		state
	}{h, d.look(time.Now())})
}

func (d *Dashboard) signInPage(w http.ResponseWriter, r *http.Request, status int, failure string) {
	h := d.head("Sign in", "")
	h.Address = "/" + signInQuery(r)
	write(w, status, "signin.html", struct {
		head
		Failure, Action string
	}{head: h, Failure: failure, Action: "/dashboard/sign-in" + signInQuery(r)})
}

// state is what the live part of the overview shows.
type state struct {
	Now        time.Time
	Ready      bool
	Draining   bool
	Problems   []diagnosis.Problem
	Health     health
	Tiles      []tile
	Internals  []tile
	Follows    *cluster.Following
	Fleet      *fleet // nil: nobody may follow this node
	Map        clusterMap
	Members    []memberRow
	HasOffsets bool // Some member's clock is noticeably off.
	Matrix     matrix
	Scopes     []scopeRow
	Suspended  int // the number of suspended users
	Transports []delivery.Status
	Events     []event

	Window, Distribution, Rates, Staleness chart
}

// health returns one word for the state of a node, and the CSS class for that word.
type health struct{ Word, Class string }

func healthOf(ready bool, problems []diagnosis.Problem) health {
	var worst diagnosis.Severity
	for _, p := range problems {
		worst = max(worst, p.Severity)
	}
	switch {
	case !ready || worst == diagnosis.Critical:
		return health{"critical", "silent"}
	case worst == diagnosis.Warning:
		return health{"degraded", "one-way"}
	}
	return health{"ok", "alive"}
}

type tile struct{ Name, Value, Note string }

type memberRow struct {
	cluster.Member
	Class  string
	Bar    float64 // the length of the staleness bar, from 0 to 100
	Offset string  // how far the member's clock is ahead; "" if that cannot matter
}

type scopeRow struct {
	Scope, Class string
	Held         int
	Rate         string // revocations a second during the last minute
}

// look gathers the state of this moment.
func (d *Dashboard) look(now time.Time) state {
	st := d.cfg.Node.Status()
	s := state{
		Now: now, Ready: st.Ready, Draining: d.cfg.Draining(), Problems: d.problems(st), Transports: st.Transports,
		Events: d.events.latest(),
	}
	windows := d.history.bins(now, windowWidth, int(span/windowWidth))
	rates := d.history.bins(now, rateWidth, int(span/rateWidth))
	s.Window = windowChart(now, st.Window.Bounds, windows)
	s.Distribution = distributionChart(st.Window, sumWindows(windows, len(st.Window.Counts)))
	s.Rates = rateChart(now, rates)
	s.Staleness = stalenessChart(now, rates, st)
	bad := map[string]bool{}
	for _, m := range st.Members[:min(len(st.Members), maxRows)] {
		row := rowOf(st, m)
		bad[m.Origin] = row.Class == "one-way"
		s.Members = append(s.Members, row)
		s.HasOffsets = s.HasOffsets || row.Offset != ""
	}
	s.Health, s.Follows, s.Fleet = healthOf(st.Ready, s.Problems), st.Follows, fleetOf(st)
	s.Map, s.Matrix = newMap(st, bad), matrixOf(st)
	s.Map.Self.Class = s.Health.Class
	for _, scope := range rescind.Scopes() {
		s.Scopes = append(s.Scopes, scopeRow{scope.String(), classOf(scope), st.Revocations[scope], lastMinute(rates, scope)})
	}
	s.Suspended = d.cfg.Node.Suspensions()
	s.Tiles, s.Internals = tiles(st)
	return s
}

// lastMinute returns the rate of one scope over the last full minute of bins.
func lastMinute(rates []bin, scope rescind.Scope) string {
	n := uint64(0)
	count := int(time.Minute / rateWidth)
	for _, b := range rates[max(0, len(rates)-1-count) : len(rates)-1] {
		n += b.inForce[scope]
	}
	return showNumber(float64(n) / 60)
}

func rowOf(st cluster.Status, m cluster.Member) memberRow {
	row := memberRow{Member: m, Class: string(m.State), Offset: showOffset(m.ClockSkew, m.ClockSkewError)}
	if m.State == cluster.MemberAlive && (!m.Known || m.Staleness > diagnosis.StaleLimit(st)) {
		row.Class = "one-way"
	}
	if m.Known {
		row.Bar = durations(0, 100).at(m.Staleness.Seconds())
	}
	return row
}

// tiles returns the figures that matter most, and the others.
func tiles(st cluster.Status) (first, internals []tile) {
	note := "this node has not synchronised with any peer"
	if len(st.Members) > 0 {
		note = "some members have not answered this node yet"
	}
	if st.Staleness.Known {
		note = "this node has every revocation acknowledged longer ago"
	}
	limit := "no limit"
	if st.Max > 0 {
		limit = fmt.Sprintf("the list is %.1f %% full", 100*float64(st.Records)/float64(st.Max))
	}
	perRecord := ""
	if st.Records > 0 {
		perRecord = fmt.Sprintf("%.0f bytes per record", float64(st.Filter.Bytes)/float64(st.Records))
	}
	first = []tile{
		reachTile(st),
		{"Staleness", showStaleness(st.Staleness.Bound, st.Staleness.Known), note},
		{"Live revocations", showCount(st.Total), limit},
		{"Accepted here", showCount(st.Counters.Revoked), "since this node started"},
	}
	internals = []tile{
		{"Filter fill", fmt.Sprintf("%.1f %%", 100*st.Filter.Fill),
			counted(st.Filter.FalsePositives, "false positive,", "false positives, all") + " corrected by the exact table"},
		{"Revocation memory", showBytes(st.Filter.Bytes), perRecord},
		{
			"Repairs", showCount(st.Counters.Repairs),
			fmt.Sprintf("gaps requested; anti-entropy rounds: %d equal, %d different, %d unanswered",
				st.Comparisons.Equal, st.Comparisons.Different, st.Comparisons.Unanswered),
		},
		{"Uptime", telemetry.FormatDuration(st.Uptime), "origin " + st.Origin + ", epoch " + fmt.Sprint(st.Epoch)},
	}
	if st.InMemory {
		return append(first, listTile(st)), internals
	}
	return first, append(internals, tile{"Commits to disk", showCount(st.Counters.Commits), "all synced"})
}

// listTile shows the start time of a list that is kept in memory.
func listTile(st cluster.Status) tile {
	const name = "List in memory since"
	switch start := st.ListStart.UTC(); {
	case st.Provisional:
		return tile{name, "provisional", "other replicas may not find this list; logouts are not confirmed"}
	case !start.IsZero():
		return tile{name, start.Format("15:04:05"), start.Format("UTC on 2006-01-02") + "; older tokens get 401"}
	case st.Ready:
		return tile{name, "no start time", "tokens of any age are accepted"}
	}
	return tile{name, "unknown", "this node is not ready"}
}

// reachTile shows which nodes this node reaches: its parent, or the number of members. For named members it also shows
// how many are needed.
func reachTile(st cluster.Status) tile {
	q := st.Quorum
	switch {
	case st.Follows != nil:
		return tile{"Follows", cmp.Or(short(st.Follows.Parent, 18), "nobody"), st.Follows.State}
	case q == nil:
		n := countByState(st.Members)
		return tile{
			"Other members reached",
			showCount(n[cluster.MemberAlive]), showCount(n[cluster.MemberUnreachable]) + " unreachable",
		}
	}
	note := counted(q.Need, "is", "are") + " needed"
	if len(q.Missing) > 0 {
		note += "; not reached: " + strings.Join(q.Missing, ", ")
	}
	if len(q.Before) > 0 {
		note += "; the member list is changing, and a majority of " + strings.Join(q.Before, ", ") + " is needed, too"
	}
	return tile{"Members reached", fmt.Sprintf("%d of %d", q.Reached, q.Size), note}
}
