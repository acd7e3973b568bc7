// Package tokenmetrics exports the metrics of verifiers and issuers to Prometheus, under
// the same names as a node's /metrics. It is a package of its own, so that only its users
// compile the client library.
package tokenmetrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"rescind/internal/series"
	"rescind/token"
	"rescind/token/issuer"
)

// OfVerifier returns the metrics of v: its checks by result, its keys, status lists and cache.
func OfVerifier(v *token.Verifier) prometheus.Collector {
	return series.Of(func() *token.Verifier { return v }, ofVerifier)
}

// OfIssuer returns the metrics of an issuer by its method Stats. With nil they have no values.
func OfIssuer(stats func() issuer.Stats) prometheus.Collector {
	return series.Of(func() *issuer.Stats {
		if stats == nil {
			return nil
		}
		return new(stats())
	}, ofIssuer)
}

type (
	metric[S any] series.Row[S]
	put           = series.Put
)

var ofVerifier = []metric[*token.Verifier]{
	{"checks_total", "Answers of /v1/check, or of the middleware and interceptors, by result.", "result",
		func(s *token.Verifier, put put) {
			for result, n := range s.CheckStats().Results {
				put(n, result.String())
			}
		}},
	{"check_seconds", "Time to judge a token, of one check in 1,024.", "",
		func(s *token.Verifier, put put) { put(s.CheckStats().Times) }},
	{"jwks_age_seconds", "Age of the issuer's last good key set; +Inf until there is one.", "issuer",
		func(s *token.Verifier, put put) {
			for _, k := range s.KeySources() {
				put(series.Age(k.Age, k.Keys > 0), series.Label(k.Issuer))
			}
		}},
	{"jwks_keys", "Keys of the issuer at hand.", "issuer",
		func(s *token.Verifier, put put) {
			for _, k := range s.KeySources() {
				put(k.Keys, series.Label(k.Issuer))
			}
		}},
	{
		"jwks_keys_skipped",
		"Keys that the issuer publishes and that can't be used; tokens that they signed are refused.",
		"issuer",
		func(s *token.Verifier, put put) {
			for _, k := range s.KeySources() {
				put(k.Skipped, series.Label(k.Issuer))
			}
		}},
	{"jwks_failures_total", "Fetches of the issuer's keys that brought no good set.", "issuer",
		func(s *token.Verifier, put put) {
			for _, k := range s.KeySources() {
				put(k.Failures, series.Label(k.Issuer))
			}
		}},
	{"status_list_age_seconds", "Age of the issuer's oldest status list at hand.", "issuer",
		func(s *token.Verifier, put put) {
			for _, l := range s.StatusSources() {
				put(l.Age, series.Label(l.Issuer))
			}
		}},
	{"status_lists", "Status lists of the issuer that tokens refer to.", "issuer",
		func(s *token.Verifier, put put) {
			for _, l := range s.StatusSources() {
				put(l.Lists, series.Label(l.Issuer))
			}
		}},
	{"status_lists_missing", "Those of them that are not at hand.", "issuer",
		func(s *token.Verifier, put put) {
			for _, l := range s.StatusSources() {
				put(l.Missing, series.Label(l.Issuer))
			}
		}},
	{"status_list_failures_total", "Fetches of the issuer's status lists that brought no good list.", "issuer",
		func(s *token.Verifier, put put) {
			for _, l := range s.StatusSources() {
				put(l.Failures, series.Label(l.Issuer))
			}
		}},
	{"token_cache_hits_total", "Tokens whose signature had been verified before and was not again.", "",
		func(s *token.Verifier, put put) { put(s.CacheStats().Hits) }},
	{"token_cache_misses_total", "Tokens that were not in the cache of verified ones, or that are malformed.", "",
		func(s *token.Verifier, put put) { put(s.CacheStats().Misses) }},
	{"token_cache_tokens", "Tokens in the cache of verified ones.", "",
		func(s *token.Verifier, put put) { put(s.CacheStats().Tokens) }},
	{"token_cache_bytes", "Memory of the cache of verified tokens, about.", "",
		func(s *token.Verifier, put put) { put(s.CacheStats().Bytes) }},
}

// ofIssuer is made of nil where there is no issuer.
var ofIssuer = []metric[*issuer.Stats]{
	{"refreshes_total", "Refresh tokens used here.", "",
		func(s *issuer.Stats, put put) {
			if s != nil {
				put(s.Refreshed)
			}
		}},
	{
		"refresh_retries_total",
		"Refresh tokens presented again while their successor was unused, which got that.",
		"",
		func(s *issuer.Stats, put put) {
			if s != nil {
				put(s.Retried)
			}
		}},
	{"refresh_reuses_total", "Refresh tokens used again, by a thief or after one; each ended its session.", "",
		func(s *issuer.Stats, put put) {
			if s != nil {
				put(s.Reused)
			}
		}},
}
