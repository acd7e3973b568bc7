package engine

import (
	"crypto/tls"
	"database/sql"
	"log/slog"
	"time"

	"rescind"
	"rescind/internal/storage/sqllog"
)

// Config configures a node. [rescind/cluster.Config] has a field of the same name for each field without a comment, and
// documents it. Programs cannot reach this type, so an option that only Rescind's own packages set belongs here alone.
type Config struct {
	Cluster       string
	Name          string
	Key           []byte
	TransportKeys [][]byte

	DataDir   string
	Gossip    *Gossip
	NATS      *NATS
	SharedLog *SharedLog
	SQL       *sql.DB
	Memory    *Memory

	// SQLSetup says how a node with SQL came by its name and key.
	SQLSetup sqllog.Setup

	Members     []string
	MaxMembers  int
	JoinTimeout time.Duration
	Bootstrap   bool
	ForgetAfter time.Duration

	MaxLifetime      time.Duration
	RememberLifetime bool
	TokenSecrets     [][]byte
	Issuers          []string

	MaxRevocations int
	IssuerShare    int
	MaxBytes       int
	Ack            rescind.Ack
	RefuseIsolated bool
	RejectStale    bool
	MaxStaleness   time.Duration
	VersionWait    time.Duration

	OneTime          *OneTime
	RevokeDoubleUsed bool
	OnDoubleUse      func(DoubleUse)

	Followers *Followers

	Logger *slog.Logger
	Now    func() time.Time
}

// OneTime configures strict one-time tokens, which the whole cluster accepts at most once. The NATS servers of
// Config.NATS decide which use of a token is the first, and must have JetStream enabled. The node enables JetStream on
// its embedded server (NATS.Embed). Every node must use the same servers and the same number of buckets.
type OneTime struct {
	// Buckets is the number of key-value buckets that the tokens are spread over. 0 means 4; the maximum is 64.
	Buckets int
	// Replicas is the number of servers that store each bucket: 1, 3 or 5. 0 means 1.
	Replicas int

	// DangerouslyAssumeSync allows NATS servers that are not embedded in a node. Each server must be configured
	// with sync_interval: always, which the node cannot verify. Without that setting, a token can be used a second
	// time after a power failure.
	DangerouslyAssumeSync bool

	// Domain is the JetStream domain of the buckets. Empty means SharedLog.Domain or, if that is not set either, the
	// domain of the servers that the node connects to. If the buckets already exist in those servers' domain, the node
	// keeps using them.
	Domain string
}

// Gossip configures the memberlist transport.
type Gossip struct {
	Bind      string // host:port to listen on, UDP and TCP; port 0 picks one
	Advertise string // host:port at which peers reach this node; empty derives it from Bind
	// Join lists nodes to contact when joining (seeds). Each is host:port, dns+name:port or dnssrv+name. The node
	// retries them indefinitely.
	Join []string

	// Regional declares that members in other regions are reachable only through NATS. The node then does not warn when
	// gossip cannot reach those members.
	Regional bool

	// MaxStreamBytes limits the total memory that incoming connections may use before they have authenticated with the
	// cluster key. 0 means 64 MiB.
	MaxStreamBytes int64
}

// NATS configures the NATS transport. [rescind/cluster.NATS] documents the fields.
type NATS struct {
	URL string

	CredsFile    string
	NKeyFile     string
	TokenFile    string
	User         string
	PasswordFile string

	CAFile   string
	CertFile string
	KeyFile  string
	TLS      *tls.Config

	Embed NATSServer

	MaxPending int // Tests set this field of transport.NATSConfig.
}

// NATSServer is an embedded NATS server that starts and stops with its node.
type NATSServer interface {
	// Addr returns the host:port on which the server will listen.
	Addr() string

	// Start starts the server and returns once clients can connect at url. If storeDir is set, the server enables
	// JetStream and syncs every write. Unless allowRemote is true, it refuses to listen on a non-loopback address.
	Start(storeDir string, allowRemote bool, log *slog.Logger) (url string, stop func(), err error)
}

// isStandalone reports whether the node is configured without a transport, and therefore without peers.
func (c Config) isStandalone() bool { return c.Gossip == nil && c.NATS == nil }

// expectsPeers reports whether the configuration names somewhere to find peers: a NATS server or gossip seeds.
func (c Config) expectsPeers() bool {
	return c.NATS != nil || c.Gossip != nil && len(c.Gossip.Join) > 0
}

// needsDataDir reports whether the node, or its embedded NATS server, stores anything on the local disk.
func (c Config) needsDataDir() bool {
	return c.Memory == nil && c.SQL == nil && (c.SharedLog == nil || c.NATS != nil && c.NATS.Embed != nil)
}
