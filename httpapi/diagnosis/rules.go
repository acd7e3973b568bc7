package diagnosis

import (
	"fmt"
	"strings"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/gossip/transport"
	"rescind/internal/telemetry"
)

func readiness(v View) []Problem {
	switch {
	case v.Draining:
		return []Problem{{"draining", Notice, "This node is shutting down.",
			"It still answers checks, but reports not ready so that load balancers use other nodes.",
			"No action is needed if you stopped it. It hands over the revocations that its peers have not " +
				"acknowledged yet."}}
	case !v.Ready:
		return []Problem{{"not-ready", Critical,
			"This node is not ready: " + words(cluster.Words(v.Reasons), "no reason was given") + ".",
			"Tokens that it knows to be revoked get 401. All other tokens get 503.",
			firstAdvice(v.Reasons)}}
	}
	return nil
}

// reach checks this node's staleness.
func reach(v View) []Problem {
	switch {
	case !v.Ready:
		return nil // the readiness rule reports it
	case cluster.Has(v.Reasons, cluster.ReasonNoMajority):
		return nil // that reason reports it
	case !v.Staleness.Known:
		why := "it has not synchronised with any peer."
		if len(v.Members) > 0 {
			why = "some members have not answered it since it started."
		}
		return []Problem{{"staleness-unknown", Critical, "This node's staleness is unknown: " + why,
			"This node may be missing logouts that other nodes accepted.",
			"Start the other nodes, or let this node reach them: check gossip.join, nats.url, the cluster key and " +
				"the firewall. To run a single node, configure neither gossip nor NATS."}}
	case v.Staleness.Bound > StaleLimit(v.Status):
		where := "The table below shows which members are unreachable."
		if v.Follows != nil {
			where = "Its parents are unreachable or stale themselves: run 'rescind status' against them."
		}
		return []Problem{{"stale", Critical,
			fmt.Sprintf("This node may be %s behind.", telemetry.FormatDuration(v.Staleness.Bound)),
			"This node may be missing logouts that other nodes accepted in that time. With checks.on-stale set to " +
				"reject, checks get 503 once the staleness exceeds checks.max-staleness.",
			where + " This node catches up by itself once they are reachable again."}}
	}
	return nil
}

// crowd checks the number of members against its limit.
func crowd(v View) []Problem {
	there := 0
	for _, m := range v.Members {
		if m.State != cluster.MemberLeft {
			there++
		}
	}
	if v.Room == 0 || there*2 <= v.Room {
		return nil
	}
	return []Problem{{"members-many", Warning, fmt.Sprintf(
		"There are %d other members, and the limit is %d.", there, v.Room),
		"Each member adds load to all the others. A node that joins beyond the limit does not become ready.",
		"Run nodes that only check tokens as followers (cluster.follow); three to nine members can serve thousands " +
			"of followers. The limit is set by cluster.max-members."}}
}

// members is about each of the others.
func members(v View) (found []Problem) {
	names := map[string]int{v.Name: 1}
	more := 0
	for _, m := range v.Members {
		if m.State != cluster.MemberLeft {
			names[m.Name]++
		}
		p, wrong := memberProblem(v, m)
		if !wrong {
			continue
		}
		if len(found) == maxMembers {
			more++
			continue
		}
		found = append(found, p)
	}
	if more > 0 {
		found = append(found, Problem{
			"members-more", Warning, fmt.Sprintf("%d more members have similar problems.", more),
			"The effects are the same as above.",
			"Run 'rescind members' to list them.",
		})
	}
	for name, n := range names {
		if n > 1 {
			found = append(found, Problem{"members-same-name", Warning, fmt.Sprintf(
				"%d members are named %s.", n, name),
				"Either two nodes share a name, or a node restarted with an empty data directory and its old " +
					"identity is still a member. Until that identity is removed, ack=all waits for it and " +
					"staleness grows.",
				"Give each node its own node.name and data.dir, and keep the same cluster.name on all. An old " +
					"identity is removed after cluster.forget-after."})
		}
	}
	return found
}

func memberProblem(v View, m cluster.Member) (Problem, bool) {
	switch {
	case m.Copied:
		return Problem{"identity-conflict", Critical,
			fmt.Sprintf("Two processes have run from copies of the data directory of %s.", m.Name),
			"The older process has stopped, and its directory cannot be opened again. Revocations that only that " +
				"process accepted may be missing on other nodes.",
			"Give the stopped node a new, empty data directory. Never copy data directories: use 'rescind backup' " +
				"and 'rescind restore'."}, true
	case m.State == cluster.MemberUnreachable:
		what := fmt.Sprintf("%s has been unreachable for %s.", m.Name, telemetry.FormatDuration(m.LastHeard))
		if m.Unacked > 0 {
			what += fmt.Sprintf(" It has not acknowledged %d of this node's revocations.", m.Unacked)
		}
		if v.Quorum != nil {
			return Problem{"member-silent", Warning, what,
				"The other members keep serving as long as they are a majority. The member rejoins as soon as it " +
					"is reachable.",
				"Check that its process is running and that the two nodes can reach each other (gossip over TCP and " +
					"UDP, or NATS). If its machine is permanently lost, start a new node with the same name and an " +
					"empty data directory."}, true
		}
		return Problem{"member-silent", Warning, what,
			"If it is still running behind a partition, logouts do not cross between the two sides. It counts toward " +
				"staleness, ack=majority and ack=all until cluster.forget-after has passed.",
			"Check that its process is running and that the two nodes can reach each other (gossip over TCP and UDP, " +
				"or NATS). Both sides catch up when it returns. If it is permanently lost, run 'rescind members " +
				"forget NAME' against each member."}, true
	case m.State == cluster.MemberAlive && v.Ready && v.Uptime > StaleAfter &&
		(!m.Known || m.Staleness > StaleLimit(v.Status)):
		bound := "but it has not acknowledged this node yet"
		if m.Known {
			bound = "but it has not acknowledged this node for " + telemetry.FormatDuration(m.Staleness)
		}
		return Problem{"member-one-way", Warning, fmt.Sprintf("Messages from %s arrive, %s.", m.Name, bound),
			"Either messages get through in only one direction, or that member is too busy to answer. It may be " +
				"missing this node's revocations.",
			"Run 'rescind status' against that member. Check the firewall in both directions, and the " +
				"member's load."}, true
	}
	return Problem{}, false
}

// clocks reports members whose clock differs from this node's.
func clocks(v View) (found []Problem) {
	for _, m := range v.Members {
		off := m.ClockSkew.Abs() - m.ClockSkewError
		if m.State == cluster.MemberLeft || off < skewAfter || len(found) == maxMembers {
			continue
		}
		p := Problem{"clock-skew", Warning, fmt.Sprintf("The clock of %s is %s %s this node's.",
			m.Name, telemetry.FormatDuration(m.ClockSkew.Abs()), aheadOrBehind(m.ClockSkew)),
			fmt.Sprintf("Rescind tolerates up to %s of skew. Logging out everywhere compares each token's issue time "+
				"with the time of the logout.",
				telemetry.FormatDuration(rescind.MaxClockSkew)),
			"Synchronise the clocks with NTP. The clock that differs from most others is the wrong one."}
		if off >= rescind.MaxClockSkew {
			p.Severity = Critical
		}
		found = append(found, p)
	}
	return found
}

func aheadOrBehind(skew time.Duration) string {
	if skew < 0 {
		return "behind"
	}
	return "ahead of"
}

// limits checks the remaining capacity for revocations, in records and in bytes.
func limits(v View) (found []Problem) {
	for _, l := range []struct {
		name, what, setting string
		used, most          int
	}{
		{"limit", "%d revocations, and its limit is %d", "revocations.max", v.Total, v.Max},
		{"memory", "%d bytes of revocations, and its limit is %d", "memory.limit", v.Filter.Bytes, v.MaxBytes},
		{"store", "a stream with %d bytes of revocations, and the stream's limit is %d",
			"the stream's limit (nats stream edit --max-bytes) and store.max-bytes",
			int(v.Store.SharedBytes), int(v.Store.SharedLimit)},
	} {
		what := fmt.Sprintf(l.what, l.used, l.most)
		switch {
		case l.most <= 0:
		case l.used >= l.most:
			found = append(found, Problem{"full-" + l.name, Critical, "This node is full: it holds " + what + ".",
				"This node rejects new logouts with 503. Existing revocations stay in effect; none is evicted.",
				"Raise " + l.setting +
					" on every node, if there is capacity. Find out who is revoking so much: the audit log shows " +
					"each revocation's endpoint. Space is freed as revocations expire."})
		case float64(l.used) >= nearLimit*float64(l.most):
			found = append(found, Problem{"near-" + l.name, Warning,
				fmt.Sprintf("This node holds %s: %.0f %%.", what, 100*float64(l.used)/float64(l.most)),
				"At the limit, the node rejects new logouts.",
				"Raise " + l.setting + " on every node, if there is capacity, and find out who is revoking so much."})
		}
	}
	return found
}

// transports checks the transports.
func transports(v View) (found []Problem) {
	up := 0
	for _, c := range v.Transports {
		if c.Connected {
			up++
		}
	}
	alive := 0
	for _, m := range v.Members {
		if m.State == cluster.MemberAlive {
			alive++
		}
	}
	for _, c := range v.Transports {
		if c.Name == "gossip" && c.Connected && !c.Regional && c.Members < alive && v.Uptime > settled {
			found = append(found, Problem{"members-inconsistent", Notice,
				fmt.Sprintf("Gossip reaches only %d of the %d reachable members.", c.Members, alive),
				"Only NATS connects the other members to this node. If NATS fails too, logouts do not get through.",
				"Check gossip.join, gossip.advertise, and the firewall (UDP and TCP) between those members " +
					"and this node."})
		}
	}
	for _, c := range v.Transports {
		found = append(found, halfPaths(c.Paths)...)
	}
	for _, c := range v.Transports {
		if c.Name == "nats" && c.TooLarge > 0 && c.Largest > 0 {
			found = append(found, Problem{"nats-max-payload", Notice,
				fmt.Sprintf("The NATS server accepts messages of at most %d bytes (max_payload), so %d larger "+
					"messages were not sent over NATS.", c.Largest, c.TooLarge),
				"No revocation is lost: the data goes over gossip or in smaller chunks. A joining node takes longer " +
					"to catch up.",
				"Set max_payload to its default of 1MB in the NATS server's configuration."})
		}
	}
	for _, c := range v.Transports {
		lost := c.Dropped + c.Overrun
		switch {
		case c.Refusal != "":
			found = append(found, down("nats-login", up,
				"Authentication between this node and NATS failed", lastError(c.Refusal),
				"Fix the credentials or certificates that the error names. The node reloads the nats.* files within "+
					"seconds; changing a file's path needs a restart."))
		case !c.Connected && c.Name == "nats":
			found = append(found, down("transport-down", up, "NATS is unreachable",
				lastError(c.LastError), "Check nats.url, the server and the credentials. The node keeps retrying."))
		case !c.Connected && len(v.Members) > 0:
			found = append(found, down("transport-down", up, c.Name+" reaches no other member", lastError(c.LastError),
				"Check gossip.join, gossip.bind, gossip.advertise and the firewall: the gossip port needs UDP and "+
					"TCP in both directions."))
		case lost > v.DroppedBefore[c.Name]:
			found = append(found, Problem{"transport-losses", Notice,
				fmt.Sprintf("%s lost messages: %d in the last few minutes.", c.Name, lost-v.DroppedBefore[c.Name]),
				"No revocation is lost: nodes detect gaps and request the missing records. Revocations take longer " +
					"to arrive meanwhile.",
				"If this continues, this machine or its network is overloaded. Check its CPU and the rate of " +
					"revocations."})
		}
	}
	return found
}

// halfPaths reports members for which UDP or TCP is blocked in some direction.
func halfPaths(paths []transport.Path) (found []Problem) {
	for _, p := range paths {
		if !p.Known || p.Works() || len(found) == maxMembers {
			continue
		}
		severity := Warning
		if !p.UDPOut && !p.TCPOut || !p.UDPIn && !p.TCPIn {
			severity = Critical
		}
		advice := "Open the gossip.bind port for UDP and TCP in both directions between these nodes: check security " +
			"groups, network policies and host firewalls."
		what := blocked("UDP", p.UDPOut, p.UDPIn) + blocked("TCP", p.TCPOut, p.TCPIn)
		if !p.UDPOut && !p.UDPIn && !p.TCPOut && !p.TCPIn {
			what, advice = " Nothing gets through.", "Start the member if it is not running. Otherwise: "+advice
		}
		found = append(found, Problem{"path-half", severity,
			fmt.Sprintf("Gossip between this node and %s at %s fails%s.%s", p.Name, p.Address, lastError(p.Why), what),
			"If only one of UDP and TCP works in a direction, it carries all traffic, more slowly and in smaller " +
				"chunks. If neither works, gossip carries no logouts in that direction.",
			advice})
	}
	return found
}

// blocked returns a sentence about the directions in which a protocol does not get through, or "".
func blocked(protocol string, out, in bool) string {
	switch {
	case !out && !in:
		return " " + protocol + " is blocked in both directions."
	case !out:
		return " Outgoing " + protocol + " is blocked."
	case !in:
		return " Incoming " + protocol + " is blocked."
	}
	return ""
}

func down(name string, up int, what, why, do string) Problem {
	p := Problem{name, Warning, what + why + ".",
		"The other transport still works, so logouts still propagate, but without redundancy.", do}
	if up == 0 {
		p.Severity, p.Meaning = Critical,
			"No transport works: this node's logouts do not reach other nodes, and theirs do not reach this node."
	}
	return p
}

// lastError returns a transport's error on one line, truncated.
func lastError(text string) string {
	const most = 160
	text = strings.Join(strings.Fields(text), " ")
	if r := []rune(text); len(r) > most {
		text = string(r[:most]) + "..."
	}
	if text == "" {
		return ""
	}
	return " (" + text + ")"
}

func words(list []string, none string) string {
	if len(list) == 0 {
		return none
	}
	return strings.Join(list, "; ")
}
