// Package api is the contract between the system tests and their instrumented API, the program in ./program.
//
// The tests also run that program as the last release builds it, so the variable and the JSON names must stay.
package api

import "time"

// Variable names the environment variable that holds the Settings, as JSON.
const Variable = "TEST_API_SETTINGS"

// These are the values of Settings.Driver.
const (
	Pgx     = "pgx"
	Pgxpool = "pgxpool"
	Pq      = "pq"
	MySQL   = "mysql"
)

// DefaultPoolSize is the default of Settings.PoolSize.
const DefaultPoolSize = 4

// Settings holds what an application passes to its guard. The other settings are RESCIND_* variables.
type Settings struct {
	Socket      string   // The API listens on this Unix socket once it is ready. No network fault affects the socket.
	Secrets     [][]byte // The first secret is guard.Config.Secret.
	Lifetime    time.Duration
	Driver, DSN string // Without a driver, the API has no database.
	PoolSize    int    // The pool opens and keeps at most this many connections.

	IsLight   bool          // The API uses sqlguard.Open, and not auto.Open.
	ClockLead time.Duration // The node's clock is this far ahead. Such a node has a database, and gossips on loopback.
}

// Reply is a response of the API, together with what the API has measured.
type Reply struct {
	Status int
	Body   string

	// Took is the time for which the process ran while it served the request. A frozen or starved process misses its
	// ticks, so Took exceeds the real time by at most two ticks, and a busy machine only lowers it.
	Took time.Duration

	Staleness         Staleness // The replica stated this just before it served the request.
	HasStoppedWaiting bool      // The replica has logged, at some time, that checks do not wait for a read.
}

// Staleness is how far a replica may be behind.
type Staleness struct {
	Known bool
	Bound time.Duration
}

// Status is the body of the route /status.
type Status struct {
	Members    int
	Heard      int // The replica has heartbeats of this many live members.
	CheckWaits uint64
	Problems   []string // These are the findings of the diagnosis.
}
