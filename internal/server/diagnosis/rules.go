package diagnosis

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/internal/base/telemetry"
	"rescind/internal/network/delivery"
)

func notReady(v View) []Problem {
	switch {
	case v.Draining:
		return []Problem{finding("draining")}
	case !v.Ready:
		p := finding("not-ready").describe(
			"This node is not ready: %s.", words(cluster.Words(v.Reasons), "no reason was given"))
		p.Do = cmp.Or(firstAdvice(v.Reasons), p.Do)
		return []Problem{p}
	}
	return nil
}

// reach checks this node's staleness.
func reach(v View) []Problem {
	switch {
	case !v.Ready:
		return nil // the rule notReady reports it
	case cluster.Has(v.Reasons, cluster.ReasonNoMajority):
		return nil // that reason reports it
	case !v.Staleness.Known:
		why := "it has not synchronised with any peer."
		if len(v.Members) > 0 {
			why = "some members have not answered it since it started."
		}
		return []Problem{finding("staleness-unknown").describe("This node's staleness is unknown: %s", why)}
	case v.Staleness.Bound > StaleLimit(v.Status):
		p := finding("stale").describe("This node may be %s behind.", telemetry.FormatDuration(v.Staleness.Bound))
		if v.Follows != nil {
			p.Do = staleFollower.do
		}
		return []Problem{p}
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
	return []Problem{finding("members-many").describe(
		"There are %d other members, and the limit is %d.", there, v.Room)}
}

// members reports the problems of the other members.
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
		found = append(found, finding("members-more").describe("%d more members have similar problems.", more))
	}
	for name, n := range names {
		if n > 1 {
			found = append(found, finding("members-same-name").describe(
				"%d members are named %s.", n, name))
		}
	}
	return found
}

func memberProblem(v View, m cluster.Member) (Problem, bool) {
	switch {
	case m.Copied:
		return finding("identity-conflict").describe(
			"Two processes have run from copies of the data directory of %s.", m.Name), true
	case m.State == cluster.MemberUnreachable:
		what := fmt.Sprintf("%s has been unreachable for %s.", m.Name, telemetry.FormatDuration(m.LastHeard))
		if m.Unacked > 0 {
			what += fmt.Sprintf(" It has not acknowledged %d of this node's revocations.", m.Unacked)
		}
		p := finding("member-silent").describe("%s", what)
		if v.Quorum != nil {
			p.Meaning, p.Do = silentNamedMember.meaning, silentNamedMember.do
		}
		return p, true
	case m.State == cluster.MemberAlive && v.Ready && v.Uptime > StaleAfter &&
		(!m.Known || m.Staleness > StaleLimit(v.Status)):
		bound := "but it has not acknowledged this node yet"
		if m.Known {
			bound = "but it has not acknowledged this node for " + telemetry.FormatDuration(m.Staleness)
		}
		return finding("member-one-way").describe("Messages from %s arrive, %s.", m.Name, bound), true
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
		p := finding("clock-skew").describe("The clock of %s is %s %s this node's.",
			m.Name, telemetry.FormatDuration(m.ClockSkew.Abs()), aheadOrBehind(m.ClockSkew))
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
		near, full Problem
		what       string
		used, most int
	}{
		{finding("near-limit"), finding("full-limit"), "%d records, and its limit is %d", v.Records, v.Max},
		{finding("near-memory"), finding("full-memory"), "%d bytes of revocations, and its limit is %d",
			v.Filter.Bytes, v.MaxBytes},
		{finding("near-store"), finding("full-store"),
			"a stream with %d bytes of revocations, and the stream's limit is %d",
			int(v.Store.SharedBytes), int(v.Store.SharedLimit)},
	} {
		what := fmt.Sprintf(l.what, l.used, l.most)
		switch {
		case l.most <= 0:
		case l.used >= l.most:
			found = append(found, l.full.describe("This node is full: it holds %s.", what))
		case float64(l.used) >= nearLimit*float64(l.most):
			found = append(found,
				l.near.describe("This node holds %s: %.0f %%.", what, 100*float64(l.used)/float64(l.most)))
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
			found = append(found, finding("members-inconsistent").describe(
				"Gossip reaches only %d of the %d reachable members.", c.Members, alive))
		}
	}
	for _, c := range v.Transports {
		found = append(found, halfPaths(c.Paths)...)
	}
	for _, c := range v.Transports {
		if c.Name == "nats" && c.TooLarge > 0 && c.Largest > 0 {
			found = append(found, finding("nats-max-payload").describe(
				"The NATS server accepts messages of at most %d bytes (max_payload), so %d larger "+
					"messages were not sent over NATS.", c.Largest, c.TooLarge))
		}
	}
	for _, c := range v.Transports {
		lost := c.Dropped + c.Overrun
		switch {
		case c.Refusal != "":
			found = append(found, down(finding("nats-login"), up,
				"Authentication between this node and NATS failed"+lastError(c.Refusal)))
		case !c.Connected && c.Name == "nats":
			p := down(finding("transport-down"), up, "NATS is unreachable"+lastError(c.LastError))
			p.Do = natsDown.do
			found = append(found, p)
		case !c.Connected && len(v.Members) > 0:
			found = append(found,
				down(finding("transport-down"), up, c.Name+" reaches no other member"+lastError(c.LastError)))
		case lost > v.DroppedBefore[c.Name]:
			found = append(found, finding("transport-losses").describe(
				"%s lost messages: %d in the last few minutes.", c.Name, lost-v.DroppedBefore[c.Name]))
		}
	}
	return found
}

// halfPaths reports members for which UDP or TCP is blocked in some direction.
func halfPaths(paths []delivery.Path) (found []Problem) {
	for _, p := range paths {
		if !p.Known || p.Works() || len(found) == maxMembers {
			continue
		}
		half := finding("path-half")
		if !p.UDPOut && !p.TCPOut || !p.UDPIn && !p.TCPIn {
			half.Severity = Critical
		}
		what := blocked("UDP", p.UDPOut, p.UDPIn) + blocked("TCP", p.TCPOut, p.TCPIn)
		if !p.UDPOut && !p.UDPIn && !p.TCPOut && !p.TCPIn {
			what, half.Do = " Nothing gets through.", "Start the member if it is not running. Otherwise: "+half.Do
		}
		found = append(found, half.describe(
			"Gossip between this node and %s at %s fails%s.%s", p.Name, p.Address, lastError(p.Why), what))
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

// down completes the finding p about a transport that does not work. up is the number of transports that do.
func down(p Problem, up int, what string) Problem {
	p.What = what + "."
	if up == 0 {
		p.Severity, p.Meaning = noTransport.severity, noTransport.meaning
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
