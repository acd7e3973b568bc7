package config

// This file holds the checks that only the start of a node needs; see Loader.StartsNode.

import (
	"os"
	"slices"

	"rescind/internal/base/userfile"
)

// releasedDataDir is where releases up to 0.13 kept their data if data.dir was not set.
const releasedDataDir = "./rescind-data"

// checkStart refuses settings with which a node would have no store, or would run alone by accident.
func (r *reading) checkStart(c *Config, environ []string) {
	if len(r.problems) > 0 { // A misspelt setting may be the reason why the node has no store or no peers.
		return
	}
	if c.Data.Dir == "" && !c.auto {
		r.requireDataDir(c)
	}
	if c.hasOwnList() {
		r.requireAlone(c, environ)
	}
}

// requireDataDir refuses a server without data.dir that would write to a disk.
func (r *reading) requireDataDir(c *Config) {
	var advice string
	switch {
	case c.StoresOnDisk():
		advice = "name a store: set store.url for a database, data.dir for this node's disk, or cluster.follow for a " +
			"follower"
	case c.Events.ReceiversFile != "":
		advice = "set it, because events.receivers-file keeps undelivered events there"
	case c.NATS.Embedded != "" && c.Store.Kind == "jetstream":
		advice = "set it, because the server of nats.embedded keeps the stream there"
	default:
		return
	}
	if userfile.Exists(releasedDataDir) {
		advice = "set it to " + userfile.Absolute(releasedDataDir) + ", which holds this node's data; the setting has " +
			"no default"
	}
	r.refuse(dataDirKey, advice)
}

// SeeksPeers reports whether the settings name a place where the node finds other nodes.
func (c *Config) SeeksPeers() bool {
	return len(c.Gossip.Join) > 0 || c.NATS.URL != "" || len(c.Follow.Parents) > 0
}

// hasOwnList reports whether several nodes with these settings would each serve a list of their own. A node with other
// named members waits for them.
func (c *Config) hasOwnList() bool {
	return !c.SeeksPeers() && !c.InDatabase() && c.NATS.Embedded == "" && len(c.Cluster.Members) <= 1
}

// requireAlone refuses a node that has its own list without cluster.alone. A preforked process is never alone.
func (r *reading) requireAlone(c *Config, environ []string) {
	database := "store.url"
	if c.auto {
		database = "guard.Config.DB"
	}
	switch {
	case isPreforked(environ):
		r.refuse("nats.url", "this program runs as several processes (the prefork of Fiber or fasthttp) that cannot find "+
			"each other, so a logout would hold in only one of them; set guard.Config.DB, or turn prefork off, or set "+
			KeyVariable+" and RESCIND_NATS_URL; the processes cannot share a data directory or a gossip port, so leave "+
			"RESCIND_DATA_DIR, RESCIND_GOSSIP_JOIN and RESCIND_CLUSTER_ALONE unset")
	case !c.Cluster.Alone:
		r.refuse("cluster.alone", "this node looks for no other node, so a logout here would hold nowhere else. Set "+
			database+", or "+KeyVariable+" with gossip.join or nats.url, or if no second node ever runs, set "+
			"RESCIND_CLUSTER_ALONE=true"+c.adviceToKeepLogins())
	}
}

// adviceToKeepLogins returns what a single replica in memory needs besides cluster.alone, as on a developer's machine.
func (c *Config) adviceToKeepLogins() string {
	if !c.auto || !c.InMemory() {
		return ""
	}
	advice := "; each restart then logs all users out, unless you also set " + envName(dataDirKey)
	if c.isLean {
		advice += " and " + importAuto
	}
	return advice
}

// preforkMarks are what Fiber and fasthttp add to the environment of each process that their prefork starts.
var preforkMarks = []string{"FIBER_PREFORK_CHILD=1", "FASTHTTP_PREFORK_CHILD=1"}

// isPreforked reports whether the process is one of several that a prefork has started with the same environment.
// Older versions of fasthttp mark them with an argument.
func isPreforked(environ []string) bool {
	return slices.Contains(os.Args, "-prefork-child") ||
		slices.ContainsFunc(environ, func(pair string) bool { return slices.Contains(preforkMarks, pair) })
}
