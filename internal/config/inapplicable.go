package config

import (
	"fmt"
	"strings"

	"rescind"
)

// followerAck leaves the ack to the members unless a follower's settings name one.
func (r *reading) followerAck(c *Config) {
	const key = "revocations.ack"
	switch follows := len(c.Follow.Parents) > 0; {
	case follows && !c.Given(key):
		c.Revocations.Ack = rescind.AckDefault
	case !follows && r.values[key].text == "":
		r.bad(key, r.values[key], "use "+ackValues)
	}
}

// Inapplicable returns one sentence for each setting that differs from its default and has no
// effect because the node is a follower. Load refuses the settings that would make the node a member.
func (c *Config) Inapplicable() (warnings []string) {
	if len(c.Follow.Parents) == 0 {
		return nil
	}
	defaults := newReading(Loader{}).store()
	for _, s := range table() {
		if why := c.whyInapplicable(s.Key); why != "" && written(s.show(c)) != written(s.show(defaults)) {
			warnings = append(warnings, fmt.Sprintf("%s has no effect on a follower: %s", s.Key, why))
		}
	}
	return warnings
}

// imageDataDir is the data.dir that the container image sets for members and followers alike.
const imageDataDir = "/data"

// whyInapplicable returns why the setting key has no effect on the follower c, or "" if it has one.
func (c *Config) whyInapplicable(key string) string {
	switch key {
	case "cluster.join-timeout", "cluster.max-members", "cluster.forget-after", "cluster.transport-keys-file":
		return "it concerns the traffic between members; set it on the members"
	case "revocations.max", "revocations.issuer-share":
		return "a follower holds every revocation that the members accept; set it on the members"
	case "revocations.isolated":
		return "a follower never reports success before a member has stored the revocation; set it on the members"
	case "follow.max", "follow.snapshots", "follow.max-age", "follow.writes", "follow.writes-per-second":
		if c.Follow.Listen == "" {
			return "it limits the nodes that follow this one, and follow.listen is not set; set it on the parents"
		}
	case "data.dir":
		if c.Events.ReceiversFile == "" && c.Data.Dir != imageDataDir {
			return "a follower keeps revocations in memory only"
		}
	}
	switch section, _, _ := strings.Cut(key, "."); section {
	case "gossip", "nats":
		return "a follower connects only to its parents"
	case "store":
		return "a follower keeps revocations in memory only"
	case "one-time":
		return "the members decide about one-time tokens; set it on the members"
	}
	return ""
}
