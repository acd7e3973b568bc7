package metrics

import (
	"crypto/sha256"
	"encoding/binary"

	"rescind/internal/network/admission"
	"rescind/internal/server/access"
	"rescind/internal/server/diagnosis"
)

var ofCertificates = []metric[diagnosis.Certificate]{
	{"certificate_expiry_timestamp_seconds",
		"Unix time at which the earliest certificate or CRL in the setting's file expires.", "file",
		func(c diagnosis.Certificate, put put) { put(c.Expires.Unix(), c.Setting) }},
}

var ofSettings = []metric[diagnosis.Settings]{
	{"config_hash",
		"Hash of the settings that should be the same on all nodes; differing values mean inconsistent settings.", "",
		func(s diagnosis.Settings, put put) { put(firstBits(s.Digest)) }},
	{"config_last_reload_successful",
		"1 if the last reload of the settings and their files succeeded; at 0 the previous values stay in effect.", "",
		func(s diagnosis.Settings, put put) { put(len(s.Failing) == 0) }},
	{"config_last_reload_success_timestamp_seconds",
		"Unix time of the last successful reload of the settings.", "",
		func(s diagnosis.Settings, put put) { put(float64(s.ReadAt.UnixMilli()) / 1000) }},
	{"config_reload_failures_total", "Reloads that failed because a changed setting or file was unusable.", "",
		func(s diagnosis.Settings, put put) { put(s.Failures) }},
	{"config_restart_required",
		"Changed settings that need a restart to take effect.", "",
		func(s diagnosis.Settings, put put) { put(len(s.NeedRestart)) }},
}

// firstBits returns the first 48 bits, which a float64 holds exactly.
func firstBits(d [sha256.Size]byte) float64 {
	return float64(binary.BigEndian.Uint64(d[:8]) >> 16)
}

var ofCallers = []metric[*access.Stats]{
	{"admin_refused_total", "Requests to admin endpoints without valid admin credentials.", "",
		func(s *access.Stats, put put) { put(s.RefusedAdmins.Load()) }},
	{"rate_limited_total", "Requests rejected by a rate limit.", "limit",
		func(s *access.Stats, put put) {
			for name, l := range limitsOf(s) {
				put(l.Refused.Load(), name)
			}
		}},
	{"rate_near_limit_total",
		"Requests served for callers that used more than 80% of their rate limit over ten seconds.", "limit",
		func(s *access.Stats, put put) {
			for name, l := range limitsOf(s) {
				put(l.Near.Load(), name)
			}
		}},
}

func limitsOf(s *access.Stats) map[string]*access.LimitStats {
	return map[string]*access.LimitStats{"admin": &s.Admin, "client": &s.Client, "secret": &s.Secret}
}

var ofRooms = []metric[admission.Stats]{
	{"admission_used", "Connections, HTTP/2 requests or gRPC calls that clients currently hold.", "of",
		func(limit admission.Stats, put put) { put(limit.Used, limit.Name) }},
	{"admission_limit",
		"Limit on connections, HTTP/2 requests or gRPC calls, derived from RLIMIT_NOFILE and memory.limit.", "of",
		func(limit admission.Stats, put put) { put(limit.Most, limit.Name) }},
	{"admission_refused_total",
		"Clients rejected because the overall limit, or the limit for their address, was reached.", "of",
		func(limit admission.Stats, put put) { put(limit.Refused, limit.Name) }},
}

var ofServers = []metric[*Metrics]{
	{"tls_handshake_errors_total",
		"Failed TLS handshakes with clients; at most one per second is logged.", "",
		func(m *Metrics, put put) { put(m.Handshakes.Load()) }},
	{"grpc_requests_refused_total",
		"gRPC requests rejected before decoding, by the limit they exceeded: size, elements, depth or headers.", "limit",
		func(m *Metrics, put put) {
			put(m.GRPCRefused.Size.Load(), "size")
			put(m.GRPCRefused.Elements.Load(), "elements")
			put(m.GRPCRefused.Depth.Load(), "depth")
			put(m.GRPCRefused.Headers.Load(), "headers")
		}},
}
