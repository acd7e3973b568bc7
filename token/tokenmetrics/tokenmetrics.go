// Package tokenmetrics exports the metrics of verifiers and issuers to Prometheus, under
// the same names as a node's /metrics. It is a package of its own, so that only its users
// compile the client library.
//
//	prometheus.MustRegister(tokenmetrics.OfVerifier(verifier), tokenmetrics.OfIssuer(sessions.Stats))
package tokenmetrics

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"rescind/internal/base/telemetry/promtable"
	"rescind/token"
	"rescind/token/issuer"
)

// OfVerifier returns the metrics of v: its checks by result, its keys, status lists and cache.
func OfVerifier(v *token.Verifier) prometheus.Collector {
	return promtable.Of(func() *token.Verifier { return v }, slices.Concat(
		ofVerifier,
		promtable.Each[metric[*token.Verifier]](keySources, ofKeySource),
		promtable.Each[metric[*token.Verifier]](statusSources, ofStatusSource),
	))
}

// OfIssuer returns a collector for an issuer's metrics. Pass the issuer's Stats method as stats. If stats is nil,
// the metrics have no values.
func OfIssuer(stats func() issuer.Stats) prometheus.Collector {
	return promtable.OfOptional(stats, ofIssuer)
}

type (
	metric[S any] promtable.Row[S]
	put           = promtable.Put
)

var ofVerifier = []metric[*token.Verifier]{
	{"checks_total", "Token checks, by result. Stale and behind got 503, and unknown got 503 or 500.", "result",
		func(s *token.Verifier, put put) {
			for result, n := range s.Report().CheckStats().Results {
				put(n, result.String())
			}
		}},
	{"checks_unavailable_total", "Token checks that got 503 for a cause that no client can bring about.", "",
		func(s *token.Verifier, put put) { put(s.Report().CheckStats().Unavailable) }},
	{"check_seconds", "Time to check a token, sampled for one check in 1,024.", "",
		func(s *token.Verifier, put put) { put(s.Report().CheckStats().Times) }},
	{"token_cache_hits_total", "Tokens found in the cache of verified tokens, which skips the signature check.", "",
		func(s *token.Verifier, put put) { put(s.Report().CacheStats().Hits) }},
	{"token_cache_misses_total", "Tokens not found in the cache of verified tokens, including malformed ones.", "",
		func(s *token.Verifier, put put) { put(s.Report().CacheStats().Misses) }},
	{"token_cache_tokens", "Entries in the cache of verified tokens.", "",
		func(s *token.Verifier, put put) { put(s.Report().CacheStats().Tokens) }},
	{"token_cache_bytes", "Approximate memory used by the cache of verified tokens.", "",
		func(s *token.Verifier, put put) { put(s.Report().CacheStats().Bytes) }},
	{"signature_cache_hits_total", "Misses of the token cache whose signature was remembered.", "",
		func(s *token.Verifier, put put) { put(s.Report().CacheStats().SignatureHits) }},
	{"signature_cache_entries", "Remembered signatures; tokens.signature-cache limits them.", "",
		func(s *token.Verifier, put put) { put(s.Report().CacheStats().Signatures) }},
}

var ofKeySource = []metric[token.KeySource]{
	{"jwks_age_seconds", "Age of the issuer's last successfully fetched key set; +Inf until there is one.", "issuer",
		func(k token.KeySource, put put) { put(promtable.Age(k.Age, k.Keys > 0), promtable.Label(k.Issuer)) }},
	{"jwks_keys", "Usable keys of the issuer.", "issuer",
		func(k token.KeySource, put put) { put(k.Keys, promtable.Label(k.Issuer)) }},
	{
		"jwks_keys_skipped",
		"Unusable keys that the issuer publishes; tokens signed with them are rejected.",
		"issuer",
		func(k token.KeySource, put put) { put(k.Skipped, promtable.Label(k.Issuer)) }},
	{"jwks_failures_total", "Failed fetches of the issuer's key set.", "issuer",
		func(k token.KeySource, put put) { put(k.Failures, promtable.Label(k.Issuer)) }},
}

var ofStatusSource = []metric[token.StatusSource]{
	{"status_list_age_seconds", "Age of the issuer's oldest cached status list.", "issuer",
		func(l token.StatusSource, put put) { put(l.Age, promtable.Label(l.Issuer)) }},
	{"status_lists", "Status lists of the issuer that tokens refer to.", "issuer",
		func(l token.StatusSource, put put) { put(l.Lists, promtable.Label(l.Issuer)) }},
	{"status_lists_missing",
		"Status lists of the issuer that tokens refer to but that have not been fetched.", "issuer",
		func(l token.StatusSource, put put) { put(l.Missing, promtable.Label(l.Issuer)) }},
	{"status_list_failures_total", "Failed fetches of the issuer's status lists.", "issuer",
		func(l token.StatusSource, put put) { put(l.Failures, promtable.Label(l.Issuer)) }},
}

var ofIssuer = []metric[issuer.Stats]{
	{"refreshes_total", "Refresh tokens exchanged on this node.", "",
		func(s issuer.Stats, put put) { put(s.Refreshed) }},
	{
		"refresh_retries_total",
		"Retried refreshes: the token was presented again while its successor was unused, and got that successor.",
		"",
		func(s issuer.Stats, put put) { put(s.Retried) }},
	{"refresh_reuses_total", "Reused refresh tokens, which suggest theft; each ended its session.", "",
		func(s issuer.Stats, put put) { put(s.Reused) }},
}

func keySources(v *token.Verifier) []token.KeySource { return v.Report().KeySources() }

func statusSources(v *token.Verifier) []token.StatusSource { return v.Report().StatusSources() }
