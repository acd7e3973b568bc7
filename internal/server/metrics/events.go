package metrics

import (
	"time"

	"rescind/internal/base/telemetry/promtable"
	"rescind/internal/server/provider"
	"rescind/internal/server/ssf"
)

var ofProviders = []metric[provider.Entry]{
	{
		"provider_messages_total",
		"Logout tokens and security events received from identity providers, by result.",
		"issuer kind result",
		func(e provider.Entry, put put) {
			for _, result := range provider.Results {
				put(e.Count[result], promtable.Label(e.Issuer), string(e.Kind), string(result))
			}
		}},
}

var ofWarnings = []metric[uint64]{
	{
		"revocation_warnings_total",
		"Warnings that a revocation may match no tokens, or more than intended. The audit log has their text.",
		"",
		func(count uint64, put put) { put(count) }},
}

var ofPolls = []metric[ssf.PollStats]{
	{"event_polls_total", "Polls for security events that the transmitter answered.", "transmitter",
		func(p ssf.PollStats, put put) { put(p.Polls, promtable.Label(p.Issuer)) }},
	{
		"event_poll_failures_total",
		"Polls that got no response, or whose events could not all be processed.",
		"transmitter",
		func(p ssf.PollStats, put put) { put(p.Failed, promtable.Label(p.Issuer)) }},
	{
		"event_poll_age_seconds",
		"Time since the transmitter last answered a poll; +Inf until its first answer.",
		"transmitter",
		func(p ssf.PollStats, put put) {
			put(promtable.Age(time.Since(p.Last), !p.Last.IsZero()), promtable.Label(p.Issuer))
		}},
	{
		"events_polled_total",
		"Security events fetched by polling, by result: taken (processed), kept (left at the transmitter for a " +
			"retry), or the RFC 8935 error code of the rejection.",
		"transmitter result",
		func(p ssf.PollStats, put put) {
			put(p.Taken, promtable.Label(p.Issuer), "taken")
			put(p.Kept, promtable.Label(p.Issuer), "kept")
			for _, code := range ssf.Codes {
				put(p.Refused[code], promtable.Label(p.Issuer), code)
			}
		}},
}

var ofReceivers = []metric[ssf.ReceiverStats]{
	{
		"event_deliveries_total",
		"Security events for a receiver, by result: delivered, dropped (the queue was full or the disk failed), " +
			"expired, or the RFC 8935 error code of the rejection.",
		"receiver result",
		func(r ssf.ReceiverStats, put put) {
			put(r.Delivered, r.Name, "delivered")
			put(r.Dropped, r.Name, "dropped")
			put(r.Expired, r.Name, "expired")
			put(r.Refused["other"], r.Name, "other")
			for _, code := range ssf.Codes {
				put(r.Refused[code], r.Name, code)
			}
		}},
	{"event_push_failures_total", "Failed attempts to push a security event; each is retried.", "receiver",
		func(r ssf.ReceiverStats, put put) { put(r.Failed, r.Name) }},
	{"events_waiting", "Security events queued for a receiver.", "receiver",
		func(r ssf.ReceiverStats, put put) { put(r.Queued, r.Name) }},
	{"events_waiting_bytes", "Size of the security events queued for a receiver.", "receiver",
		func(r ssf.ReceiverStats, put put) { put(r.Bytes, r.Name) }},
}
