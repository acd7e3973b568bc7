package site

import (
	"cmp"
	"strings"
)

// impliedEnv returns the variables without which a node with the environment env would not start: a data directory for
// a server with a disk, and cluster.alone for a node without peers.
func (n *Node) impliedEnv(program Program, env []string) (implied []string) {
	values := settingValues(env, n.Args)
	hasDatabase := values["STORE_URL"] != "" || !program.needsIssuer && n.API.Driver != ""
	if program.follows || values["CLUSTER_FOLLOW"] != "" || hasDatabase {
		return nil
	}
	if program.needsIssuer && values["DATA_DIR"] == "" && cmp.Or(values["STORE_KIND"], "disk") == "disk" {
		implied = append(implied, "RESCIND_DATA_DIR=rescind-data")
	}
	if values["GOSSIP_JOIN"] == "" && values["NATS_URL"] == "" {
		implied = append(implied, "RESCIND_CLUSTER_ALONE=true")
	}
	return implied
}

// settingValues returns the value of each setting, under the name of its variable without the prefix.
func settingValues(env, args []string) map[string]string {
	values := map[string]string{}
	for _, pair := range env {
		name, value, _ := strings.Cut(pair, "=")
		values[strings.TrimPrefix(name, "RESCIND_")] = value
	}
	asVariable := strings.NewReplacer("--", "", ".", "_", "-", "_")
	for i, arg := range args {
		name, value, hasValue := strings.Cut(arg, "=")
		if !hasValue && i+1 < len(args) {
			value = args[i+1]
		}
		values[strings.ToUpper(asVariable.Replace(name))] = value
	}
	return values
}
