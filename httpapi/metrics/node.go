package metrics

import (
	"rescind"
	"rescind/cluster"
	"rescind/internal/series"
)

// status is what a node says of itself at the moment of a scrape.
type status struct {
	cluster.Status
	draining bool

	states  map[cluster.MemberState]int
	peers   map[string]peer
	windows map[string]cluster.Histogram // by peer
}

var ofNode = []metric[status]{
	{"ready", "1 if the node answers checks and takes no part in a shutdown.", "",
		func(s status, put put) { put(s.Ready && !s.draining) }},
	{"node_info", "Always 1; the labels say which node this is.", "cluster node",
		func(s status, put put) { put(1, series.Label(s.Cluster), series.Label(s.Name)) }},
	{"members", "Other nodes of the cluster by what this one believes of them.", "state",
		func(s status, put put) {
			for state, n := range s.states {
				put(n, stateLabel(state))
			}
		}},
	{
		"staleness_bound_seconds",
		"Every revocation that a majority of the named members acknowledged longer ago than this is known " +
			"here, in a cluster without a list every one that a listed member did; +Inf if no bound can be " +
			"stated.",
		"",
		func(s status, put put) { put(series.Age(s.Staleness.Bound, s.Staleness.Known)) }},
	{"members_needed", "Named members that make a majority.", "",
		func(s status, put put) {
			if s.Quorum != nil {
				put(s.Quorum.Need)
			}
		}},
	{"members_reached", "Named members that count and have answered lately, this one included.", "",
		func(s status, put put) {
			if s.Quorum != nil {
				put(s.Quorum.Reached)
			}
		}},
	{"revocations", "Live revocations.", "scope",
		func(s status, put put) {
			for _, scope := range rescind.Scopes() {
				put(s.Revocations[scope], scope.String())
			}
		}},
	{"revocations_limit", "The number of live revocations at which the node refuses new ones.", "",
		func(s status, put put) { put(s.Max) }},
	{
		"revocations_used_ratio",
		"The share that the live revocations take of their limit, of number, of bytes or of the shared " +
			"stream's, whichever is more; at 1 the node refuses new ones.",
		"",
		func(s status, put put) { put(s.used()) }},
	{
		"revocations_bytes_limit",
		"The memory of the live revocations at which the node refuses new ones; absent where there is no " +
			"such limit.",
		"",
		func(s status, put put) {
			if s.MaxBytes > 0 {
				put(s.MaxBytes)
			}
		}},
	{"revocations_bytes", "Memory of the live revocations: Bloom filter and exact tables.", "",
		func(s status, put put) { put(s.Filter.Bytes) }},
	{"filter_fill_ratio", "Share of the Bloom filter's bits that are set.", "",
		func(s status, put put) { put(s.Filter.Fill) }},
	{
		"filter_false_positives_total",
		"Identifiers of which the Bloom filter said maybe and the exact table no.",
		"",
		func(s status, put put) { put(s.Filter.FalsePositives) }},
	{
		"revocations_accepted_total",
		"Revocations accepted by this node, uses of one-time tokens among them.",
		"scope",
		func(s status, put put) {
			for _, scope := range rescind.Scopes() {
				put(s.Accepted[scope], scope.String())
			}
		}},
	{"revocations_refused_total", "Revocations refused by this node.", "reason",
		func(s status, put put) { putAll(put, s.Refused.Revocations) }},
	{"tokens_consume_refused_total", "Uses of one-time tokens refused here.", "reason",
		func(s status, put put) { putAll(put, s.Refused.Uses) }},
	{"tokens_consumed_total", "One-time tokens used here.", "",
		func(s status, put put) { put(s.Counters.Consumed) }},
	{
		"tokens_double_uses_total",
		"One-time tokens used here although another node had accepted them earlier.",
		"",
		func(s status, put put) { put(s.Counters.DoubleUses) }},
	{"version_waits_total", "Checks that had to wait for the version of a revocation.", "",
		func(s status, put put) { put(s.Counters.Waits) }},
	{"version_wait_timeouts_total", "Those of them that ended before the version was here.", "",
		func(s status, put put) { put(s.Counters.WaitTimeouts) }},
	{"version_waits_refused_total", "Checks with a version that were refused because too many waited.", "",
		func(s status, put put) { put(s.Counters.WaitsRefused) }},
	{
		"staleness_bounds_missed_total",
		"Checks with a staleness bound of the route or the request that this node could not meet.",
		"",
		func(s status, put put) { put(s.Counters.TooStale) }},
	{
		"propagation_seconds",
		"Time from a revocation's acceptance here until another node's acknowledgement arrived, on this " +
			"node's clock.",
		"",
		func(s status, put put) { put(s.Window) }},
	{"staleness_bound_observed_seconds", "The staleness bound, looked at every 100 ms while it was known.", "",
		func(s status, put put) { put(s.StalenessSeen) }},
	{"queue_length", "What waits in a queue of the node.", "queue",
		func(s status, put put) {
			for _, q := range s.Queues {
				put(q.Length, q.Name)
			}
		}},
	{"queue_limit", "How much fits a queue of the node.", "queue",
		func(s status, put put) {
			for _, q := range s.Queues {
				put(q.Limit, q.Name)
			}
		}},
	{"inbox_bytes", "Bytes of the messages of other nodes that wait in the queue inbox.", "",
		func(s status, put put) { put(s.InboxBytes) }},
	{"revocations_pending", "Revocations that are in effect only at this follower; absent on a member.", "",
		func(s status, put put) {
			if s.Follows != nil {
				put(s.Follows.Pending)
			}
		}},
	{"followers", "Nodes that follow this one, at any depth; absent where none may.", "",
		func(s status, put put) {
			if s.Followers != nil {
				put(len(s.Followers.Followers) + s.Followers.Below)
			}
		}},
	{"followers_staleness_seconds", "How far the follower says it is behind that is furthest behind, at any depth.", "",
		func(s status, put put) {
			if f := s.Followers; f != nil && f.Oldest.Name != "" {
				put(f.Oldest.Behind.Seconds())
			}
		}},
	{"followers_refused_total", "Followers that were turned away or cut.", "reason",
		func(s status, put put) {
			if f := s.Followers; f != nil {
				putAll(put, map[string]uint64{
					"full": f.TurnedAway, "handshakes": f.CrowdedOut, "slow": f.Cut, "key": f.Foreign,
				})
			}
		}},
}

var ofReplication = []metric[status]{
	{"records_applied_total", "Records from other nodes that changed the local set.", "",
		func(s status, put put) { put(s.Counters.Applied) }},
	{"repairs_total", "Ranges asked for because of a gap.", "",
		func(s status, put put) { put(s.Counters.Repairs) }},
	{"state_requests_total", "Chunks of full state asked for.", "",
		func(s status, put put) { put(s.Counters.StateRequests) }},
	{"records_expired_total", "Records removed after their expiry.", "",
		func(s status, put put) { put(s.Counters.Swept) }},
	{"gap_seconds", "How long gaps in the streams of other nodes lasted.", "",
		func(s status, put put) { put(s.Gaps) }},
	{
		"messages_refused_total",
		"Messages refused: foreign, so not encrypted with this cluster's key, or of another cluster or " +
			"version; unsigned, so not signed by whom they say they are from; acknowledgement, or an answer, " +
			"in the name of a member that has not made it; number and epoch, not given by the member, beyond " +
			"what it can have reached, or contradicted by it; newcomers, more members than one may tell of.",
		"reason",
		func(s status, put put) {
			n := s.Counters
			putAll(put, map[string]uint64{
				"foreign": n.Refused, "unsigned": n.Unsigned, "acknowledgement": n.ForgedAcks,
				"epoch": n.Epochs, "number": n.Numbers, "newcomers": n.Newcomers,
			})
		}},
	{"messages_malformed_total", "Messages that were encrypted with the right key and could not be understood.", "",
		func(s status, put put) { put(s.Counters.Malformed) }},
	{"messages_dropped_total", "Messages that came faster than they could be taken.", "",
		func(s status, put put) { put(s.Counters.Dropped) }},
	{"messages_other_version_total", "Messages of nodes that speak another version of the protocol.", "",
		func(s status, put put) { put(s.Counters.OtherVersion) }},
	{
		"messages_duplicate_total",
		"Messages that a second transport brought as well; that is how it should be.",
		"",
		func(s status, put put) { put(s.Counters.Duplicates) }},
	{
		"messages_replayed_total",
		"Messages that came before by the same transport, or too late to tell: recorded and sent again, " +
			"or doubled by the network.",
		"",
		func(s status, put put) { put(s.Counters.Replayed) }},
	{
		"requests_unanswered_total",
		"Requests of other nodes that were not answered: undated, because they may have been recorded, or " +
			"deferred, because their sender had made this node send as much as it may.",
		"reason",
		func(s status, put put) {
			putAll(put, map[string]uint64{"undated": s.Counters.Undated, "deferred": s.Counters.Deferred})
		}},
	{"members_turned_away_total", "Messages of nodes for which there was no room among the members.", "",
		func(s status, put put) { put(s.Counters.TurnedAway) }},
	{"streams_crowded_out_total", "Streams of other members that there was no room to remember.", "",
		func(s status, put put) { put(s.Counters.Crowded) }},
	{
		"identity_conflicts_total",
		"Times that another node said that a second process runs from a copy of its data folder.",
		"",
		func(s status, put put) { put(s.Counters.Copies) }},
	{"reads_dropped_total", "Requests of other nodes to read the set that found no room.", "",
		func(s status, put put) { put(s.Counters.ReadsDropped) }},
	{"records_reconciled_total", "Records that were missing here and that only a comparison with another node found.", "",
		func(s status, put put) { put(s.Counters.Healed) }},
	{"memory_corruptions_total", "Parts of the revocation list in memory that were found corrupted.", "",
		func(s status, put put) { put(s.Counters.Unsound) }},
	{"reconciliations_total", "Comparisons with another node that this one began, by how they ended.", "outcome",
		func(s status, put put) {
			c := s.Comparisons
			putAll(put, map[string]uint64{"equal": c.Equal, "different": c.Different, "unanswered": c.Unanswered})
		}},
	{"reconciliation_bytes_total", "Bytes sent for comparisons, before encryption.", "",
		func(s status, put put) { put(s.Counters.CompareBytes) }},
}

var ofStore = []metric[status]{
	{"store_commits_total", "Synced writes to the store.", "",
		func(s status, put put) { put(s.Counters.Commits) }},
	{"store_sync_seconds", "Time of each sync of the store's log.", "",
		func(s status, put put) { put(s.Store.Syncs) }},
	{"store_bytes", "Size of the data folder.", "",
		func(s status, put put) { put(s.Store.DiskBytes) }},
	{"store_free_bytes", "Room left on the file system of the data folder; absent where that is not known.", "",
		func(s status, put put) {
			if s.Store.Capacity > 0 {
				put(s.Store.FreeBytes)
			}
		}},
	{"store_log_bytes", "Size of the part of the store's log that is not in tables yet.", "",
		func(s status, put put) { put(s.Store.LogBytes) }},
	{"store_slow_operations_total", "Operations on the disk that took longer than five seconds.", "",
		func(s status, put put) { put(s.Store.SlowOperations) }},
	{
		"store_too_many_files_total",
		"How often the store could not open a file because the process had too many open, and waited.",
		"",
		func(s status, put put) { put(s.Store.Crowded) }},
	{"store_background_errors_total", "Failures to write or merge the store's tables.", "",
		func(s status, put put) { put(s.Store.BackgroundErrors) }},
	{
		"store_stream_bytes",
		"Size of the stream that the nodes share (store.kind: jetstream); absent without one.",
		"",
		func(s status, put put) {
			if s.Store.SharedBytes > 0 {
				put(s.Store.SharedBytes)
			}
		}},
	{
		"store_stream_limit_bytes",
		"Size at which that stream refuses what is new; absent where it has no limit.",
		"",
		func(s status, put put) {
			if s.Store.SharedLimit > 0 {
				put(s.Store.SharedLimit)
			}
		}},
	{"store_stream_losses_total", "Times that the stream was found to lack what it had acknowledged.", "",
		func(s status, put put) { put(s.Store.Losses) }},
	{"store_stream_rewritten_total", "Records that this node has written back into the stream.", "",
		func(s status, put put) { put(s.Store.Rewritten) }},
	{
		"store_stream_foreign_messages_total",
		"Messages in the stream that nobody of this cluster has written there, or that are damaged.",
		"",
		func(s status, put put) { put(s.Store.Strangers) }},
}

var ofTransports = []metric[status]{
	{"transport_connected", "1 if the transport reaches another member, or a server.", "transport",
		func(s status, put put) {
			for _, t := range s.Transports {
				put(t.Connected, series.Label(t.Name))
			}
		}},
	{"transport_sent_messages_total", "Messages handed to the network.", "transport",
		func(s status, put put) {
			for _, t := range s.Transports {
				put(t.Sent, series.Label(t.Name))
			}
		}},
	{"transport_sent_bytes_total", "Bytes handed to the network.", "transport",
		func(s status, put put) {
			for _, t := range s.Transports {
				put(t.SentBytes, series.Label(t.Name))
			}
		}},
	{"transport_received_messages_total", "Messages received.", "transport",
		func(s status, put put) {
			for _, t := range s.Transports {
				put(t.Received, series.Label(t.Name))
			}
		}},
	{"transport_received_bytes_total", "Bytes received.", "transport",
		func(s status, put put) {
			for _, t := range s.Transports {
				put(t.ReceivedBytes, series.Label(t.Name))
			}
		}},
	{
		"transport_dropped_messages_total",
		"Messages not sent: the queue was full, they were too large, or nobody was connected.",
		"transport",
		func(s status, put put) {
			for _, t := range s.Transports {
				put(t.Dropped, series.Label(t.Name))
			}
		}},
	{
		"transport_overrun_messages_total",
		"Messages that arrived faster than they were taken, and were lost.",
		"transport",
		func(s status, put put) {
			for _, t := range s.Transports {
				put(t.Overrun, series.Label(t.Name))
			}
		}},
	{
		"transport_refused_connections_total",
		"Connections of others for which there was no room, in number or in bytes.",
		"transport",
		func(s status, put put) {
			for _, t := range s.Transports {
				put(t.Refused, series.Label(t.Name))
			}
		}},
	{"transport_first_total", "Revocations that this transport brought before another one did.", "transport",
		func(s status, put put) {
			for _, t := range s.Transports {
				put(s.Counters.FirstBy(t.Name), series.Label(t.Name))
			}
		}},
	{"transport_reconnects_total", "Connections made anew.", "transport",
		func(s status, put put) {
			for _, t := range s.Transports {
				put(t.Reconnects, series.Label(t.Name))
			}
		}},
	{
		"transport_logins_refused_total",
		"Connections that ended because the NATS server and this node do not accept each other's " +
			"credentials or certificates.",
		"transport",
		func(s status, put put) {
			for _, t := range s.Transports {
				put(t.LoginsRefused, series.Label(t.Name))
			}
		}},
	{"transport_errors_total", "Failures of sending and connecting.", "transport",
		func(s status, put put) {
			for _, t := range s.Transports {
				put(t.Errors, series.Label(t.Name))
			}
		}},
}

// used returns how much of its limits the live revocations take.
func (s status) used() float64 {
	used := float64(s.Total) / float64(max(s.Max, 1))
	if s.MaxBytes > 0 {
		used = max(used, float64(s.Filter.Bytes)/float64(s.MaxBytes))
	}
	if s.Store.SharedLimit > 0 {
		used = max(used, float64(s.Store.SharedBytes)/float64(s.Store.SharedLimit))
	}
	return used
}
