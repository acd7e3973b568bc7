package diagnosis

import "fmt"

// counted reports problems that the counters have shown in the last minutes.
func counted(v View) (found []Problem) {
	now, before := v.Counters, v.Before
	for _, c := range []struct {
		n uint64
		Problem
	}{
		{now.Refused - before.Refused, Problem{"foreign-messages", Warning,
			"This node received messages that have the wrong key or come from another cluster",
			"The messages were ignored. If one of your nodes sent them, that node is not part of the cluster.",
			"Compare cluster.key-file, cluster.transport-keys-file and cluster.name on all nodes. If they match, " +
				"another host is sending to this port: restrict it with a firewall."}},
		{now.Unsound - before.Unsound, Problem{"unsound", Critical, "Parts of the revocation list in memory were corrupted",
			"The next anti-entropy round with a peer repairs the list. Until then, this node may accept a " +
				"revoked token.",
			"Take this machine out of service and test its memory."}},
		{now.Healed - before.Healed,
			Problem{"healed", Notice, "Anti-entropy found records that this node was missing",
				"The records are repaired. A few are normal after a crash, or after a start in a busy cluster.",
				"If this continues, look for a node with failing hardware."}},
		{now.Malformed - before.Malformed, Problem{"malformed", Warning,
			"Messages were encrypted with the right key but could not be parsed",
			"The messages were ignored. This node requests their contents again.",
			"Look for a node that runs a different build or has failing memory."}},
		{now.TooStale - before.TooStale,
			Problem{"too-stale", Warning, "Checks required a staleness limit that this node could not meet",
				"Those checks got 503.",
				"If this node is stale, fix that first. Otherwise relax the limit: staleness is normally below " +
					"half a second."}},
		{now.WaitTimeouts - before.WaitTimeouts,
			Problem{"version-waits", Warning, "Checks timed out waiting for the revocation in Rescind-Version",
				"Those checks got 503, and the clients should retry.",
				"If this node is stale, fix that first. Otherwise clients are sending versions that no node issued."}},
		{now.WaitsRefused - before.WaitsRefused, Problem{"version-waits-refused", Warning,
			"Checks with Rescind-Version were rejected because too many were already waiting",
			"Those checks got 503.",
			"If this node is stale, fix that first. Otherwise find the client that is sending made-up versions."}},
		{now.Dropped - before.Dropped,
			Problem{"messages-dropped", Notice,
				"Messages were dropped because they arrived faster than this node could process them",
				"No revocation is lost: the node detects gaps and requests the missing records.",
				"Give the node more CPU, or revoke in smaller bursts."}},
		{now.Unsigned + now.ForgedAcks + now.Epochs + now.Numbers + now.Newcomers - before.Unsigned -
			before.ForgedAcks - before.Epochs - before.Numbers - before.Newcomers, Problem{
			"rogue-member", Critical, "A holder of the cluster key sent forged messages about other members",
			"The forged messages were rejected, but the sender can still read this cluster's traffic and " +
				"revoke tokens.",
			"Look for an unknown node in 'rescind members', and stop it. Then change the cluster key, starting with " +
				"'rescind keys cluster add'. If you use cluster.transport-keys-file, replace those keys first. See " +
				"docs/keys.md."}},
		{now.TurnedAway - before.TurnedAway,
			Problem{"turned-away", Critical,
				"Joining nodes were rejected because the cluster has reached its member limit",
				"Those nodes do not become ready, and this node ignores their revocations.",
				"Stop members that you do not need, run nodes that only check tokens as followers (cluster.follow), " +
					"or raise cluster.max-members."}},
		{now.Crowded - before.Crowded, Problem{"streams-crowded-out", Warning,
			"This node dropped the replication state of former members because there have been too many",
			"Their revocations are kept. A node that was down for a long time may need a full transfer, and a new " +
				"node may take longer to become ready.",
			"Keep each node's data directory across restarts: every new directory counts as a new member."}},
		{now.ReadsDropped - before.ReadsDropped,
			Problem{"reads-dropped", Notice,
				"This node was too busy to serve other nodes' requests for its revocation list",
				"Those nodes retry, or use another node.",
				"This is normal while nodes are starting. Otherwise this machine is overloaded."}},
	} {
		found = append(found, c.seen(c.n)...)
	}
	return found
}

// uses is about one-time tokens.
func uses(v View) (found []Problem) {
	now, before := v.Counters, v.Before
	double := Problem{"double-use", Critical,
		"This node accepted one-time tokens that another node had already accepted",
		"Both uses succeeded, and the nodes detected the conflict afterwards. The session was ended if " +
			"one-time.on-double-use requires it.",
		"Use mode strict where a second use matters. Many double uses suggest an attack; the log lists the " +
			"tokens by digest."}
	undecided := Problem{"undecided", Critical, "Uses of strict one-time tokens could not be decided",
		"Those requests got 503. Each answer says whether its token may have been consumed.",
		"JetStream has no quorum, is unreachable, or is not known to sync its files; the log shows which. Check the " +
			"servers in nats.url."}
	return append(double.seen(now.DoubleUses-before.DoubleUses),
		undecided.seen(now.ConsumeUndecided-before.ConsumeUndecided)...)
}

// seen returns p with how often it was seen in the last minutes, or nothing.
func (p Problem) seen(n uint64) []Problem {
	if n == 0 || n >= 1<<63 { // the counter went back: Before is from an earlier process run
		return nil
	}
	p.What += fmt.Sprintf(": %d in the last few minutes.", n)
	return []Problem{p}
}
