package helm_test

import (
	"strings"
	"testing"
)

const (
	inDatabase = needed + "store: {kind: sql}\n"
	givenKey   = "settings: {cluster: {key-file: /etc/rescind/secrets/cluster.key}}\n"
)

func TestDatabaseNeedsNoClaimKeyOrSeed(t *testing.T) {
	t.Parallel()
	objects := render(t, inDatabase)
	if objects["Deployment/r-rescind"] == nil {
		t.Error("the members are not a Deployment")
	}
	for _, name := range []string{"StatefulSet/r-rescind", "Service/r-rescind-gossip"} {
		if objects[name] != nil {
			t.Errorf("the chart renders %s", name)
		}
	}

	config := nodeConfig(t, objects)
	for _, key := range []string{"cluster.key-file", "cluster.members", "gossip.join"} {
		section, name, _ := strings.Cut(key, ".")
		if got := at(t, config, section, name); got != nil {
			t.Errorf("%s is %v", key, got)
		}
	}
}
