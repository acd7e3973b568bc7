package config

// This file holds what package guard/gossipguard cannot do and package guard/auto can; see Loader.Lean.

import "slices"

// importAuto is the advice for each setting that only package auto supports.
const importAuto = "open the guard with package rescind/guard/auto"

// refuseWhatNeedsAuto refuses each given setting that only package guard/auto can apply, and reports whether there is
// one.
func (r *reading) refuseWhatNeedsAuto(c *Config) (hasRefused bool) {
	for _, s := range r.settings {
		if part := c.partOfAuto(s); part != "" && r.given(s.Key) && r.parsed(s.Key) {
			cure := importAuto
			if s.Key == dataDirKey && r.wouldBeAlone() {
				cure += andAlone
			}
			r.refuse(s.Key, "remove it, or "+cure+": gossipguard has no "+part)
			hasRefused = true
		}
	}
	return hasRefused
}

// andAlone completes the advice to use a data directory, if the replica would not start without cluster.alone.
const andAlone = ", and set RESCIND_CLUSTER_ALONE=true if no second replica ever runs"

// wouldBeAlone reports whether the settings name no peers, and do not say that this is intended.
func (r *reading) wouldBeAlone() bool {
	return !slices.ContainsFunc([]string{"cluster.alone", "gossip.join", "nats.url", "cluster.follow"}, r.given)
}

// partOfAuto names the part of package guard/auto that the value of s needs, or returns "".
func (c *Config) partOfAuto(s setting) string {
	hasKind := func(kind string) bool { return s.Key == "store.kind" && c.Store.Kind == kind }
	isStrictInJetStream := s.Key == "one-time.strict" && c.OneTime.Strict && !c.InDatabase()
	switch {
	case s.Key == "admin.addr", s.is(autoAdmin):
		return "admin API"
	case s.Key == dataDirKey, hasKind("disk"):
		return "store on disk"
	case s.is(ofStream), hasKind("jetstream"), isStrictInJetStream:
		return "store in JetStream"
	case s.Key == "cluster.follow", s.Key == "follow.key", s.Key == "follow.key-file":
		return "follower, and package rescind/guard/followguard has only that"
	}
	return ""
}
