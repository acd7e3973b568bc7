package httpapi

import (
	"cmp"
	"fmt"
	"net/http"

	"rescind/cluster"
	"rescind/internal/base/problem"
	"rescind/internal/base/telemetry"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/replica"
	"rescind/internal/server/diagnosis"
	"rescind/internal/server/wire"
)

// Drain prepares for shutdown. From then on /readyz answers 503, so that load balancers send requests elsewhere
// before the server closes. Event streams end, and responses ask clients to close their keep-alive connections. All
// other requests are still served.
func (a *API) Drain() {
	a.draining.Store(true)
	a.drain()
}

// healthz reports that the process is running. It does not ask the node: an orchestrator must not restart a node
// because its peers are down.
func (a *API) healthz(w http.ResponseWriter, _ *http.Request) {
	wire.Write(w, http.StatusOK, struct {
		Status string `json:"status"`
	}{"ok"})
}

type readiness struct {
	Ready       bool     `json:"ready"`
	Reasons     []string `json:"reasons"` // why not, or what else an operator should know
	StalenessMS *float64 `json:"staleness_ms"`
}

func (a *API) readyz(w http.ResponseWriter, _ *http.Request) {
	writeReadiness(w, a.readiness(a.status()))
}

// readyzFresh is like readyz, but also fails while the node refuses checks as stale. A node that never does so fails it
// while its staleness is unknown or exceeds the maximum.
func (a *API) readyzFresh(w http.ResponseWriter, _ *http.Request) {
	most := cmp.Or(a.logout.Node.MaxStaleness(), replica.DefaultMaxStaleness)
	isRefusing := nodeapi.RefusesAsStale(a.cfg.Node)
	st := a.status()
	ready := a.readiness(st)
	switch {
	case !isRefusing && !st.ServesStale:
	case !st.Staleness.Known:
		ready.fail("the staleness is unknown")
	case st.Staleness.Bound > most:
		ready.fail(fmt.Sprintf("this node may be %s behind; checks.max-staleness is %v",
			telemetry.FormatDuration(st.Staleness.Bound), most))
	case isRefusing:
		ready.fail("checks get 503, because this node may lack a logout")
	}
	writeReadiness(w, ready)
}

// fail marks the node as not ready, and puts reason first in the list.
func (r *readiness) fail(reason string) {
	r.Ready = false
	r.Reasons = append([]string{reason}, r.Reasons...)
}

func writeReadiness(w http.ResponseWriter, ready readiness) {
	status := http.StatusOK
	if !ready.Ready {
		status = http.StatusServiceUnavailable
		problem.NotReady.SetRetry(w.Header())
	}
	wire.Write(w, status, ready)
}

// Ready reports whether /readyz answers 200.
func (a *API) Ready() bool { return a.readiness(a.status()).Ready }

func (a *API) readiness(st cluster.Status) readiness {
	ready := readiness{
		Ready:       st.Ready,
		Reasons:     cluster.Words(st.Reasons),
		StalenessMS: wire.MillisOrNull(st.Staleness.Bound, st.Staleness.Known),
	}
	if a.draining.Load() {
		ready.fail("draining")
	}
	return ready
}

// status returns the node's status together with that of its verifier. The probes, GET /v1/cluster, the dashboard and
// the metrics all read it, so that they agree. It asks the node first, because a verifier reports no mismatch while its
// node loads.
func (a *API) status() cluster.Status {
	st := a.cfg.Node.Status()
	return diagnosis.WithVerifier(st, a.cfg.Verifier.Readiness())
}

// checkingNode is the API's node, with the status of API.status.
type checkingNode struct {
	Node
	api *API
}

func (n checkingNode) Status() cluster.Status { return n.api.status() }
