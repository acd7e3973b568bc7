// Package metrics exports a node's state as Prometheus metrics.
//
// Each metric is one row of a table, with its name, help text, labels and the function that reads its value.
// docs/reference/metrics.md is generated from these tables.
//
// Names that are received from the network create a bounded number of series. An unknown value is +Inf or absent,
// never 0.
package metrics

import (
	"log/slog"
	"net/http"
	"runtime"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"rescind/cluster"
	"rescind/cluster/membermetrics"
	"rescind/internal/base/telemetry/promtable"
	"rescind/internal/network/admission"
	"rescind/internal/server/access"
	"rescind/internal/server/diagnosis"
	"rescind/internal/server/forwardauth"
	"rescind/internal/server/provider"
	"rescind/internal/server/ssf"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/tokenmetrics"
)

type (
	metric[S any] promtable.Row[S]
	put           = promtable.Put
)

// Config lists the sources of the metrics. The fields from Warnings to Rooms may be nil if there is nothing to measure.
type Config struct {
	Node     Node
	Draining func() bool
	Version  string

	Callers   *access.Stats
	Providers *provider.Ledger
	Verifier  *token.Verifier

	Warnings     func() uint64 // counts the warnings in receipts
	Issued       func() issuer.Stats
	EventPolls   func() []ssf.PollStats
	Transmitter  *ssf.Transmitter // may be nil
	Settings     func() diagnosis.Settings
	Certificates func() []diagnosis.Certificate
	Rooms        func() []admission.Stats

	Logger *slog.Logger
}

// Metrics serves the metrics of one node. It has its own registry, so an embedder's global registry stays clean and
// two nodes can share a process.
type Metrics struct {
	http.Handler
	Registry *prometheus.Registry

	Handshakes  atomic.Uint64          // TLS handshakes that failed
	GRPCRefused forwardauth.LimitStats // gRPC requests that exceeded a limit
}

// Node provides the status that the metrics export. *cluster.Node implements it.
type Node interface{ Status() cluster.Status }

// New returns the metrics of the sources in cfg, in a new registry.
func New(cfg Config) *Metrics {
	m := &Metrics{Registry: prometheus.NewRegistry()}
	var receivers func() []ssf.ReceiverStats
	if cfg.Transmitter != nil {
		receivers = cfg.Transmitter.Stats
	}
	m.Registry.MustRegister(
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		membermetrics.OfServer(cfg.Node, cfg.Draining, membermetrics.Rows),
		promtable.Of(func() string { return cfg.Version }, ofBuild),
		promtable.Of(func() *Metrics { return m }, ofServers),
		promtable.Of(func() *access.Stats { return cfg.Callers }, ofCallers),
		promtable.OfEach(cfg.Providers.Entries, ofProviders),
		promtable.OfOptional(cfg.Warnings, ofWarnings),
		tokenmetrics.OfVerifier(cfg.Verifier),
		tokenmetrics.OfIssuer(cfg.Issued),
		promtable.OfEach(cfg.EventPolls, ofPolls),
		promtable.OfEach(receivers, ofReceivers),
		promtable.OfOptional(cfg.Settings, ofSettings),
		promtable.OfEach(cfg.Certificates, ofCertificates),
		promtable.OfEach(cfg.Rooms, ofRooms),
	)
	m.Handler = promhttp.HandlerFor(m.Registry, promhttp.HandlerOpts{
		ErrorLog: slog.NewLogLogger(cfg.Logger.Handler(), slog.LevelError),

		// One invalid series must not hide the others.
		ErrorHandling:       promhttp.ContinueOnError,
		MaxRequestsInFlight: 8,
	})
	return m
}

var ofBuild = []metric[string]{
	{"build_info", "Always 1; the labels give the Rescind and Go versions.", "version goversion",
		func(version string, put put) { put(1, promtable.Label(version), runtime.Version()) }},
}
