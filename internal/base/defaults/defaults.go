// Package defaults holds the defaults and bounds that apply both to a setting and to the field of a Go Config with the
// same meaning. Package config and the package that uses the value both refer to them, and so agree.
//
// A constant that the using package exports, such as token.DefaultLeeway, stays there, unless that package
// needs a store, a transport or a signing key.
package defaults

import (
	"math"
	"regexp"
	"strings"
	"time"

	"rescind"
)

// These are the defaults and bounds of cluster.Config.
const (
	Cluster        = "rescind"
	JoinTimeout    = 10 * time.Second
	ForgetAfter    = time.Hour
	MaxLifetime    = 30 * 24 * time.Hour
	MaxRevocations = 10_000_000
	StreamBytes    = 1 << 30
	MaxVersionWait = time.Minute

	MaxMembers, MaxOpenMembers = 64, 1000
	Buckets, MaxBuckets        = 4, 64

	// MaxStalenessOnJetStream replaces the default of MaxStaleness under checks.on-stale auto. The stream can be
	// unreadable for over 10 s after the death of one server.
	MaxStalenessOnJetStream = 15 * time.Second

	// AckInMemory replaces the default of Ack if the store is memory, under checks.on-stale serve.
	AckInMemory rescind.Ack = 1

	// MaxEmptyFor limits how far Config.EmptyUntil may be ahead, so that the setting cannot stay in effect unnoticed.
	MaxEmptyFor = 7 * 24 * time.Hour
)

// ForgetAfterInMemory returns the default of ForgetAfter if the store is memory. A member that is cut off refuses
// checks after maxStaleness, unless it serves stale ones. Counting it longer only lets a second loss cost the majority.
func ForgetAfterInMemory(maxStaleness time.Duration, servesStale bool) time.Duration {
	const longest, margin = 30 * time.Second, 2 * time.Second
	if servesStale {
		return longest
	}
	return min(maxStaleness, longest-margin) + margin
}

// These are the defaults and bounds of followers, security events and status lists.
const (
	Followers, FollowerAge = 1000, 15 * time.Minute
	PollWait, MaxPollWait  = time.Minute, 5 * time.Minute
	PollEvents, QueueBytes = 100, 64 << 20
	MaxPollEvents          = 500
	ListTTL                = time.Minute
	MinListTTL, MaxListTTL = time.Second, time.Hour
	MaxListSize            = 1 << 24
)

// These are the default and the bound of the size of the claims that a client gives a new session.
const (
	MaxClaims      = 4 << 10
	MaxClaimsLimit = 6 << 10
)

// These are the defaults and the bound of issuer.Config.
const (
	AccessLifetime            = 15 * time.Minute
	RetryGrace, MaxRetryGrace = 10 * time.Second, time.Minute
)

// These are the default and the bound of the number of verified tokens that a verifier caches, and the memory that the
// default number may take.
const (
	CacheTokens, MaxCacheTokens = 10_000, 10_000_000
	CacheBytes                  = 32 << 20
)

// CacheBytesFor returns the memory that a cache for this many tokens may take. It grows in proportion from CacheBytes.
func CacheBytesFor(tokens int) int {
	bytes := int64(max(tokens, CacheTokens)) * CacheBytes / CacheTokens
	return int(min(bytes, math.MaxInt))
}

// MaxBody bounds the body of a request, at the HTTP API and at a guard.
const MaxBody = 80 << 10

// ClusterName and ListName match the valid names of a cluster and of a published status list.
var (
	ClusterName = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)
	ListName    = regexp.MustCompile(`^[A-Za-z0-9_-][A-Za-z0-9._-]{0,63}$`)
)

// ValidListSize reports whether a published status list can have n entries.
func ValidListSize(n int) bool { return n > 0 && n%8 == 0 && n <= MaxListSize }

// ValidReplicas reports whether JetStream can keep a stream or a bucket on n servers.
func ValidReplicas(n int) bool { return n == 1 || n == 3 || n == 5 }

// ValidCertificateName reports whether s is uri:, dns: or cn: followed by a name.
func ValidCertificateName(s string) bool {
	kind, name, _ := strings.Cut(s, ":")
	return name != "" && (kind == "uri" || kind == "dns" || kind == "cn")
}

// MarkEvery is how often a node writes a progress marker to a shared log in JetStream.
const MarkEvery = time.Second
