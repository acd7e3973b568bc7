package config

import (
	"slices"
	"strings"
	"time"

	"rescind"
)

// Setting describes one setting.
type Setting struct {
	Key     string // "section.key": the name in the file, and of the flag after --
	Default string // as one would write it; empty: none
	Doc     string // one line
	Env     string // the environment variable
	Live    bool   // a running node applies a new value; others need a restart
	Auto    bool   // package guard/auto honours the setting; it refuses the others

	Entry []Field // of the list in the value, or in the file that it names; nil: it is not a list of entries
}

// Settings returns every setting in the order in which people should read them.
func Settings() []Setting {
	var all []Setting
	for _, s := range table() {
		all = append(all, s.Setting)
	}
	return all
}

// setting is a Setting and how it is stored.
type setting struct {
	Setting
	codec
	nodes bool // nodes of one cluster differ in it
}

// table returns the one source of flags, environment, file, help and Print.
func table() []setting {
	return slices.Concat([]setting{
		row("node.name", "", text(func(c *Config) *string { return &c.Node.Name }, anyText),
			"name of this node, unique in the cluster; the default is the host name").own(),
		row("cluster.name", "rescind", text(func(c *Config) *string { return &c.Cluster.Name }, clusterName),
			"name of the cluster, the same on all nodes: 1 to 64 letters, digits, - and _"),
		row("cluster.key-file", "", text(func(c *Config) *string { return &c.Cluster.KeyFile }, anyText),
			"file with the cluster key (32 bytes in base64); rotate it with 'rescind keys cluster'; the variable "+
				KeyVariable+" can hold the key instead; without a key, only loopback addresses are allowed").own(),
		row("cluster.transport-keys-file", "",
			text(func(c *Config) *string { return &c.Cluster.TransportKeysFile }, anyText),
			"file with the keys that encrypt messages between nodes, one per line, each 32 bytes in base64; the first key "+
				"encrypts and all keys decrypt; reloaded when it changes; if unset, the cluster key is used").live().own(),
		row("cluster.members", "", members(),
			"names of the members that store revocations, including this node: 1, or 3 to 9, as a list, comma-separated "+
				"or in repeated flags; must be the same on all members; acknowledgements and staleness are based on a "+
				"majority of them; if unset, every node that joins is a member; setting or unsetting it needs a "+
				"restart").live(),
		row("cluster.join-timeout", "10s",
			duration(func(c *Config) *time.Duration { return &c.Cluster.JoinTimeout }, 1, 0),
			"how long a starting node looks for a peer"),
		row("cluster.bootstrap", "false", onOff(func(c *Config) *bool { return &c.Cluster.Bootstrap }),
			"set to true on the first node of a new cluster, so that it becomes ready with an empty data directory even "+
				"if no seed answers; ignored once the node has met a member; with cluster.members, it lets a majority of "+
				"the members bootstrap the cluster, on the first start only").own(),
		row("cluster.alone", "false", onOff(func(c *Config) *bool { return &c.Cluster.Alone }),
			"set to true to declare that this node has no peers on purpose; without it, auto.Open refuses to run alone on "+
				"a platform that runs replicas").own(),
		row("cluster.max-members", "64", between(func(c *Config) *int { return &c.Cluster.MaxMembers }, 2, 1000),
			"maximum number of members if cluster.members is unset; further nodes are refused; run nodes that only check "+
				"tokens as followers (cluster.follow), which cost far less"),
		row("cluster.forget-after", "1h",
			duration(func(c *Config) *time.Duration { return &c.Cluster.ForgetAfter }, 1, 0),
			"how long an unreachable member still counts toward staleness and acknowledgements; with store.kind memory "+
				"only toward staleness, and the default is 30s").live(),
		row("http.addr", "127.0.0.1:8080", text(func(c *Config) *string { return &c.HTTP.Addr }, listenAddr),
			"host:port on which the HTTP API listens").own(),
		row("http.trusted-proxies", "", proxies(),
			"addresses and networks of the proxies whose X-Forwarded-For header is trusted, as a list, comma-separated or "+
				"in repeated flags").live(),
		row("http.cors-origins", "", origins(),
			"origins of the web pages that may call the non-admin endpoints and read the responses, including rejections "+
				"by /v1/check, as a list, comma-separated or in repeated flags; if unset, none may").live(),
		row("http.client-rate", "0", number(func(c *Config) *int { return &c.HTTP.ClientRate }, 0),
			"maximum logouts, OAuth revocations, suspensions, reinstatements, refreshes, one-time uses, events, "+
				"password changes and logins that end other sessions per second from one client address; 0 means no "+
				"limit, except that a public address may make only 50 logouts, revocations and refreshes per second "+
				"that are authorized by a token alone").live(),
		row("http.tls-cert-file", "", text(func(c *Config) *string { return &c.HTTP.CertFile }, anyText),
			"file with the TLS certificate chain, in PEM; reloaded when it changes; if unset, TLS is off").live().own(),
		row("http.tls-key-file", "", text(func(c *Config) *string { return &c.HTTP.KeyFile }, anyText),
			"file with the private key for http.tls-cert-file, in PEM").live().own(),
		row("admin.token-file", "", text(func(c *Config) *string { return &c.Admin.TokenFile }, anyText),
			"file with the admin token, at least 16 characters; the admin endpoints are off if no admin credential is "+
				"configured").live().own(),
		row("admin.tokens-file", "", text(func(c *Config) *string { return &c.Admin.TokensFile }, anyText),
			"YAML file with a list of named admin tokens; reloaded when it changes").live().own().of(described(adminFields)),
		row("admin.rate", "0", number(func(c *Config) *int { return &c.Admin.Rate }, 0),
			"maximum requests per second from one administrator; 0 means no limit").live(),
		row("admin.addr", "", text(func(c *Config) *string { return &c.Admin.Addr }, optional(listenAddr)),
			"host:port of a separate listener for the admin endpoints; if unset, http.addr serves them").own(),
		row("admin.scope", "", text(func(c *Config) *string { return &c.Admin.Scope }, anyText),
			"OAuth scope that makes the subject of an access token from any configured issuer an administrator; if unset, "+
				"access tokens grant no admin rights").live(),
		row("admin.client-ca-file", "", text(func(c *Config) *string { return &c.Admin.ClientCAFile }, anyText),
			"file with the CA certificates that verify administrators' TLS client certificates, in PEM; requires "+
				"http.tls-cert-file; if unset, client certificates grant no admin rights").live().own(),
		row("admin.client-crl-file", "", text(func(c *Config) *string { return &c.Admin.ClientCRLFile }, anyText),
			"file with one certificate revocation list (CRL) for each CA in admin.client-ca-file, in PEM; while a CRL is "+
				"out of date, its CA's certificates are rejected; if unset, revocation is not checked").live().own(),
		row("admin.client-names", "", clientNames(),
			"names in client certificates that grant admin rights, each prefixed with uri:, dns: or cn:, as a list, "+
				"comma-separated or in repeated flags").live(),
		row("grpc.addr", "", text(func(c *Config) *string { return &c.GRPC.Addr }, optional(listenAddr)),
			"host:port of the gRPC listener for Envoy's ext_authz; if unset, gRPC is off").own(),
		row("oauth.clients-file", "", text(func(c *Config) *string { return &c.OAuth.ClientsFile }, anyText),
			"YAML file with the list of clients that may use the OAuth endpoints; reloaded when it changes").live().own().of(
			described(clientFields)),
		row("oauth.issuer", "", text(func(c *Config) *string { return &c.OAuth.Issuer }, optional(issuerURL)),
			"public URL of this node; it is the iss claim of responses signed with oauth.key-file and, unless issuer.url "+
				"is set, the issuer in the OAuth metadata; if unset, the metadata uses http.addr").live(),
		row("oauth.resource", "", text(func(c *Config) *string { return &c.OAuth.Resource }, optional(issuerURL)),
			"URL of the API that this node protects; if set, rejections by /v1/check point clients to its resource "+
				"metadata (RFC 9728)").live(),
		row("oauth.key-file", "", text(func(c *Config) *string { return &c.OAuth.KeyFile }, anyText),
			"file with the keys that sign introspection responses and status lists; must be the same on all nodes; if "+
				"unset, responses are not signed").live().own(),
		row("oauth.status-list-size", "131072", statusListSize(),
			"number of entries in each published status list (publish-status in tokens.issuers); a multiple of 8").live(),
		row("oauth.status-list-ttl", "1m",
			duration(func(c *Config) *time.Duration { return &c.OAuth.StatusListTTL }, time.Second, time.Hour),
			"how long clients may cache a published status list; a node whose staleness exceeds this serves no list").live(),
		row("gossip.bind", "", text(func(c *Config) *string { return &c.Gossip.Bind }, optional(gossipListen)),
			"host:port on which gossip listens, UDP and TCP; the default port is 7946; if unset, gossip is off unless "+
				"gossip.join is set").own(),
		row("gossip.advertise", "", text(func(c *Config) *string { return &c.Gossip.Advertise }, optional(advertised)),
			"host:port at which other members reach this node; if unset, it is derived from gossip.bind").own(),
		row("gossip.join", "", join(),
			"seed nodes to join, each host:port, dns+name:port or dnssrv+name (SRV records), as a list, comma-separated "+
				"or in repeated flags").own(),
		row("gossip.regional", "false", onOff(func(c *Config) *bool { return &c.Gossip.Regional }),
			"set to true if gossip stays within a region and NATS connects the regions; members that gossip cannot reach "+
				"are then not reported as a problem"),
	}, natsRows(), []setting{
		row("data.dir", "./rescind-data", text(func(c *Config) *string { return &c.Data.Dir }, anyText),
			"data directory in which this node stores revocations; each node needs its own; must be unset with "+
				"store.kind memory").own(),
		row("tokens.leeway", "5s",
			duration(func(c *Config) *time.Duration { return &c.Tokens.Leeway }, 0, rescind.MaxLeeway),
			"clock skew allowed when checking exp, nbf and iat, at most 60s; iat may always be up to 30s in the future"),
		row("tokens.max-lifetime", "720h",
			duration(func(c *Config) *time.Duration { return &c.Tokens.MaxLifetime }, time.Minute, rescind.MaxLifetimeLimit),
			"maximum lifetime of a token, and the lifetime of revocations that have no explicit expiry; a follower uses "+
				"its parent's value, and a shorter value on a follower limits only the tokens that it accepts"),
		row("tokens.signature-cache", "1200000", number(func(c *Config) *int { return &c.Tokens.SignatureCache }, 0),
			"number of good token signatures to remember, so that a repeated token skips the signature check; memory "+
				"grows with use, by 20 bytes each; with a memory limit, the default shrinks to what fits; 0 means none").own(),
		row("tokens.issuers", "", issuerList(),
			"list of the trusted issuers and how to verify their tokens; as a flag or environment variable, the path of a "+
				"YAML or JSON file with that list").live().of(described(issuerFields)),
		row("memory.limit", "", size(func(c *Config) *int64 { return &c.Memory.Limit }, 1<<20),
			"memory limit of the process, such as 2GiB; it sets the defaults of revocations.max and "+
				"tokens.signature-cache (an explicit value that does not fit is an error) and limits the memory used for "+
				"unauthenticated clients; if unset, GOMEMLIMIT is used, or else 90% of the cgroup's limit, "+
				"or else no limit").live().own(),
		row("revocations.max", "10000000", count(func(c *Config) *int { return &c.Revocations.Max }),
			"maximum number of unexpired revocations; at this limit new ones are refused; with a memory limit (see "+
				"memory.limit), the default is the number that fits").live(),
		row("revocations.issuer-share", "50",
			between(func(c *Config) *int { return &c.Revocations.IssuerShare }, 0, 100),
			"percentage of revocations.max that a node accepts for one issuer if several are trusted, counting "+
				"issuer.url; administrators' revocations are exempt; 0 means no limit").live(),
		row("revocations.ack", "local", ack(),
			"which nodes must have stored a revocation before it is acknowledged: local, majority, all, or a number of "+
				"other nodes; with cluster.members the default is majority, with store.kind memory it is 1, and with "+
				"cluster.follow it is the member's setting").live(),
		row("revocations.isolated", "accept",
			text(func(c *Config) *string { return &c.Revocations.Isolated }, oneOf("accept", "refuse")),
			"whether to accept or refuse revocations when no peer has been reachable for cluster.forget-after").live(),
		row("checks.on-stale", "serve",
			text(func(c *Config) *string { return &c.Checks.OnStale }, oneOf("serve", "reject")),
			"what checks do while the node's staleness exceeds checks.max-staleness: serve (answer from local data, which "+
				"may accept a revoked token) or reject (answer 503)").live(),
		row("checks.max-staleness", "10s",
			duration(func(c *Config) *time.Duration { return &c.Checks.MaxStaleness }, 1, 0),
			"how far the node may lag behind the cluster before it counts as stale; see checks.on-stale").live(),
		row("checks.version-wait", "1s",
			duration(func(c *Config) *time.Duration { return &c.Checks.VersionWait }, time.Millisecond, time.Minute),
			"how long a check that carries a revocation's version waits for that revocation to arrive").live(),
		row("checks.token-schemes", "Bearer", tokenSchemes(),
			"schemes of the Authorization header that carry a user's token, such as Bearer, JWT; list all that your "+
				"application accepts, because a request with another scheme counts as anonymous; DPoP is always "+
				"accepted").live(),
		row("checks.token-headers", "", tokenHeaders(),
			"further request headers that may carry the token in checks and logouts, with or without a scheme, such as "+
				"X-Forwarded-Access-Token; naming Authorization allows a token without a scheme there").live(),
		row("checks.token-cookie", "", text(func(c *Config) *string { return &c.Checks.TokenCookie }, optional(tokenName)),
			"name of a cookie that may carry the token in checks and logouts; NAME.0, NAME.1 and so on are joined, and a "+
				"logout clears them; if unset, cookies are ignored").live(),
		row("checks.token-query", "", text(func(c *Config) *string { return &c.Checks.TokenQuery }, optional(tokenName)),
			"name of a query parameter that may carry the token in forward-auth requests, for browsers' WebSockets; "+
				"beware that URLs end up in logs; if unset, the query is ignored").live(),
		row("checks.certificate-header", "",
			text(func(c *Config) *string { return &c.Checks.CertificateHeader }, optional(tokenName)),
			"name of the header, such as Client-Cert, in which your proxy passes the client's certificate for "+
				"certificate-bound tokens; the proxy must always overwrite it, or clients can forge it; if unset, no header "+
				"is trusted").live(),
		row("shutdown.delay", "5s", duration(func(c *Config) *time.Duration { return &c.Shutdown.Delay }, 0, 0),
			"how long the node keeps serving after SIGTERM while /readyz answers 503").live().own(),
		row("metrics.deprecated", "true", onOff(func(c *Config) *bool { return &c.Metrics.Deprecated }),
			"also export the metric names and label values of earlier releases: true or false").own(),
		row("tracing.otlp-endpoint", "",
			text(func(c *Config) *string { return &c.Tracing.OTLPEndpoint }, optional(collectorURL)),
			"URL of an OpenTelemetry collector that receives spans of HTTP and gRPC requests by OTLP over HTTP; if unset, "+
				"OTEL_EXPORTER_OTLP_ENDPOINT is used, and without that tracing is off").own(),
		row("log.level", "info", logLevel(),
			"lowest level to log: debug, info, warn or error").live().own(),
		row("log.format", "text", text(func(c *Config) *string { return &c.Log.Format }, oneOf("text", "json")),
			"log format: text or json").own(),
	}, followRows(), issuingRows(), eventRows(), oneTimeRows(), storeRows())
}

func row(key, standard string, c codec, doc string) setting {
	return setting{
		Setting: Setting{Key: key, Default: standard, Doc: doc, Env: envName(key), Auto: autoHonours(key)}, codec: c,
	}
}

// live marks a setting whose new value a running node applies.
func (s setting) live() setting {
	s.Live = true
	return s
}

// own marks a setting in which the nodes of one cluster differ by nature.
func (s setting) own() setting {
	s.nodes = true
	return s
}

// of names the fields of the entries of a list.
func (s setting) of(entry []Field) setting {
	s.Entry = entry
	return s
}

const envPrefix = "RESCIND_"

// envName returns the environment variable of key.
func envName(key string) string {
	return envPrefix + strings.ToUpper(strings.NewReplacer(".", "_", "-", "_").Replace(key))
}
