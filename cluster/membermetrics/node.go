package membermetrics

import (
	"maps"
	"slices"

	"rescind"
	"rescind/cluster"
	"rescind/internal/base/telemetry/promtable"
	"rescind/internal/network/delivery"
)

// status is a node's status at the moment of a scrape.
type status struct {
	cluster.Status
	draining bool

	states  map[cluster.MemberState]int
	peers   map[string]peer
	windows map[string]rescind.Histogram // by peer
}

var ofNode = []metric[status]{
	{"ready", "1 if the node is ready to answer checks and is not shutting down.", "",
		func(s status, put put) { put(s.Ready && !s.draining) }},
	{"out_of_touch", "1 while the node is ready, but answers checks with 503 because it is out of touch.", "",
		func(s status, put put) { put(cluster.Has(s.Reasons, cluster.ReasonOutOfTouch)) }},
	{"node_info", "Always 1; the labels identify the cluster and the node.", "cluster node",
		func(s status, put put) { put(1, promtable.Label(s.Cluster), promtable.Label(s.Name)) }},
	{"members", "Other members of the cluster, by their state as this node sees it.", "state",
		func(s status, put put) {
			for state, n := range s.states {
				put(n, stateLabel(state))
			}
		}},
	{
		"staleness_bound_seconds",
		"Upper bound on this node's staleness; +Inf if unknown. The node has every revocation that a majority " +
			"(without cluster.members: any known member) acknowledged longer ago than this.",
		"",
		func(s status, put put) { put(promtable.Age(s.Staleness.Bound, s.Staleness.Known)) }},
	{
		"next_request_guaranteed",
		"1 while a token is refused here as soon as its logout has returned; absent on a member without a database.",
		"",
		func(s status, put put) {
			if s.UsesLeases || s.Follows != nil {
				put(s.Guaranteed)
			}
		}},
	{"members_needed", "Number of members that form a majority of cluster.members.", "",
		func(s status, put put) {
			if s.Quorum != nil {
				put(s.Quorum.Need)
			}
		}},
	{"members_reached", "Voting members that have answered recently, including this node.", "",
		func(s status, put put) {
			if s.Quorum != nil {
				put(s.Quorum.Reached)
			}
		}},
	{
		"list_start_timestamp_seconds",
		"Start time of the revocation list, or 0 if it has none; older tokens are rejected. Absent unless " +
			"store.kind is memory.",
		"",
		func(s status, put put) {
			if s.InMemory {
				put(max(s.ListStart.Unix(), 0))
			}
		}},
	{"list_provisional", "1 while the list is provisional, so logouts are not confirmed. Absent unless store.kind is " +
		"memory.", "",
		func(s status, put put) {
			if s.InMemory {
				put(s.Provisional)
			}
		}},
	{"minority", "1 while this replica does not reach a majority of the members. Absent unless store.kind is memory.", "",
		func(s status, put put) {
			if s.InMemory {
				put(s.Minority)
			}
		}},
	{"token_settings_differ",
		"1 if a live member has another maximum token lifetime, or shares no secret with this replica.", "setting",
		func(s status, put put) {
			put(cluster.Has(s.Reasons, cluster.ReasonLifetimesDiffer), "lifetime")
			put(cluster.Has(s.Reasons, cluster.ReasonSecretsDiffer), "secret")
		}},
	{"revocations", "Unexpired revocations on this node; a logout or a ban counts once.", "scope",
		func(s status, put put) {
			for _, scope := range rescind.Scopes() {
				put(s.Revocations[scope], scope.String())
			}
		}},
	{"revocations_limit", "Number of records at which the node rejects new revocations.", "",
		func(s status, put put) { put(s.Max) }},
	{
		"revocations_used_ratio",
		"Highest utilisation of the limits on record count, memory and shared stream size; at 1 the node rejects " +
			"new revocations.",
		"",
		func(s status, put put) { put(s.used()) }},
	{
		"revocations_bytes_limit",
		"Memory use of revocations at which the node rejects new ones; absent if there is no such limit.",
		"",
		func(s status, put put) {
			if s.MaxBytes > 0 {
				put(s.MaxBytes)
			}
		}},
	{"revocations_bytes", "Memory used by revocations: the Bloom filter and the exact tables.", "",
		func(s status, put put) { put(s.Filter.Bytes) }},
	{"filter_fill_ratio", "Fraction of the Bloom filter's bits that are set.", "",
		func(s status, put put) { put(s.Filter.Fill) }},
	{
		"filter_false_positives_total",
		"Lookups that matched the Bloom filter but not the exact table.",
		"",
		func(s status, put put) { put(s.Filter.FalsePositives) }},
	{
		"revocations_accepted_total",
		"Revocations accepted by this node, including uses of one-time tokens.",
		"scope",
		func(s status, put put) {
			for _, scope := range rescind.Scopes() {
				put(s.Accepted[scope], scope.String())
			}
		}},
	{"revocations_refused_total", "Revocations rejected by this node.", "reason",
		func(s status, put put) { putAll(put, s.Refused.Revocations) }},
	{"tokens_consume_refused_total", "Uses of one-time tokens rejected by this node.", "reason",
		func(s status, put put) { putAll(put, s.Refused.Uses) }},
	{"tokens_consumed_total", "One-time tokens consumed on this node.", "",
		func(s status, put put) { put(s.Counters.Consumed) }},
	{
		"tokens_double_uses_total",
		"One-time tokens that this node accepted although another node had accepted them earlier.",
		"",
		func(s status, put put) { put(s.Counters.DoubleUses) }},
	{"version_waits_total", "Checks that had to wait for the revocation in Rescind-Version.", "",
		func(s status, put put) { put(s.Counters.Waits) }},
	{"version_wait_timeouts_total", "Checks that timed out waiting for the revocation in Rescind-Version.", "",
		func(s status, put put) { put(s.Counters.WaitTimeouts) }},
	{"version_waits_refused_total",
		"Checks with Rescind-Version that were rejected because too many were already waiting.", "",
		func(s status, put put) { put(s.Counters.WaitsRefused) }},
	{
		"staleness_bounds_missed_total",
		"Checks whose route or request set a staleness limit that this node could not meet.",
		"",
		func(s status, put put) { put(s.Counters.TooStale) }},
	{
		"propagation_seconds",
		"Time from accepting a revocation until another node's acknowledgement arrives, measured on this node's clock.",
		"",
		func(s status, put put) { put(s.Window) }},
	{"staleness_bound_observed_seconds", "The staleness bound, sampled every 100 ms while it is known.", "",
		func(s status, put put) { put(s.StalenessSeen) }},
	{"inbox_bytes", "Size of the messages from other nodes that are waiting in the inbox queue.", "",
		func(s status, put put) { put(s.InboxBytes) }},
	{"revocations_pending", "Revocations that are in effect only at this follower; absent on a member.", "",
		func(s status, put put) {
			if s.Follows != nil {
				put(s.Follows.Pending)
			}
		}},
	{"followers", "Direct and indirect followers of this node; absent if the node accepts no followers.", "",
		func(s status, put put) {
			if s.Followers != nil {
				put(len(s.Followers.Followers) + s.Followers.Below)
			}
		}},
	{"followers_staleness_seconds", "Highest staleness reported by any direct or indirect follower.", "",
		func(s status, put put) {
			if f := s.Followers; f != nil && f.Oldest.Name != "" {
				put(f.Oldest.Behind.Seconds())
			}
		}},
	{
		"followers_leases_expired_total",
		"Times that this node waited for a follower until its lease expired. The log names the follower.",
		"",
		func(s status, put put) {
			if s.Followers != nil && s.Store.SQL {
				put(s.Counters.ExpiredLeases)
			}
		}},
	{"followers_refused_total", "Followers that were rejected or disconnected.", "reason",
		func(s status, put put) {
			if f := s.Followers; f != nil {
				putAll(put, map[string]uint64{
					"full": f.TurnedAway, "handshakes": f.CrowdedOut, "slow": f.Cut, "key": f.Foreign,
				})
			}
		}},
}

var ofQueue = []metric[cluster.Queue]{
	{"queue_length", "Items waiting in an internal queue.", "queue",
		func(q cluster.Queue, put put) { put(q.Length, q.Name) }},
	{"queue_limit", "Capacity of an internal queue.", "queue",
		func(q cluster.Queue, put put) { put(q.Limit, q.Name) }},
}

var ofReplication = []metric[status]{
	{"transport_first_total", "Revocations that arrived over this transport first.", "transport",
		func(s status, put put) {
			for _, t := range s.Transports {
				put(s.Counters.FirstBy(t.Name), promtable.Label(t.Name))
			}
		}},
	{"epidemic_deliveries_total", "Revocations that memberlist's gossip delivered because no direct message came.", "",
		func(s status, put put) { put(s.Counters.FirstByEpidemic) }},
	{"logout_deadlines_missed_total", "Times that a replica did not acknowledge a logout of this one in time.", "",
		func(s status, put put) { put(s.Counters.MissedDeadlines) }},
	{"replicas_unresponsive", "Running replicas that have not answered this one for 40 s; absent without a database.", "",
		func(s status, put put) {
			if s.Store.SQL {
				put(s.Unresponsive)
			}
		}},
	{"records_applied_total", "Records from other nodes that changed this node's revocation list.", "",
		func(s status, put put) { put(s.Counters.Applied) }},
	{"repairs_total", "Ranges of records requested to fill a gap in replication.", "",
		func(s status, put put) { put(s.Counters.Repairs) }},
	{"state_requests_total", "Snapshot pages requested from other nodes.", "",
		func(s status, put put) { put(s.Counters.StateRequests) }},
	{"records_expired_total", "Records removed after they expired.", "",
		func(s status, put put) { put(s.Counters.Swept) }},
	{"gap_seconds", "Time until a gap in the records from another node was filled.", "",
		func(s status, put put) { put(s.Gaps) }},
	{
		"messages_refused_total",
		"Messages rejected, by reason: foreign (wrong key, cluster or version); unsigned (not signed by the claimed " +
			"sender); acknowledgement (a forged acknowledgement or answer); number and epoch (a sequence number or " +
			"epoch that the member cannot have used); newcomers (one member announced too many new members).",
		"reason",
		func(s status, put put) {
			n := s.Counters
			putAll(put, map[string]uint64{
				"foreign": n.Refused, "unsigned": n.Unsigned, "acknowledgement": n.ForgedAcks,
				"epoch": n.Epochs, "number": n.Numbers, "newcomers": n.Newcomers,
			})
		}},
	{"messages_malformed_total", "Messages that were encrypted with the right key but could not be parsed.", "",
		func(s status, put put) { put(s.Counters.Malformed) }},
	{"messages_dropped_total", "Messages dropped because they arrived faster than the node could process them.", "",
		func(s status, put put) { put(s.Counters.Dropped) }},
	{"messages_other_version_total", "Messages from nodes that use another protocol version.", "",
		func(s status, put put) { put(s.Counters.OtherVersion) }},
	{
		"messages_duplicate_total",
		"Messages that also arrived over a second transport, which is normal.",
		"",
		func(s status, put put) { put(s.Counters.Duplicates) }},
	{
		"messages_replayed_total",
		"Messages that repeat one from the same transport, or are too old to check: replays or network duplicates.",
		"",
		func(s status, put put) { put(s.Counters.Replayed) }},
	{
		"requests_unanswered_total",
		"Requests from other nodes that were not answered, by reason: undated (possibly a replay) or deferred (the " +
			"sender reached its limit).",
		"reason",
		func(s status, put put) {
			putAll(put, map[string]uint64{"undated": s.Counters.Undated, "deferred": s.Counters.Deferred})
		}},
	{"members_turned_away_total", "Messages from nodes that could not join because the member limit is reached.", "",
		func(s status, put put) { put(s.Counters.TurnedAway) }},
	{"streams_crowded_out_total",
		"Replication streams of other members that were not tracked because there are too many.", "",
		func(s status, put put) { put(s.Counters.Crowded) }},
	{
		"identity_conflicts_total",
		"Reports from another node that a second process runs from a copy of its data directory.",
		"",
		func(s status, put put) { put(s.Counters.Copies) }},
	{"reads_dropped_total",
		"Requests from other nodes for the revocation list that were dropped because too many were waiting.", "",
		func(s status, put put) { put(s.Counters.ReadsDropped) }},
	{"records_reconciled_total", "Missing records that only anti-entropy found.", "",
		func(s status, put put) { put(s.Counters.Healed) }},
	{"memory_corruptions_total", "Parts of the revocation list in memory that were found corrupted.", "",
		func(s status, put put) { put(s.Counters.Unsound) }},
	{"reconciliations_total", "Anti-entropy rounds that this node started, by outcome.", "outcome",
		func(s status, put put) {
			c := s.Comparisons
			putAll(put, map[string]uint64{"equal": c.Equal, "different": c.Different, "unanswered": c.Unanswered})
		}},
	{"reconciliation_bytes_total", "Bytes sent for anti-entropy, before encryption.", "",
		func(s status, put put) { put(s.Counters.CompareBytes) }},
}

// Rows has all metrics of a member.
var Rows = slices.Concat(
	ofNode, ofPeerWindows, ofReplication,
	promtable.Each[metric[status]](func(s status) []peer { return slices.Collect(maps.Values(s.peers)) }, ofPeer),
	promtable.Each[metric[status]](func(s status) []cluster.Queue { return s.Queues }, ofQueue),
	promtable.Each[metric[status]](func(s status) []delivery.Status { return s.Transports }, ofTransport),
	promtable.Each[metric[status]](unlessInMemory, ofStore),
)

// unlessInMemory selects no status on a node that keeps its list in memory, because that node has no store.
func unlessInMemory(s status) []status {
	if s.InMemory {
		return nil
	}
	return []status{s}
}

var ofStore = []metric[status]{
	{"store_commits_total", "Synced writes to the store.", "",
		func(s status, put put) { put(s.Counters.Commits) }},
	{"store_sync_seconds", "Duration of each sync of the store's log.", "",
		func(s status, put put) { put(s.Store.Syncs) }},
	{"store_bytes", "Size of the data directory.", "",
		func(s status, put put) { put(s.Store.DiskBytes) }},
	{"store_free_bytes", "Free space on the data directory's file system; absent if unknown.", "",
		func(s status, put put) {
			if s.Store.Capacity > 0 {
				put(s.Store.FreeBytes)
			}
		}},
	{"store_log_bytes", "Size of the part of the store's log that has not been flushed to tables yet.", "",
		func(s status, put put) { put(s.Store.LogBytes) }},
	{"store_slow_operations_total", "Disk operations that took longer than five seconds.", "",
		func(s status, put put) { put(s.Store.SlowOperations) }},
	{
		"store_too_many_files_total",
		"Times that the store had to wait because the process had too many open files.",
		"",
		func(s status, put put) { put(s.Store.Crowded) }},
	{"store_background_errors_total", "Failures to flush or compact the store's tables.", "",
		func(s status, put put) { put(s.Store.BackgroundErrors) }},
	{
		"store_stream_bytes",
		"Size of the shared JetStream stream, or of the log in the database; absent with any other store.",
		"",
		func(s status, put put) {
			if s.Store.SharedBytes > 0 {
				put(s.Store.SharedBytes)
			}
		}},
	{
		"store_stream_limit_bytes",
		"Size at which the shared stream rejects writes; absent if it has no limit.",
		"",
		func(s status, put put) {
			if s.Store.SharedLimit > 0 {
				put(s.Store.SharedLimit)
			}
		}},
	{
		"store_check_waits_total",
		"Checks that waited for a lease, as after a freeze; absent unless the node or its parent has a database.",
		"",
		func(s status, put put) {
			if s.UsesLeases {
				put(s.Store.CheckWaits)
			}
		}},
	{"store_list_start_timestamp_seconds", "Start time of the stored revocation list, or 0 if it has none. Absent " +
		"while the node is not ready.", "",
		func(s status, put put) {
			if s.Ready { // A node that is loading has no start time yet.
				put(max(s.ListStart.Unix(), 0))
			}
		}},
	{"store_stream_losses_total", "Times that the shared stream or the database was found to have lost acknowledged " +
		"records.", "",
		func(s status, put put) { put(s.Store.Losses) }},
	{"store_stream_rewritten_total", "Lost records that this node has written back to the stream or the database.", "",
		func(s status, put put) { put(s.Store.Rewritten) }},
	{
		"store_stream_foreign_messages_total",
		"Messages in the shared stream, or rows in the database, that are corrupt or were not written by this cluster.",
		"",
		func(s status, put put) { put(s.Store.Strangers) }},
}

var ofTransport = []metric[delivery.Status]{
	{"transport_connected", "1 if the transport is connected to another member or to a server.", "transport",
		func(t delivery.Status, put put) { put(t.Connected, promtable.Label(t.Name)) }},
	{"transport_sent_messages_total", "Messages sent.", "transport",
		func(t delivery.Status, put put) { put(t.Sent, promtable.Label(t.Name)) }},
	{"transport_sent_bytes_total", "Bytes sent.", "transport",
		func(t delivery.Status, put put) { put(t.SentBytes, promtable.Label(t.Name)) }},
	{"transport_received_messages_total", "Messages received.", "transport",
		func(t delivery.Status, put put) { put(t.Received, promtable.Label(t.Name)) }},
	{"transport_received_bytes_total", "Bytes received.", "transport",
		func(t delivery.Status, put put) { put(t.ReceivedBytes, promtable.Label(t.Name)) }},
	{
		"transport_dropped_messages_total",
		"Messages not sent because the queue was full, they were too large, or the transport was disconnected.",
		"transport",
		func(t delivery.Status, put put) { put(t.Dropped, promtable.Label(t.Name)) }},
	{
		"transport_overrun_messages_total",
		"Messages lost because they arrived faster than the transport could process them.",
		"transport",
		func(t delivery.Status, put put) { put(t.Overrun, promtable.Label(t.Name)) }},
	{
		"transport_refused_connections_total",
		"Inbound connections rejected because of the connection or memory limit.",
		"transport",
		func(t delivery.Status, put put) { put(t.Refused, promtable.Label(t.Name)) }},
	{"transport_reconnects_total", "Times that the transport reconnected.", "transport",
		func(t delivery.Status, put put) { put(t.Reconnects, promtable.Label(t.Name)) }},
	{
		"transport_logins_refused_total",
		"Connections to NATS that failed because either side rejected the other's credentials or certificate.",
		"transport",
		func(t delivery.Status, put put) { put(t.LoginsRefused, promtable.Label(t.Name)) }},
	{"transport_errors_total", "Send and connection errors.", "transport",
		func(t delivery.Status, put put) { put(t.Errors, promtable.Label(t.Name)) }},
}

// used returns how much of its limits the list takes.
func (s status) used() float64 {
	used := float64(s.Records) / float64(max(s.Max, 1))
	if s.MaxBytes > 0 {
		used = max(used, float64(s.Filter.Bytes)/float64(s.MaxBytes))
	}
	if s.Store.SharedLimit > 0 {
		used = max(used, float64(s.Store.SharedBytes)/float64(s.Store.SharedLimit))
	}
	return used
}
