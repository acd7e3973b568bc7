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
		r.refuse(key, "use "+ackValues)
	}
}

// Inapplicable returns one sentence for each setting that differs from its default and has no
// effect because the node is a follower. Load refuses the settings that would make the node a member.
func (c *Config) Inapplicable() (warnings []string) {
	if len(c.Follow.Parents) == 0 {
		return nil
	}
	for _, s := range c.differences(defaultConfig()) {
		if why := c.whyInapplicable(s); why != "" {
			warnings = append(warnings, fmt.Sprintf("%s has no effect on a follower: %s", s.Key, why))
		}
	}
	return warnings
}

// imageDataDir is the data.dir that the container image sets for members and followers alike.
const imageDataDir = "/data"

// whyInapplicable returns why s has no effect on the follower c, or "" if it has one. The cases here concern a whole
// section or depend on other settings. Any other setting gives its reason with membersOnly.
func (c *Config) whyInapplicable(s setting) string {
	switch section, _, _ := strings.Cut(s.Key, "."); {
	case section == "gossip", section == "nats":
		return "a follower connects only to its parents"
	case section == "store", s.Key == dataDirKey && c.Events.ReceiversFile == "" && c.Data.Dir != imageDataDir:
		return "a follower keeps revocations in memory only"
	case section == "one-time":
		return "the members decide about one-time tokens; set it on the members"
	case section == "follow" && c.Follow.Listen == "" && !s.is(perNode):
		return "it limits the nodes that follow this one, and follow.listen is not set; set it on the parents"
	}
	return s.notOnFollower
}
