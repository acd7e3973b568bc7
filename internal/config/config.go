// Package config reads the settings of 'rescind serve' and of package guard/auto.
//
// Every setting is a key in the YAML file (nested: section, then key), an
// environment variable RESCIND_SECTION_KEY and a flag --section.key. A flag
// beats the environment, which beats the file, which beats the default, for each key
// by itself. One table, which [Settings] shows, is the source of all
// of them, of the help text and of [Config.Print].
//
// What is misspelt or wrong is refused, all of it at once, each with where it
// stands and what would be right: a setting that is silently ignored is a hole
// in a security product. Only the value that wins is checked, so that a flag
// can repair a bad file.
//
// An empty environment variable counts as not set, because compose files and
// charts can't leave a variable out conditionally; its name is checked all the
// same. To empty a setting, use an empty flag (--nats.url=) or "" in the file.
// A key of the file without a value counts as not set, too.
//
// A relative path starts at the working directory. If nothing is there, a path
// that stands in a file starts at that file's directory.
//
// Secrets are read from files, except that [KeyVariable] may hold the cluster key.
// No message repeats a secret, a password in a URL, or the value of a key that
// is unknown.
package config

import (
	"log/slog"
	"net/netip"
	"time"

	"rescind"
)

// Config holds the settings that are in effect on one node. [Loader.Load] makes it; all
// of its values are checked and nothing is left to be derived.
type Config struct {
	Node struct {
		Name string // empty: the host's name
	}
	Cluster struct {
		Name                     string
		JoinTimeout, ForgetAfter time.Duration // positive
		Bootstrap                bool          // the first node of a new cluster
		Alone                    bool          // the node is meant to have no peers
		MaxMembers               int           // of an open cluster; from 2 to 1000
		KeyFile                  string        // empty: KeyVariable, or loopback addresses only
		TransportKeysFile        string        // empty: messages are encrypted with KeyFile's key
		Members                  []string      // names; empty: an open cluster
	}
	HTTP struct {
		Addr           string         // host:port
		TrustedProxies []netip.Prefix // whose X-Forwarded-For counts
		Origins        []string       // of web pages that may call this node
		ClientRate     int            // logouts a second from one address; 0: no limit
		CertFile       string         // empty: no TLS
		KeyFile        string         // empty: no TLS
	}
	Admin struct {
		TokenFile  string // empty: no admin token
		TokensFile string // empty: no named ones
		Rate       int    // requests a second of one operator; 0: no limit
		Addr       string // host:port; empty: that of HTTP
		Scope      string // empty: access tokens make no operator

		ClientCAFile  string   // empty: client certificates make no operator
		ClientCRLFile string   // empty: none of them is revoked
		ClientNames   []string // "uri:...", "dns:..." or "cn:..."
	}
	Events Events
	GRPC   struct{ Addr string } // host:port; empty: none
	OAuth  struct {
		ClientsFile string // empty: none
		Issuer      string // a URL
		Resource    string // a URL; empty: challenges name no metadata
		KeyFile     string // empty: answers to introspection are not signed

		StatusListSize int           // entries: a multiple of 8
		StatusListTTL  time.Duration // 1s to 1h
	}
	Gossip struct {
		Bind      string   // host:port; empty: memberlist is off
		Advertise string   // host:port; empty: derived from Bind
		Join      []string // host:port, dns+name:port or dnssrv+name
		Regional  bool     // members beyond it are expected
	}
	NATS   NATS
	Follow Follow
	Data   struct{ Dir string } // empty only with the memory store
	Tokens struct {
		Leeway      time.Duration // 0 to rescind.MaxLeeway
		MaxLifetime time.Duration // 1m to rescind.MaxLifetimeLimit
		Issuers     []Issuer      // each Issuer.Issuer once

		SignatureCache int // the number of signatures to remember; 0 means none
	}
	Revocations struct {
		Max      int         // positive
		Ack      rescind.Ack // rescind.AckDefault only on a follower: the members choose
		Isolated string      // "accept" or "refuse"

		IssuerShare int // percent of Max; 0: no bound
	}
	Memory struct {
		Limit      int64 // bytes; 0: GOMEMLIMIT, or none
		FromCgroup bool  // Limit was not set, but follows from the control group's
	}
	Checks struct {
		OnStale      string        // "serve" or "reject"
		MaxStaleness time.Duration // positive
		VersionWait  time.Duration // positive, at most 1m

		TokenSchemes            []string // of the Authorization header; not empty
		TokenHeaders            []string // besides Authorization with a scheme
		TokenCookie, TokenQuery string   // empty: no token is looked for there
		CertificateHeader       string   // empty: no certificate of a client is known
	}
	Issuer   Issuing
	OneTime  OneTime
	Store    Store
	Shutdown struct{ Delay time.Duration } // 0 or more
	Metrics  struct{ Deprecated bool }     // also export the names of earlier releases
	Tracing  struct{ OTLPEndpoint string } // an http or https URL; empty: no spans
	Log      struct {
		Level  slog.Level
		Format string // "text" or "json"
	}

	key     *[]byte                      // from KeyVariable, or nil; behind a pointer, so that printing a Config does not show it
	sources map[string]string            // of each key, for Print
	files   []string                     // that were read for this
	empty   []string                     // the files that held only white space
	read    func(string) ([]byte, error) // nil means readFile
}
