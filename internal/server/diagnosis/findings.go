package diagnosis

import (
	"rescind"
	"rescind/internal/base/telemetry"
)

// findings has a row for each finding that a rule reports, in alphabetical order. The node's own reasons are in
// reasonAdvice.
//
// To add a finding, add its row here, let a rule return finding("NAME").describe(FORMAT, ARGS), and run
//
//	go test ./internal/server/diagnosis -update-reference
//
// That command writes docs/reference/findings.md from both tables.
var findings = map[string]advice{
	"certificate-expired": {
		severity: Critical,
		when:     "A configured certificate or CRL has expired.",
		meaning:  "Connections that depend on it are rejected.",
		do:       "Renew the file. The node reloads it without a restart.",
	},
	"certificate-expires": {
		severity: Warning,
		when: "A configured certificate or CRL expires within 14 days, or within a third of its lifetime if that is " +
			"less.",
		meaning: "Once it has expired, connections that depend on it are rejected.",
		do:      "Renew the file. The node reloads it without a restart.",
	},
	"clock-skew": {
		severity: Warning,
		when:     "A member's clock differs from this node's. The finding is critical beyond the tolerated skew.",
		meaning: "Rescind tolerates up to " + telemetry.FormatDuration(rescind.MaxClockSkew) + " of skew. Logging " +
			"out everywhere compares each token's issue time with the time of the logout.",
		do: "Synchronise the clocks with NTP. The clock that differs from most others is the wrong one.",
	},
	"double-use": {
		severity: Critical,
		when:     "This node accepted one-time tokens that another node had already accepted.",
		meaning: "Both uses succeeded, and the nodes detected the conflict afterwards. The session was ended if " +
			"one-time.on-double-use requires it.",
		do: "Use mode strict where a second use matters. Many double uses suggest an attack; the log lists the " +
			"tokens by digest.",
	},
	"draining": {
		severity: Notice,
		when:     "This node is shutting down.",
		meaning:  "It still answers checks, but reports not ready so that load balancers use other nodes.",
		do: "No action is needed if you stopped it. It hands over the revocations that its peers have not " +
			"acknowledged yet.",
	},
	"foreign-messages": {
		severity: Warning,
		when:     "This node received messages that have the wrong key or come from another cluster.",
		meaning:  "The messages were ignored. If one of your nodes sent them, that node is not part of the cluster.",
		do: "Compare cluster.key-file, cluster.transport-keys-file and cluster.name on all nodes. If they match, " +
			"another host is sending to this port: restrict it with a firewall.",
	},
	"full-limit":  atLimit("The number of revocations", "revocations.max"),
	"full-memory": atLimit("The memory that revocations occupy", "memory.limit"),
	"full-store":  atLimit("The size of the JetStream stream", streamLimit),
	"healed": {
		severity: Notice,
		when:     "Anti-entropy found records that this node was missing.",
		meaning:  "The records are repaired. A few are normal after a crash, or after a start in a busy cluster.",
		do:       "If this continues, look for a node with failing hardware.",
	},
	"identity-conflict": {
		severity: Critical,
		when:     "Two processes have run from copies of one data directory.",
		meaning: "The older process has stopped, and its directory cannot be opened again. Revocations that only " +
			"that process accepted may be missing on other nodes.",
		do: "Give the stopped node a new, empty data directory. Never copy data directories: use 'rescind backup' " +
			"and 'rescind restore'.",
	},
	"issuer-events-stopped": {
		severity: Warning,
		when:     "An issuer reports that it has stopped its security event stream.",
		meaning:  "Sessions ended at the issuer stay valid here until their tokens expire.",
		do:       "Enable the stream at the issuer.",
	},
	"issuer-keys-missing": {
		severity: Critical,
		when:     "An issuer's keys are unavailable.",
		meaning:  "All of the issuer's tokens get 503.",
		do:       "Check that this node can reach the issuer's JWKS URL. The log has the error.",
	},
	"issuer-keys-old": {
		severity: Warning,
		when:     "An issuer's keys could not be fetched for an hour.",
		meaning:  "The node is using the last keys that it fetched. Tokens signed with a newer key get 503.",
		do:       "Check that this node can reach the issuer's JWKS URL. The log has the error.",
	},
	"issuer-keys-skipped": {
		severity: Warning,
		when:     "An issuer publishes unusable keys.",
		meaning:  "Tokens signed with those keys are rejected. The other keys work.",
		do:       "At the issuer, remove those keys or replace them with strong keys that each have a unique kid.",
	},
	"issuer-messages-empty": {
		severity: Warning,
		when:     "An issuer's logouts or security events match no token that this node has seen.",
		meaning:  "Users who log out at the issuer stay logged in here.",
		do: "Configure the issuer to put the claim in its access tokens, or set session-claim or subject-claim in " +
			"tokens.issuers, or set logout-ends to subject.",
	},
	"issuer-messages-refused": {
		severity: Warning,
		when: "All recent logouts or security events from an issuer were rejected, although the issuer " +
			"signed them.",
		meaning: "Users who log out at the issuer stay logged in here.",
		do: "Compare the issuer's entry in tokens.issuers with what the issuer sends, especially logout-audience and " +
			"events-audience.",
	},
	"issuer-messages-unsigned": {
		severity: Notice,
		when: "All recent logouts or security events that claim to come from an issuer were rejected, and their " +
			"signatures did not verify.",
		meaning: "Either somebody is forging logouts, or the issuer signs them with a key or algorithm that this " +
			"node does not accept.",
		do: "Compare the algorithms and keys in the issuer's entry in tokens.issuers with how the issuer signs these " +
			"messages.",
	},
	"issuer-setting-changed": {
		severity: Warning,
		when:     "Another program has changed an issuer's name, or a claim by which logouts are keyed.",
		meaning:  "This node may accept the tokens and users that the other program ends, and would not start again.",
		do:       "Finish or undo the rollout, so that all programs have the same settings. See docs/library/names.md.",
	},
	"issuer-tokens-misdated": {
		severity: Warning,
		when:     "By one of an issuer's settings, a token was issued in the future.",
		meaning:  "Such a token is rejected at first. Later it looks new, so an earlier logout of its user misses it.",
		do:       "Run rescind check --explain on a new token, and correct that setting in tokens.issuers.",
	},
	"malformed": {
		severity: Warning,
		when:     "Messages were encrypted with the right key but could not be parsed.",
		meaning:  "The messages were ignored. This node requests their contents again.",
		do:       "Look for a node that runs a different build or has failing memory.",
	},
	"member-one-way": {
		severity: Warning,
		when:     "A member's messages arrive, but the member does not acknowledge this node's messages.",
		meaning: "Either messages get through in only one direction, or that member is too busy to answer. It may be " +
			"missing this node's revocations.",
		do: "Run 'rescind status' against that member. Check the firewall in both directions, and the member's load.",
	},
	"member-silent": {
		severity: Warning,
		when:     "A member is unreachable.",
		meaning: "If it is still running behind a partition, logouts do not cross between the two sides. It counts " +
			"toward staleness, ack=majority and ack=all until cluster.forget-after has passed.",
		do: "Check that its process is running and that the two nodes can reach each other (gossip over TCP and UDP, " +
			"or NATS). Both sides catch up when it returns. If it is permanently lost, run 'rescind members forget " +
			"NAME' against each member.",
	},
	"members-inconsistent": {
		severity: Notice,
		when:     "Gossip reaches only some of the reachable members.",
		meaning:  "Only NATS connects the other members to this node. If NATS fails too, logouts do not get through.",
		do: "Check gossip.join, gossip.advertise, and the firewall (UDP and TCP) between those members and this " +
			"node.",
	},
	"members-many": {
		severity: Warning,
		when:     "The number of other members exceeds half of the limit.",
		meaning:  "Each member adds load to all the others. A node that joins beyond the limit does not become ready.",
		do: "Run nodes that only check tokens as followers (cluster.follow); three to nine members can serve " +
			"thousands of followers. The limit is set by cluster.max-members.",
	},
	"members-more": {
		severity: Warning,
		when:     "More members have problems than the node lists one by one.",
		meaning:  "The effects are the same as for the members that are listed.",
		do:       "Run 'rescind members' to list them.",
	},
	"members-same-name": {
		severity: Warning,
		when:     "Several members have the same name.",
		meaning: "Either two nodes share a name, or a node restarted with an empty data directory and its old " +
			"identity is still a member. Until that identity is removed, ack=all waits for it and staleness grows.",
		do: "Give each node its own node.name and data.dir, and keep the same cluster.name on all. An old identity " +
			"is removed after cluster.forget-after.",
	},
	"messages-dropped": {
		severity: Notice,
		when:     "Messages were dropped because they arrived faster than this node could process them.",
		meaning:  "No revocation is lost: the node detects gaps and requests the missing records.",
		do:       "Give the node more CPU, or revoke in smaller bursts.",
	},
	"nats-login": {
		severity: Warning,
		when:     "Authentication between this node and NATS failed.",
		meaning:  "The other transport still works, so logouts still propagate, but without redundancy.",
		do: "Fix the credentials or certificates that the error names. The node reloads the nats.* files within " +
			"seconds; changing a file's path needs a restart.",
	},
	"nats-max-payload": {
		severity: Notice,
		when:     "The NATS server's max_payload is too small for some messages.",
		meaning: "No revocation is lost: the data goes over gossip or in smaller chunks. A joining node takes longer " +
			"to catch up.",
		do: "Set max_payload to its default of 1MB in the NATS server's configuration.",
	},
	"near-limit":  closeToLimit("The number of revocations", "revocations.max"),
	"near-memory": closeToLimit("The memory that revocations occupy", "memory.limit"),
	"near-store":  closeToLimit("The size of the JetStream stream", streamLimit),
	"not-ready": {
		severity: Critical,
		when: "The node is not ready. The finding quotes the reasons, and gives the fix of the first one that has a " +
			"fix of its own.",
		meaning: "Tokens that it knows to be revoked get 401. All other tokens get 503.",
		do: "If this persists, check gossip.join, nats.url and the firewall (large messages need TCP between nodes). " +
			"The log has details.",
	},
	"path-half": {
		severity: Warning,
		when: "UDP or TCP is blocked between this node and a member. The finding is critical if both are blocked in " +
			"one direction.",
		meaning: "If only one of UDP and TCP works in a direction, it carries all traffic, more slowly and in " +
			"smaller chunks. If neither works, gossip carries no logouts in that direction.",
		do: "Open the gossip.bind port for UDP and TCP in both directions between these nodes: check security " +
			"groups, network policies and host firewalls.",
	},
	"reads-dropped": {
		severity: Notice,
		when:     "This node was too busy to serve other nodes' requests for its revocation list.",
		meaning:  "Those nodes retry, or use another node.",
		do:       "This is normal while nodes are starting. Otherwise this machine is overloaded.",
	},
	"reason": {
		severity: Warning,
		when:     "The node reports a reason of a kind that this page does not list.",
		meaning:  "The node is still serving.",
		do:       "See this node's log and docs/library/troubleshooting.md.",
	},
	"revocation-warning": {
		severity: Warning,
		when:     "The receipts of recent revocations had a warning, and its cause persists.",
		meaning:  "These revocations are stored, but may not have the effect that their callers expect.",
		do:       "Search the audit log for the warning to find the caller. Remove the cause, then revoke again.",
	},
	"rogue-member": {
		severity: Critical,
		when:     "A holder of the cluster key sent forged messages about other members.",
		meaning: "The forged messages were rejected, but the sender can still read this cluster's traffic and revoke " +
			"tokens.",
		do: "Look for an unknown node in 'rescind members', and stop it. Then change the cluster key, starting with " +
			"'rescind keys cluster add'. If you use cluster.transport-keys-file, replace those keys first. If " +
			"the database stores the key, read it from there first. See docs/library/leaks.md.",
	},
	"rotations-skipped": {
		severity: Critical,
		when: "A guard's Rotate has lately accepted refresh tokens without retiring them, because the list is three " +
			"quarters full, or one user's rotations have taken their quota.",
		meaning: "A replay of those tokens goes unnoticed. Logouts still work.",
		do: "Give each refresh token a sid and a new iat, so that a session takes two to twelve records. Raise " +
			"revocations.max and the memory limit on every node. The log shows which limit was reached.",
	},
	"signing-key-revoked": {
		severity: Critical,
		when: "The key with which this node signs tokens is revoked. If the revoked key has not started signing " +
			"yet, this is only a warning.",
		meaning: "While a revoked key is the one that signs, every login and refresh at this node gets 503.",
		do: "Run 'rescind keys rotate --dir DIR --leaked KID', where DIR holds issuer.jwks, and copy that file to every " +
			"issuing node. No restart is needed. With 'rescind dev', DIR is its --data; without that flag, restart it.",
	},
	"stale": {
		severity: Critical,
		when:     "This node may be several seconds behind.",
		meaning: "This node may be missing logouts that other nodes accepted in that time. Unless checks.on-stale is " +
			"serve, checks get 503 after checks.max-staleness. By default, checks still work while the database is down " +
			"for every replica.",
		do: "Run 'rescind members' to see which members are unreachable. This node catches up by itself once they " +
			"are reachable again.",
	},
	"staleness-unknown": {
		severity: Critical,
		when: "This node has not synchronised with any peer, or some members have not answered it since " +
			"it started.",
		meaning: "This node may be missing logouts that other nodes accepted. Its new followers stay unready.",
		do: "Start the other nodes, or let this node reach them: check gossip.join, nats.url, the cluster key and " +
			"the firewall. If a member is gone for good, run 'rescind members forget NAME' on each node. " +
			"To run a single node, configure neither gossip nor NATS.",
	},
	"streams-crowded-out": {
		severity: Warning,
		when:     "This node dropped the replication state of former members because there have been too many.",
		meaning: "Their revocations are kept. A node that was down for a long time may need a full transfer, and a " +
			"new node may take longer to become ready.",
		do: "Keep each node's data directory across restarts: every new directory counts as a new member.",
	},
	"suspension-old-follower": {
		severity: Warning,
		when:     "A subject is suspended, and some followers or feed readers are too old to enforce that.",
		meaning:  "They refuse the tokens that a suspended user already had, but accept new ones.",
		do: "Upgrade them. A feed reader that enforces suspensions sends the header " +
			"Rescind-Accept-Suspensions: 1.",
	},
	"too-stale": {
		severity: Warning,
		when:     "Checks required a staleness limit that this node could not meet.",
		meaning:  "Those checks got 503.",
		do: "If this node is stale, fix that first. Otherwise relax the limit: staleness is normally below half a " +
			"second.",
	},
	"transport-down": {
		severity: Warning,
		when:     "Gossip reaches no other member, or NATS is unreachable.",
		meaning:  "The other transport still works, so logouts still propagate, but without redundancy.",
		do: "Check gossip.join, gossip.bind, gossip.advertise and the firewall: the gossip port needs UDP and TCP in " +
			"both directions.",
	},
	"transport-losses": {
		severity: Notice,
		when:     "A transport has lost messages in the last few minutes.",
		meaning: "No revocation is lost: nodes detect gaps and request the missing records. Revocations take longer " +
			"to arrive meanwhile.",
		do: "If this continues, this machine or its network is overloaded. Check its CPU and the rate of " +
			"revocations.",
	},
	"turned-away": {
		severity: Critical,
		when:     "Joining nodes were rejected because the cluster has reached its member limit.",
		meaning:  "Those nodes do not become ready, and this node ignores their revocations.",
		do: "Stop members that you do not need, run nodes that only check tokens as followers (cluster.follow), or " +
			"raise cluster.max-members.",
	},
	"undecided": {
		severity: Critical,
		when:     "Uses of strict one-time tokens could not be decided.",
		meaning:  "Those requests got 503. Each answer says whether its token may have been consumed.",
		do: "JetStream has no quorum, is unreachable, or is not known to sync its files; the log shows which. Check " +
			"the servers in nats.url.",
	},
	"unsound": {
		severity: Critical,
		when:     "Parts of the revocation list in memory were corrupted.",
		meaning: "The next anti-entropy round with a peer repairs the list. Until then, this node may accept a " +
			"revoked token.",
		do: "Take this machine out of service and test its memory.",
	},
	"version-waits": {
		severity: Warning,
		when:     "Checks timed out waiting for the revocation in Rescind-Version.",
		meaning:  "Those checks got 503, and the clients should retry.",
		do:       "If this node is stale, fix that first. Otherwise clients are sending versions that no node issued.",
	},
	"version-waits-refused": {
		severity: Warning,
		when:     "Checks with Rescind-Version were rejected because too many were already waiting.",
		meaning:  "Those checks got 503.",
		do:       "If this node is stale, fix that first. Otherwise find the client that is sending made-up versions.",
	},
}

const streamLimit = "the stream's limit (nats stream edit --max-bytes) and store.max-bytes"

// atLimit returns the row for a quantity that has reached the limit which setting raises.
func atLimit(quantity, setting string) advice {
	return advice{
		severity: Critical,
		when:     quantity + " has reached its limit.",
		meaning:  "This node rejects new logouts with 503. Existing revocations stay in effect; none is evicted.",
		do: "Raise " + setting + " on every node, if there is capacity. Find out who is revoking so much: the audit " +
			"log shows each revocation's endpoint. Space is freed as revocations expire.",
	}
}

// closeToLimit is like atLimit, for a quantity that has reached the share nearLimit of its limit.
func closeToLimit(quantity, setting string) advice {
	return advice{
		severity: Warning,
		when:     quantity + " has reached 80 % of its limit.",
		meaning:  "At the limit, the node rejects new logouts.",
		do:       "Raise " + setting + " on every node, if there is capacity, and find out who is revoking so much.",
	}
}

// These variants override parts of a row of findings in special cases. The field "when" of each variant names its case.
var (
	silentNamedMember = advice{
		when: "With cluster.members:",
		meaning: "The other members keep serving as long as they are a majority. The member rejoins as soon as it is " +
			"reachable.",
		do: "Check that its process is running and that the two nodes can reach each other (gossip over TCP and UDP, " +
			"or NATS). If its machine is permanently lost, start a new node with the same name and an empty data " +
			"directory.",
	}
	silentReplicas = advice{
		severity: Notice,
		when:     "For replicas in memory:",
		meaning: "That is normal after a replica was killed. This node forgets such a replica after " +
			"cluster.forget-after.",
		do: "No action is needed if they have stopped. Otherwise check the network, because logouts do not cross a " +
			"partition.",
	}
	staleFollower = advice{
		when: "For a follower:",
		do: "Its parents are unreachable or stale themselves: run 'rescind status' against them. This node catches " +
			"up by itself once they are reachable again.",
	}
	natsDown = advice{
		when: "For NATS:",
		do:   "Check nats.url, the server and the credentials. The node keeps retrying.",
	}
	noTransport = advice{
		severity: Critical,
		when:     "If the node has no other transport:",
		meaning: "No transport works: this node's logouts do not reach other nodes, and theirs do not reach this " +
			"node.",
	}
)
