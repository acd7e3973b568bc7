package admin

import (
	"net/http"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/server/diagnosis"
	"rescind/internal/server/wire"
)

// ClusterStatus is the response of GET /v1/cluster, made from a [cluster.Status]. Durations have their unit in their
// names, and are null where nothing has been measured.
type ClusterStatus struct {
	Cluster     string           `json:"cluster"`
	Identity    string           `json:"identity"`
	Name        string           `json:"name"`
	Origin      string           `json:"origin"`
	Epoch       uint64           `json:"epoch"`
	Version     string           `json:"version"`
	UptimeMS    float64          `json:"uptime_ms"`
	Ready       bool             `json:"ready"`
	Draining    bool             `json:"draining"`
	InMemory    bool             `json:"in_memory,omitzero"`
	ListStart   time.Time        `json:"list_start,omitzero"` // left out if the list has no start time
	Provisional bool             `json:"provisional,omitzero"`
	Minority    bool             `json:"minority,omitzero"`
	Reasons     []string         `json:"reasons"`
	Problems    []problemJSON    `json:"problems"`
	StalenessMS *float64         `json:"staleness_ms"`
	Members     []memberJSON     `json:"members"`
	Bound       string           `json:"bound"` // the cluster.BoundKind: "majority" or "listed"
	Quorum      *quorumJSON      `json:"quorum"`
	Revocations revocationsJSON  `json:"revocations"`
	Transports  []transportJSON  `json:"carriers"`
	Comparisons comparisonsJSON  `json:"comparisons"`
	Counters    cluster.Counters `json:"counters"`
	Window      windowJSON       `json:"window"`
	Key         keyJSON          `json:"key,omitzero"`
	Settings    *settingsJSON    `json:"settings,omitempty"`
	Followers   *followersJSON   `json:"followers,omitempty"` // the followers of this node
	Follows     *followingJSON   `json:"follows,omitempty"`   // set only on a follower
}

type keyJSON struct {
	Change int    `json:"change"`
	Step   string `json:"step"`
}

type followersJSON struct {
	Connected []followerJSON `json:"connected"`
	Total     int            `json:"total"`   // at any depth
	Most      int            `json:"most"`    // the limit on direct followers
	Stalest   *stalestJSON   `json:"stalest"` // at any depth
}

// stalestJSON is the follower that reports the greatest staleness. It is null if no follower has reported.
type stalestJSON struct {
	Name        string  `json:"name"`
	StalenessMS float64 `json:"staleness_ms"`
}

func stalestOf(name string, behind time.Duration) *stalestJSON {
	if name == "" {
		return nil
	}
	return &stalestJSON{name, wire.Millis(behind)}
}

type followerJSON struct {
	Name        string       `json:"name"`
	Address     string       `json:"address"`
	ConnectedMS float64      `json:"connected_ms"`
	Followers   int          `json:"followers"` // this follower's own followers, at any depth
	StalenessMS *float64     `json:"staleness_ms"`
	Stalest     *stalestJSON `json:"stalest"` // among this follower and its followers
}

type followingJSON struct {
	Parent  string   `json:"parent"`
	State   string   `json:"state"`
	Relays  int      `json:"relays"` // between this node and a member
	Members []string `json:"members"`
	Pending int      `json:"pending"`
	Promise string   `json:"promise"`
}

func followersOf(s *cluster.FollowStats) *followersJSON {
	if s == nil {
		return nil
	}
	all := &followersJSON{
		Connected: make([]followerJSON, 0, len(s.Followers)), Total: len(s.Followers) + s.Below, Most: s.Most,
		Stalest: stalestOf(s.Oldest.Name, s.Oldest.Behind),
	}
	for _, f := range s.Followers {
		all.Connected = append(all.Connected, followerJSON{
			Name: f.Name, Address: f.Address, ConnectedMS: wire.Millis(f.Since), Followers: f.Below,
			StalenessMS: wire.MillisOrNull(f.Staleness, f.Known), Stalest: stalestOf(f.Oldest.Name, f.Oldest.Behind),
		})
	}
	return all
}

// problemJSON describes a current finding.
type problemJSON struct {
	Name     string `json:"name"`
	Severity string `json:"severity"` // notice, warning or critical; the worst come first
	What     string `json:"what"`
	Meaning  string `json:"meaning"`
	Do       string `json:"do"`
}

type memberJSON struct {
	Name        string   `json:"name"`
	Origin      string   `json:"origin"`
	Epoch       uint64   `json:"epoch"`
	State       string   `json:"state"`
	StalenessMS *float64 `json:"staleness_ms"`
	LastHeardMS float64  `json:"last_heard_ms"`
	Protocol    int      `json:"protocol,omitzero"`
	Behind      uint64   `json:"behind"`
	Unacked     uint64   `json:"unacked"`

	// ClockSkewMS is how far the member's clock is ahead of this node's, give or take ClockErrorMS.
	ClockSkewMS  float64 `json:"clock_skew_ms"`
	ClockErrorMS float64 `json:"clock_error_ms"`
}

type revocationsJSON struct {
	Total    int            `json:"total"`
	Records  int            `json:"records"` // the size of the list, which Max limits
	Max      int            `json:"max"`
	Bytes    int            `json:"bytes"`
	MaxBytes int            `json:"max_bytes"` // 0: none
	ByScope  map[string]int `json:"by_scope"`
}

// comparisonsJSON counts the anti-entropy rounds that the node began.
type comparisonsJSON struct {
	Equal      uint64 `json:"equal"`
	Different  uint64 `json:"different"`
	Unanswered uint64 `json:"unanswered"`
}

// windowJSON is the propagation delay of the revocations accepted here.
type windowJSON struct {
	Count   uint64       `json:"count"`
	SumMS   float64      `json:"sum_ms"`
	Buckets []bucketJSON `json:"buckets"`
}

type bucketJSON struct {
	UpToMS *float64 `json:"up_to_ms"` // null: no upper bound
	Count  uint64   `json:"count"`    // in this bucket alone
}

// GetCluster serves GET /v1/cluster, which reports the node's status and its view of the cluster.
func (e *Endpoints) GetCluster(w http.ResponseWriter, _ *http.Request) error {
	st := e.Status()
	status := ClusterStatus{
		Cluster:     st.Cluster,
		Identity:    st.Identity,
		Name:        st.Name,
		Origin:      st.Origin,
		Epoch:       st.Epoch,
		Version:     e.Version,
		Settings:    newSettings(e.Settings),
		Key:         keyJSON(st.Key),
		UptimeMS:    wire.Millis(st.Uptime),
		Ready:       st.Ready && !e.Draining(),
		Draining:    e.Draining(),
		InMemory:    st.InMemory,
		ListStart:   st.ListStart.UTC(),
		Provisional: st.Provisional,
		Minority:    st.Minority,
		Reasons:     cluster.Words(st.Reasons),
		Problems:    problemsOf(e.Problems()),
		StalenessMS: wire.MillisOrNull(st.Staleness.Bound, st.Staleness.Known),
		Bound:       string(st.Bound),
		Quorum:      newQuorum(st.Quorum),
		Members:     membersOf(st.Members),
		Revocations: revocationsJSON{
			Total: st.Total, Records: st.Records, Max: st.Max, Bytes: st.Filter.Bytes, MaxBytes: st.MaxBytes,
			ByScope: byScope(st.Revocations),
		},
		Transports:  transportsOf(st),
		Comparisons: comparisonsJSON(st.Comparisons),
		Counters:    st.Counters,
		Window:      windowOf(st.Window),
		Followers:   followersOf(st.Followers),
		Follows:     (*followingJSON)(st.Follows),
	}
	wire.Write(w, http.StatusOK, clusterJSON{ClusterStatus: status, Store: storeOf(st)})
	return nil
}

// clusterJSON is the whole response of GET /v1/cluster.
type clusterJSON struct {
	ClusterStatus
	Store string `json:"store,omitempty"`
}

// storeOf returns the node's store as the setting store.kind names it, or "" for a follower, which has none.
func storeOf(st cluster.Status) string {
	switch {
	case st.Follows != nil:
		return ""
	case st.InMemory:
		return "memory"
	case st.Store.SQL:
		return "sql"
	case st.Store.DiskBytes > 0: // Even a new data directory has files.
		return "disk"
	}
	return "jetstream"
}

func problemsOf(found []diagnosis.Problem) []problemJSON {
	out := make([]problemJSON, 0, len(found))
	for _, p := range found {
		out = append(out, problemJSON{
			Name: p.Name, Severity: p.Severity.String(), What: p.What, Meaning: p.Meaning, Do: p.Do,
		})
	}
	return out
}

func membersOf(members []cluster.Member) []memberJSON {
	out := make([]memberJSON, 0, len(members))
	for _, m := range members {
		out = append(out, memberJSON{
			Name:        m.Name,
			Origin:      m.Origin,
			Epoch:       m.Epoch,
			State:       string(m.State),
			StalenessMS: wire.MillisOrNull(m.Staleness, m.Known),
			LastHeardMS: wire.Millis(m.LastHeard),
			Protocol:    m.Protocol,
			Behind:      m.Behind,
			Unacked:     m.Unacked,

			ClockSkewMS: wire.Millis(m.ClockSkew), ClockErrorMS: wire.Millis(m.ClockSkewError),
		})
	}
	return out
}

// byScope lists every scope, also those that hold nothing.
func byScope(counts map[rescind.Scope]int) map[string]int {
	out := make(map[string]int, recordfmt.NumScopes)
	for _, scope := range rescind.Scopes() {
		out[scope.String()] = counts[scope]
	}
	return out
}

func windowOf(h cluster.Histogram) windowJSON {
	out := windowJSON{SumMS: wire.Millis(h.Sum), Buckets: make([]bucketJSON, 0, len(h.Counts))}
	for i, n := range h.Counts {
		out.Count += n
		bucket := bucketJSON{Count: n}
		if i < len(h.Bounds) {
			bucket.UpToMS = wire.MillisOrNull(h.Bounds[i], true)
		}
		out.Buckets = append(out.Buckets, bucket)
	}
	return out
}
