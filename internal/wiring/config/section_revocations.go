package config

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"rescind"
	"rescind/internal/wiring/settingtext"
)

// Revocations holds the settings of the section revocations.
type Revocations struct {
	Max      int
	Ack      rescind.Ack // rescind.AckDefault only on a follower: the members choose
	Isolated string

	IssuerShare int // percent of Max; 0: no bound
}

func revocationRows(c *Config) []setting {
	return []setting{
		sharedRow(settingtext.MaxRevocations, &c.Revocations.Max, strconv.Itoa,
			"maximum number of unexpired records; at this limit new revocations are refused; with a memory limit (see "+
				"memory.limit), the default is the number that fits; with guard/auto, it is the number that fits into a "+
				"sixteenth of the container's limit or of GOMEMLIMIT", live, auto).membersOnly(followerHoldsAll),
		row("revocations.issuer-share", 50, number(&c.Revocations.IssuerShare, 0, 100),
			"percentage of revocations.max that a node accepts for one issuer if several are trusted, counting issuer.url; "+
				"administrators' revocations are exempt; 0 means no limit", live).membersOnly(followerHoldsAll),
		row("revocations.ack", "local", ack(&c.Revocations.Ack),
			"which nodes must have stored a revocation before it is acknowledged: local, majority, all, or a number of "+
				"other nodes; with disks and peers or in memory the default is majority (in memory under checks.on-stale "+
				"serve it is 1), and a logout also waits up to 250ms for every member; with cluster.follow the default is the "+
				"member's setting", live, auto),
		row("revocations.isolated", "accept", choice(&c.Revocations.Isolated, "accept", "refuse"),
			"whether to accept or refuse revocations when no peer has been reachable for cluster.forget-after",
			live, auto).membersOnly(followerWaits),
	}
}

const (
	followerHoldsAll = "a follower holds every revocation that the members accept; set it on the members"
	followerWaits    = "a follower never reports success before a member has stored the revocation; set it on the members"
)

var ackValues = fmt.Sprintf("local, majority, all, or a number of other nodes up to %d", rescind.MaxAckNodes)

// ack reads revocations.ack. An empty value is for followers only; see followerAck.
func ack(field *rescind.Ack) codec {
	return single(field, rescind.Ack.String, func(s string) (rescind.Ack, error) {
		a, err := rescind.ParseAck(strings.ToLower(s))
		if err != nil {
			return 0, errors.New(ackValues)
		}
		return a, nil
	})
}
