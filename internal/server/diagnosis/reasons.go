package diagnosis

import (
	"rescind/cluster"
)

// notAcknowledged is the consequence of every fault of the store.
const notAcknowledged = "New logouts get 503 and take effect only on the nodes that they reach. Checks continue. "

// reasonAdvice has a row for each kind of reason, of the verifier and of the node. A test compares it with cluster's
// list. After a change, regenerate the reference page as for findings.
var reasonAdvice = map[cluster.ReasonKind]advice{
	reasonMismatch: {
		severity: Critical,
		when:     "The names or claims of this node's issuers do not match those of the stored revocations.",
		meaning:  "This node would miss logouts and bans, so it is not ready, and its checks get 503.",
		do: "Give this node the name or claim that the reason quotes, or declare the change. A restart with the same " +
			"settings does not help. See docs/library/names.md.",
	},
	reasonNoKeys: {
		severity: Critical,
		when:     "This node has not fetched the keys of any issuer.",
		meaning:  "This node is not ready, and its checks get 503.",
		do:       "Check that this node can reach the issuer's JWKS URL. The log has the error.",
	},
	reasonChecksRefused: {
		severity: Critical,
		when:     "A check got 503 in the last five minutes, although this node is ready and in touch.",
		meaning:  "Similar tokens get 503 too, and their clients keep them. A 503 that a client can cause is ignored.",
		do: "Fix the cause that the finding quotes: add the claim to the tokens, correct the issuer's settings, or " +
			"restore the connection to the issuer or the database. 'rescind check --explain' tests a token.",
	},
	cluster.ReasonFailed: {
		severity: Critical,
		when:     "The node has failed.",
		meaning:  "The node does not accept revocations.",
		do:       "Fix the cause shown in the log, then restart the node.",
	},
	cluster.ReasonClosed: {
		severity: Notice,
		when:     "The node has been closed.",
		meaning:  "The node has shut down and answers no requests.",
		do:       "Start the node again.",
	},
	cluster.ReasonLoading: {
		severity: Notice,
		when:     "The node is loading its stored revocations, or is waiting for the start time of the list.",
		meaning:  "The node has not loaded its revocations yet.",
		do: "Wait. If this persists with a database or JetStream, the log says what fails. Fix that store, and keep " +
			"the ready nodes running.",
	},
	cluster.ReasonLooking: {
		severity: Warning,
		when:     "The node is looking for a peer.",
		meaning:  "The node has no revocations from its peers yet.",
		do:       "Wait. If this persists, check gossip.join, nats.url and the firewall.",
	},
	cluster.ReasonSynchronising: {
		severity: Warning,
		when:     "The node is catching up with a peer.",
		meaning:  "The node is serving the revocations that it has while it catches up.",
		do:       "Wait. If this persists, check TCP between the nodes, which large messages need.",
	},
	cluster.ReasonNoPeer: {
		when:       "The node has reached no peer in the time that it waits for one.",
		reportedAs: "staleness-unknown",
	},
	cluster.ReasonEmpty: {
		severity: Critical,
		when:     "The node has reached no peer, and its own data is incomplete.",
		meaning:  "An unreachable node may hold revocations that this node lacks, so this node accepts no token.",
		do: "Start a node that holds the revocations, or let this node reach one: check gossip.join, nats.url and " +
			"the firewall. Set cluster.bootstrap to true only if this is the first node of a new cluster.",
	},
	cluster.ReasonNoRoom: {
		severity: Critical,
		when:     "The cluster has its maximum size.",
		meaning:  "The members ignore this node, so it does not receive their revocations.",
		do: "Stop members that you do not need, run this node as a follower (cluster.follow), or raise " +
			"cluster.max-members.",
	},
	cluster.ReasonForeignKey: {
		severity: Critical,
		when:     "Another node is using a different key.",
		meaning: "A node with a different cluster key or cluster.name cannot join. This node may be the " +
			"misconfigured one.",
		do: "Compare cluster.key-file, cluster.transport-keys-file and cluster.name on all nodes. If they match, " +
			"another host is sending to these ports: restrict them with a firewall.",
	},
	cluster.ReasonNoMajority: {
		severity: Critical,
		when:     "No majority of the members is reachable, or this node cannot vote yet.",
		meaning: "This node may be missing revocations that a majority has acknowledged, and cannot get a majority " +
			"to confirm its own.",
		do: "Start the missing members ('rescind members' lists them), or let this node reach them: check " +
			"gossip.join, nats.url and the firewall. Run 'rescind members accept-loss' only if a majority of the " +
			"disks is permanently lost.",
	},
	cluster.ReasonMembers: {
		severity: Warning,
		when:     "The member list is changing, or needs attention.",
		meaning: "The configured members, or the nodes that are running, differ from the cluster's active member " +
			"list.",
		do: "Set the same cluster.members on all members, with each node.name in the list, and change the list by " +
			"one name at a time. Stop other nodes, or run them as followers (cluster.follow).",
	},
	cluster.ReasonNotNamed: {
		severity: Critical,
		when:     "The peers' cluster.members does not list this node.",
		meaning:  "The members ignore this node and send it no revocations, so it accepts no token.",
		do:       "Set cluster.follow on this node, or add it to cluster.members on all members.",
	},
	cluster.ReasonClockOff: {
		severity: Critical,
		when:     "This node's clock differs from the clocks of most peers by more than 30 seconds.",
		meaning: "The node accepts no revocations, because their timestamps would be wrong, and removes no expired " +
			"ones.",
		do: "Synchronise this machine's clock with NTP. The node then recovers by itself.",
	},
	cluster.ReasonOtherVersion: {
		severity: Critical,
		when:     "Another node uses an unsupported protocol version.",
		meaning:  "Nodes of the two versions ignore each other, so logouts do not cross between them.",
		do:       "Finish the upgrade.",
	},
	cluster.ReasonStoreAway: {
		severity: Critical,
		when:     "The database or the JetStream stream is unreachable.",
		meaning: notAcknowledged +
			"The logouts are stored once the store is available again.",
		do: "Restart nothing, and fix the store. With a database, see docs/library/database-outage.md. " +
			"With JetStream, check that the servers in nats.url are up and that the stream has a leader (nats stream report).",
	},
	cluster.ReasonStoreFull: {
		severity: Critical,
		when:     "The JetStream stream refuses writes because it is full.",
		meaning: notAcknowledged +
			"The stream does not evict old revocations.",
		do: "Raise the stream's limit (nats stream edit --max-bytes), and also store.max-bytes, which applies only " +
			"when a stream is created. Expiry frees space too. Find out who is revoking so much, or who else writes " +
			"to the stream.",
	},
	cluster.ReasonStoreLost: {
		severity: Critical,
		when:     "The database or the JetStream stream has lost acknowledged records.",
		meaning: "Running nodes still hold what the store lost. A node that starts now waits. With JetStream, new " +
			"logouts get 503.",
		do: "Do not stop the nodes: one of them writes the missing records back. If a stream was deleted or " +
			"recreated, run 'rescind backup' against one node, restart the nodes, and run 'rescind restore'. Find " +
			"out who restored or purged the store.",
	},
	cluster.ReasonStoreUnfit: {
		severity: Critical,
		when:     "The database or the JetStream stream is unusable because of its permissions, version or settings.",
		meaning:  notAcknowledged,
		do: "Fix the reported cause at the database or the NATS servers. A running node retries by itself, so " +
			"restart it only if it has exited or the cause says so.",
	},
	cluster.ReasonStoreUnread: {
		severity: Critical,
		when:     "The node cannot read the JetStream stream, although it may be able to write to it.",
		meaning:  "This node learns of other nodes' logouts only from those nodes, and may become stale.",
		do:       "Fix the reported cause on the NATS servers. The node retries by itself.",
	},
	cluster.ReasonStrictUnusable: {
		severity: Critical,
		when:     "Strict one-time tokens are configured, but cannot be consumed.",
		meaning:  "Requests in mode strict get 503. Checks and logouts are not affected, so the node stays ready.",
		do:       "Fix the reported cause. The node retries by itself; see docs/server/one-time-tokens.md.",
	},
	cluster.ReasonNarrow: {
		severity: Warning,
		when:     "Small messages reach this node, but large ones do not.",
		meaning:  "The node is catching up in smaller and smaller chunks, which takes longer.",
		do: "Open the gossip.bind port for TCP and UDP between the nodes, fix the MTU of tunnels or allow ICMP " +
			"\"fragmentation needed\", and raise the NATS server's max_payload to 1MB.",
	},
	cluster.ReasonUnreachable: {
		severity: Critical,
		when:     "No peer can reach this node's advertised address.",
		meaning:  "Other nodes cannot send to this node, so it cannot take part in gossip.",
		do: "Set gossip.advertise to the host:port at which the other nodes can reach this node, or open that port " +
			"for inbound UDP and TCP.",
	},
	cluster.ReasonStoreRollup: {
		severity: Warning,
		when:     "The JetStream stream allows rollups, which erase records.",
		meaning:  "An earlier version created the stream with rollups allowed, and the nodes have not turned them off.",
		do:       "If this persists, see the log, or run: nats stream edit --no-allow-rollup.",
	},
	cluster.ReasonMerged: {
		severity: Warning,
		when:     "Two clusters that were bootstrapped separately have merged.",
		meaning: "Each side enforces the other's revocations and counts the other's members. If those members stop, " +
			"this side becomes stale.",
		do: "No action is needed if both sides are one cluster that was partitioned at its first start. Otherwise " +
			"separate them by giving one side its own cluster.transport-keys-file. Setting cluster.members keeps " +
			"unlisted nodes out.",
	},
	cluster.ReasonNoTransport: {
		when:       "No transport is connected.",
		reportedAs: "transport-down",
	},
	cluster.ReasonNoParent: {
		severity: Critical,
		when:     "This follower reaches no parent.",
		meaning: "This follower receives no new revocations. Unless checks.on-stale is serve, its checks get 503 after " +
			"checks.max-staleness. It forwards its own revocations to the members later.",
		do: "Check cluster.follow, the members' follow.listen and the firewall between them, and that the follower's " +
			"key belongs to this cluster.",
	},
	cluster.ReasonOtherCluster: {
		severity: Critical,
		when:     "This follower reaches only parents of another cluster.",
		meaning: "This follower receives no new revocations, so it is not ready, and answers 503. If all members " +
			"were rebuilt empty, it holds the last copy of their revocations.",
		do: "If cluster.follow points to the wrong cluster, correct the address. If the members were rebuilt, run " +
			"'rescind backup' against this follower before it stops, and restore the file into a member. A restart " +
			"moves the follower to the new cluster: see docs/server/backup.md.",
	},
	cluster.ReasonMixedParents: {
		severity: Warning,
		when:     "Some of this follower's parents belong to another cluster.",
		meaning:  "This follower stays with its cluster, but a follower that starts now may join the other one.",
		do: "Point cluster.follow at one cluster only, and give each cluster its own cluster.name. This finding " +
			"clears 15 minutes after the last refusal.",
	},
	cluster.ReasonLifetime: {
		severity: Warning,
		when:     "This follower's maximum token lifetime differs from that of the members.",
		meaning: "A follower uses its parent's lifetime for revocations, and accepts no token that lives longer. If " +
			"the members differ, a token that one accepts can outlive a revocation that another makes.",
		do: "Set the same tokens.max-lifetime on all members, and leave it unset on followers. After a deliberate " +
			"change on the members, this finding clears within 15 minutes.",
	},
	cluster.ReasonParentLate: {
		severity: Warning,
		when:     "This follower gets no lease from its parent in time.",
		meaning:  "A token may pass just after its logout. Strict checks wait for up to 1.1 s, and then get 503.",
		do:       "Check the parent's database, its load and the network. See docs/library/operate-followers.md.",
	},
	cluster.ReasonNamesDiffer: {
		severity: Critical,
		when:     "This follower and its parent differ in the issuer's name, the user claim or the session claim.",
		meaning:  "This follower does not find the parent's logouts and bans, so it accepts those tokens.",
		do:       "Give this follower the parent's value. See docs/library/names.md.",
	},
	cluster.ReasonTokenSettings: {
		severity: Warning,
		when:     "A setting that dates, names or accepts tokens differs from the parent's, or the parent has changed one.",
		meaning:  "An ended login may pass at one of the two, or a new login may get 401.",
		do: "Leave the settings that date tokens unset on followers, which inherit them, and give the others the " +
			"parent's value. After a deliberate change at the parent, this finding clears within 15 minutes.",
	},
	cluster.ReasonLifetimesDiffer: {
		severity: Warning,
		when:     "A live member has another maximum token lifetime.",
		meaning:  "The node with the shorter lifetime refuses long-lived tokens. Logouts last for the longer one.",
		do:       "Finish the rollout, or roll it back. See docs/library/changes.md.",
	},
	cluster.ReasonSecretsDiffer: {
		severity: Critical,
		when:     "A live member has none of this node's token secrets.",
		meaning:  "A user who has logged in at one of these replicas gets 401 at the other.",
		do: "If you are replacing a leaked secret, finish the rollout; see docs/library/leaks.md. " +
			"Otherwise roll back, and rotate the secret with guard.Config.OtherSecrets; see docs/library/changes.md.",
	},
	cluster.ReasonWritesPending: {
		severity: Critical,
		when: "This follower holds revocations that no member has stored yet. Either no member is reachable, " +
			"or the member refuses them, for example because it is full or follow.writes is refuse. The " +
			"finding quotes the latest refusal.",
		meaning: "Other nodes still accept those tokens, and the revocations are lost if this process ends.",
		do: "Let this follower reach a member, or fix the cause of the refusal. The follower retries when " +
			"it reconnects, at least once a minute, and for five seconds at shutdown; it then logs how many " +
			"revocations are lost. If you must stop it first, run 'rescind backup' against it and restore " +
			"the file at a member. What follow.writes has refused is never retried: repeat that logout at a member.",
	},
	cluster.ReasonStrangers: {
		severity: Warning,
		when:     "A client that is not a member is writing to the JetStream stream, or a database row is unreadable.",
		meaning:  "The nodes skip those messages, but they take up space in the stream.",
		do:       "The log lists the subjects or rows. Let only Rescind nodes write them; see docs/server/jetstream.md.",
	},
	cluster.ReasonNoList: {
		severity: Critical,
		when:     "This replica has found no peer that holds a list, and cannot prove that there is none.",
		meaning:  "A replica that this node cannot reach may hold logouts, so this node starts no list of its own.",
		do: "Repair what the reason names: DNS for gossip.join, the connection to nats.url, or a firewall that drops " +
			"or rejects gossip. Replicas must run at half of the seeds' addresses. The node then joins the others, " +
			"or starts a list by itself.",
	},
	cluster.ReasonProvisional: {
		severity: Critical,
		when: "This replica has held a provisional list for a minute: the addresses in gossip.join lead to no " +
			"replica, or it reaches at most half of the replicas.",
		meaning: "Other replicas may have lists of their own, and accept the tokens that are logged out here. " +
			"Logouts get 202.",
		do: "Make gossip.join list every running replica, this one included, and open the gossip port for TCP and " +
			"UDP. On Kubernetes, name the headless Service. If nats.url is set, check that server.",
	},
	cluster.ReasonMinority: {
		severity: Critical,
		when:     "This replica does not reach a majority of the members.",
		meaning: "This replica's staleness keeps growing. Unless checks.on-stale is serve, checks get 503 and " +
			"logouts are not confirmed.",
		do: "Repair the network. If the missing replicas have stopped for good, remove them from the name in " +
			"gossip.join, or run 'rescind members forget' at each remaining replica.",
	},
	cluster.ReasonOutOfTouch: {
		severity: Critical,
		when:     "This node has been out of touch for longer than checks.max-staleness.",
		meaning:  "It may lack logouts that other nodes have confirmed, so its checks get 503.",
		do: "Restore its connection to the database, the stream, its parent or the other members. If the database is " +
			"down, every replica must be running and reachable.",
	},
	cluster.ReasonEmptyUntil: {
		severity: Warning,
		when:     "The time in store.empty-until has not passed yet.",
		meaning: "Until store.empty-until, a total restart undoes logouts: a list that starts before that time " +
			"accepts tokens of any age.",
		do: "Keep at least one replica running until then. Afterwards the setting has no effect, and this finding " +
			"clears by itself.",
	},
	cluster.ReasonOtherStore: {
		severity: Critical,
		when: "This node and a peer cannot share a list, because one of the two keeps it in memory and the other " +
			"has a store.",
		meaning: "A store that is in use refuses the later start time of a list in memory, which would end every " +
			"session. With named members, the two do not even exchange logouts.",
		do: "Make other services followers. Name the members only when no replica in memory is left. " +
			"See docs/reference/store-changes.md.",
	},
}

// reasons reports the node's own reasons that no other rule covers.
func reasons(v View) (found []Problem) {
	for _, r := range v.Reasons {
		a, ok := reasonAdvice[r.Kind]
		switch {
		case !v.Ready && r.Kind != cluster.ReasonOtherCluster:
			// The rule notReady reports the reason. Operators watch for the finding other-cluster by its name.
		case a.reportedAs != "":
		case ok:
			found = append(found, a.problem(string(r.Kind)).describe("This node reports: %s.", r.Text))
		default:
			found = append(found, finding("reason").describe("This node reports: %s.", r.Text))
		}
	}
	return found
}

// firstAdvice returns what to do about the first reason that has advice, or "".
func firstAdvice(reasons []cluster.Reason) string {
	for _, r := range reasons {
		if a := reasonAdvice[r.Kind]; a.do != "" {
			return a.do
		}
	}
	return ""
}
