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
			"name of this node, unique in the cluster; empty: the host's name").own(),
		row("cluster.name", "rescind", text(func(c *Config) *string { return &c.Cluster.Name }, clusterName),
			"name that all members share: 1 to 64 letters, digits, - and _"),
		row("cluster.key-file", "", text(func(c *Config) *string { return &c.Cluster.KeyFile }, anyText),
			"file with the cluster's key, 32 bytes in base64 until `rescind keys cluster` changes it; "+
				"without it only loopback addresses are allowed").own(),
		row("cluster.transport-keys-file", "",
			text(func(c *Config) *string { return &c.Cluster.TransportKeysFile }, anyText),
			"file with the keys that encrypt messages between nodes, one a line, each like the cluster's key: the "+
				"first encrypts, all decrypt; read again when it changes; empty: the cluster's key").live().own(),
		row("cluster.members", "", members(),
			"names of the nodes that keep revocations, this one among them, the same on all: 1, or 3 to 9, as a "+
				"list or separated by commas; the flag may be repeated; acknowledgements and the staleness go by "+
				"majorities of them; empty: whoever is heard is a member"),
		row("cluster.join-timeout", "10s",
			duration(func(c *Config) *time.Duration { return &c.Cluster.JoinTimeout }, 1, 0),
			"how long a starting node looks for a peer"),
		row("cluster.bootstrap", "false", onOff(func(c *Config) *bool { return &c.Cluster.Bootstrap }),
			"this is the first node of a new cluster: with an empty folder it becomes ready although its seeds "+
				"don't answer; ignored once a member is met; with cluster.members: it may found the cluster with a "+
				"majority of them, on the first start only: true or false").own(),
		row("cluster.max-members", "64", between(func(c *Config) *int { return &c.Cluster.MaxMembers }, 2, 1000),
			"how many members there may be without cluster.members; further nodes are turned away: those that only check "+
				"follow the members by cluster.follow, at a fraction of the cost"),
		row("cluster.forget-after", "1h",
			duration(func(c *Config) *time.Duration { return &c.Cluster.ForgetAfter }, 1, 0),
			"how long a member that can't be reached still counts").live(),
		row("http.addr", "127.0.0.1:8080", text(func(c *Config) *string { return &c.HTTP.Addr }, listenAddr),
			"host:port of the HTTP interface").own(),
		row("http.trusted-proxies", "", proxies(),
			"addresses and networks of the proxies whose X-Forwarded-For tells the client's address: a list, or "+
				"separated by commas; the flag may be repeated").live(),
		row("http.cors-origins", "", origins(),
			"origins of the web pages that may call the endpoints that are not for administrators and read their "+
				"answers, also refusals of /v1/check: a list, or separated by commas; the flag may be repeated; "+
				"empty: none").live(),
		row("http.client-rate", "0", number(func(c *Config) *int { return &c.HTTP.ClientRate }, 0),
			"logouts, revocations and events a second that one client address may make; 0: no limit, but 50 of "+
				"logouts and revocations by a token alone from one public address").live(),
		row("http.tls-cert-file", "", text(func(c *Config) *string { return &c.HTTP.CertFile }, anyText),
			"file with the certificate chain, in PEM; read again when it changes; empty: no TLS").live().own(),
		row("http.tls-key-file", "", text(func(c *Config) *string { return &c.HTTP.KeyFile }, anyText),
			"file with its private key, in PEM").live().own(),
		row("admin.token-file", "", text(func(c *Config) *string { return &c.Admin.TokenFile }, anyText),
			"file with the admin token, at least 16 characters; without any, admin endpoints are off").live().own(),
		row("admin.tokens-file", "", text(func(c *Config) *string { return &c.Admin.TokensFile }, anyText),
			"YAML file with a list of several; read again when it changes").live().own().of(described(adminFields)),
		row("admin.rate", "0", number(func(c *Config) *int { return &c.Admin.Rate }, 0),
			"requests a second that one operator may make; 0: no limit").live(),
		row("admin.addr", "", text(func(c *Config) *string { return &c.Admin.Addr }, optional(listenAddr)),
			"host:port of a listener of their own for the admin endpoints, which http.addr then does not serve; "+
				"empty: none").own(),
		row("admin.scope", "", text(func(c *Config) *string { return &c.Admin.Scope }, anyText),
			"scope by which an access token of any configured issuer makes its subject an operator; empty: none "+
				"does").live(),
		row("admin.client-ca-file", "", text(func(c *Config) *string { return &c.Admin.ClientCAFile }, anyText),
			"file with the authorities whose TLS client certificates may make operators, in PEM; needs "+
				"http.tls-cert-file; empty: none does").live().own(),
		row("admin.client-crl-file", "", text(func(c *Config) *string { return &c.Admin.ClientCRLFile }, anyText),
			"file with their lists of revoked certificates, in PEM, one of each; a list that is out of date lets "+
				"nobody in; empty: none is revoked").live().own(),
		row("admin.client-names", "", clientNames(),
			"who of them may be an operator, as uri:, dns: or cn: and a name of the certificate: a list, or "+
				"separated by commas; the flag may be repeated").live(),
		row("grpc.addr", "", text(func(c *Config) *string { return &c.GRPC.Addr }, optional(listenAddr)),
			"host:port at which Envoy asks by gRPC (ext_authz); empty: none").own(),
		row("oauth.clients-file", "", text(func(c *Config) *string { return &c.OAuth.ClientsFile }, anyText),
			"YAML file with the list of clients of the OAuth endpoints; read again when it changes").live().own().of(
			described(clientFields)),
		row("oauth.issuer", "", text(func(c *Config) *string { return &c.OAuth.Issuer }, optional(issuerURL)),
			"URL under which clients know this node: the iss of what oauth.key-file signs, and without "+
				"issuer.url the issuer in its metadata; empty: metadata name http.addr").live(),
		row("oauth.resource", "", text(func(c *Config) *string { return &c.OAuth.Resource }, optional(issuerURL)),
			"URL of the API that this node guards; refusals of /v1/check then lead clients to its metadata "+
				"(RFC 9728); empty: they do not").live(),
		row("oauth.key-file", "", text(func(c *Config) *string { return &c.OAuth.KeyFile }, anyText),
			"file with the keys that sign introspection and status lists, the same on all nodes; empty: answers "+
				"are not signed").live().own(),
		row("oauth.status-list-size", "131072", statusListSize(),
			"entries of each status list that publish-status in tokens.issuers names, a multiple of 8").live(),
		row("oauth.status-list-ttl", "1m",
			duration(func(c *Config) *time.Duration { return &c.OAuth.StatusListTTL }, time.Second, time.Hour),
			"how long readers may keep such a list; a node that may be further behind publishes none").live(),
		row("gossip.bind", "", text(func(c *Config) *string { return &c.Gossip.Bind }, optional(gossipListen)),
			"host:port of memberlist, UDP and TCP, port 7946 if left out; empty: off, unless gossip.join is set").own(),
		row("gossip.advertise", "", text(func(c *Config) *string { return &c.Gossip.Advertise }, optional(advertised)),
			"host:port at which other members reach this one; empty: derived from gossip.bind").own(),
		row("gossip.join", "", join(),
			"seeds, host:port, dns+name:port or dnssrv+name (SRV records): a list, or separated by commas; the "+
				"flag may be repeated").own(),
		row("gossip.regional", "false", onOff(func(c *Config) *bool { return &c.Gossip.Regional }),
			"gossip stays within a region and NATS connects regions, so that members which gossip does not reach "+
				"are not reported as a problem: true or false"),
	}, natsRows(), []setting{
		row("data.dir", "./rescind-data", text(func(c *Config) *string { return &c.Data.Dir }, notEmpty),
			"folder of this node's revocations, for it alone").own(),
		row("tokens.leeway", "5s",
			duration(func(c *Config) *time.Duration { return &c.Tokens.Leeway }, 0, rescind.MaxLeeway),
			"clock leeway in checking exp, nbf and iat, at most 60s; iat may be 30s ahead in any case"),
		row("tokens.max-lifetime", "720h",
			duration(func(c *Config) *time.Duration { return &c.Tokens.MaxLifetime }, time.Minute, rescind.MaxLifetimeLimit),
			"longest lifetime of any token, and of revocations that state no expiry; a follower uses its parent's "+
				"value, and a shorter value on a follower limits only the tokens that it accepts"),
		row("tokens.issuers", "", issuerList(),
			"whose tokens are accepted, and how they are verified; as a flag or variable, the path of a YAML or JSON "+
				"file with that list").live().of(described(issuerFields)),
		row("memory.limit", "", size(func(c *Config) *int64 { return &c.Memory.Limit }, 1<<20),
			"memory that the process may take, such as 2GiB; with it revocations.max is by default what fits, and "+
				"else is refused if it does not, and it bounds what clients may take before they are authenticated; "+
				"empty: GOMEMLIMIT, else 90 % of the limit of the process's control group, or no limit").live().own(),
		row("revocations.max", "10000000", count(func(c *Config) *int { return &c.Revocations.Max }),
			"live revocations at which new ones are refused; see memory.limit").live(),
		row("revocations.issuer-share", "50",
			between(func(c *Config) *int { return &c.Revocations.IssuerShare }, 0, 100),
			"percent of revocations.max that a node accepts on behalf of one issuer, if several are trusted, save "+
				"from administrators; 0: no bound").live(),
		row("revocations.ack", "local", ack(),
			"nodes that must hold a revocation on disk before it is acknowledged: local, majority, all, or a "+
				"number of other nodes; with cluster.members the default is majority, and with cluster.follow "+
				"it is the member's setting").live(),
		row("revocations.isolated", "accept",
			text(func(c *Config) *string { return &c.Revocations.Isolated }, oneOf("accept", "refuse")),
			"what happens to revocations when no peer has been reachable for cluster.forget-after: accept or refuse").live(),
		row("checks.on-stale", "serve",
			text(func(c *Config) *string { return &c.Checks.OnStale }, oneOf("serve", "reject")),
			"checks while this node may be too far behind: serve or reject").live(),
		row("checks.max-staleness", "10s",
			duration(func(c *Config) *time.Duration { return &c.Checks.MaxStaleness }, 1, 0),
			"how far behind is too far").live(),
		row("checks.version-wait", "1s",
			duration(func(c *Config) *time.Duration { return &c.Checks.VersionWait }, time.Millisecond, time.Minute),
			"how long a check that presents the version of a revocation waits for it").live(),
		row("checks.token-cookie", "", text(func(c *Config) *string { return &c.Checks.TokenCookie }, optional(tokenName)),
			"name of a cookie that may hold the token in requests that a proxy asks about; empty: none").live(),
		row("checks.token-query", "", text(func(c *Config) *string { return &c.Checks.TokenQuery }, optional(tokenName)),
			"name of a parameter in the URL of such requests that may hold it, for the WebSockets of browsers; URLs end "+
				"up in logs; empty: none").live(),
		row("checks.certificate-header", "",
			text(func(c *Config) *string { return &c.Checks.CertificateHeader }, optional(tokenName)),
			"name of a header, such as Client-Cert, in which your proxy tells each client's certificate, for tokens that are "+
				"bound to one; the proxy must always set it, or clients can; empty: none").live(),
		row("shutdown.delay", "5s", duration(func(c *Config) *time.Duration { return &c.Shutdown.Delay }, 0, 0),
			"how long to go on serving after SIGTERM, with /readyz at 503").live().own(),
		row("metrics.deprecated", "true", onOff(func(c *Config) *bool { return &c.Metrics.Deprecated }),
			"also export the metric names and label values of earlier releases: true or false").own(),
		row("tracing.otlp-endpoint", "",
			text(func(c *Config) *string { return &c.Tracing.OTLPEndpoint }, optional(collectorURL)),
			"URL of an OpenTelemetry collector that takes spans of the HTTP and gRPC interfaces by OTLP over HTTP; "+
				"empty: no spans").own(),
		row("log.level", "info", logLevel(),
			"debug, info, warn or error").live().own(),
		row("log.format", "text", text(func(c *Config) *string { return &c.Log.Format }, oneOf("text", "json")),
			"text or json").own(),
	}, followRows(), issuingRows(), eventRows(), oneTimeRows(), storeRows())
}

func row(key, standard string, c codec, doc string) setting {
	return setting{Setting: Setting{Key: key, Default: standard, Doc: doc, Env: envName(key)}, codec: c}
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
