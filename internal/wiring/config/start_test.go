package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// startError returns why a node does not start with these variables, or "".
func startError(l Loader, variables string) string {
	l.StartsNode, l.Environ = true, append(strings.Fields(variables), withKey)
	if _, err := l.Load(); err != nil {
		return err.Error()
	}
	return ""
}

func TestNoNodeRunsAloneByAccident(t *testing.T) {
	const disk, memory = "RESCIND_DATA_DIR=data ", "RESCIND_STORE_KIND=memory "
	for variables, isAlone := range map[string]bool{
		memory: true,
		disk:   true,
		memory + "RESCIND_GOSSIP_BIND=127.0.0.1:7946":                                        true,
		memory + "RESCIND_GOSSIP_JOIN=":                                                      true,
		disk + "RESCIND_NODE_NAME=a RESCIND_CLUSTER_MEMBERS=a":                               true,
		disk + "RESCIND_FOLLOW_LISTEN=:7947 RESCIND_FOLLOW_WRITES=logouts":                   true,
		memory + "RESCIND_GOSSIP_JOIN=dns+api":                                               false,
		memory + "RESCIND_NATS_URL=nats":                                                     false,
		"RESCIND_STORE_KIND=jetstream RESCIND_NATS_URL=nats":                                 false,
		"RESCIND_CLUSTER_FOLLOW=login:7947":                                                  false,
		disk + "RESCIND_NODE_NAME=a RESCIND_CLUSTER_MEMBERS=a,b,c RESCIND_GOSSIP_BIND=:7946": false,
	} {
		for name, l := range map[string]Loader{"a guard": {Auto: true}, "a server": {}} {
			got := startError(l, variables)
			if isAlone != strings.Contains(got, "RESCIND_CLUSTER_ALONE=true") || !isAlone && got != "" {
				t.Errorf("%s with %s: %q", name, variables, got)
			}
			if got := startError(l, variables+" RESCIND_CLUSTER_ALONE=true"); isAlone && got != "" {
				t.Errorf("%s with %s and cluster.alone: %q", name, variables, got)
			}
		}
	}
	for name, got := range map[string]string{
		"a guard with a database":  startError(Loader{Auto: true, HasDB: true}, ""),
		"a server with a database": startError(Loader{}, "RESCIND_STORE_URL=postgres://db/app"),
		"the host of NATS":         startError(Loader{}, disk+openCluster+" RESCIND_NATS_EMBEDDED=127.0.0.1:4222"),
	} {
		if got != "" {
			t.Errorf("%s does not start: %s", name, got)
		}
	}
}

func TestAMisspeltSeedIsTheOnlyProblem(t *testing.T) {
	got := startError(Loader{Args: []string{"--gossip.jion=dns+api"}}, "")
	if !strings.HasPrefix(got, "1 problem") || !strings.Contains(got, "gossip.join") {
		t.Error(got)
	}
}

func TestAServerNeedsItsDataDirectory(t *testing.T) {
	const database, stream = "RESCIND_STORE_URL=postgres://db/app ", "RESCIND_STORE_KIND=jetstream "
	const events = " RESCIND_EVENTS_RECEIVERS_FILE=r RESCIND_ISSUER_URL=https://id.test RESCIND_ISSUER_KEYS_FILE=k " +
		"RESCIND_ISSUER_AUDIENCE=api"
	for variables, cause := range map[string]string{
		"RESCIND_CLUSTER_ALONE=true":                                     "name a store",
		"RESCIND_CLUSTER_ALONE=true RESCIND_DATA_DIR=":                   "name a store",
		openCluster + " RESCIND_NATS_URL=nats":                           "name a store",
		database + events:                                                "undelivered events",
		"RESCIND_CLUSTER_FOLLOW=login:7947" + events:                     "undelivered events",
		stream + "RESCIND_NATS_URL=127.0.0.1 RESCIND_NATS_EMBEDDED=true": "keeps the stream",
	} {
		dir := t.TempDir()
		t.Chdir(dir)
		if got := startError(Loader{}, variables); !strings.Contains(got, "data.dir (") || !strings.Contains(got, cause) {
			t.Errorf("%s: %q", variables, got)
		}
		if _, err := (Loader{Environ: append(strings.Fields(variables), withKey)}).Load(); err != nil {
			t.Errorf("%s stops a command that starts no node: %v", variables, err)
		}

		released := filepath.Join(dir, "rescind-data")
		if err := os.Mkdir(released, 0o700); err != nil {
			t.Fatal(err)
		}
		if got := startError(Loader{}, variables); !strings.Contains(got, "set it to "+released) {
			t.Errorf("%s does not name the directory of release 0.13: %q", variables, got)
		}
		if got := startError(Loader{Args: []string{"--data.dir", released}}, variables); got != "" {
			t.Errorf("%s with data.dir: %s", variables, got)
		}
	}
}

func TestPreforkedProcessIsNeverAlone(t *testing.T) {
	check := func(mark string) {
		for _, noCure := range []string{"", "RESCIND_CLUSTER_ALONE=true", "RESCIND_DATA_DIR=data"} {
			got := startError(Loader{Auto: true}, fmt.Sprintln(mark, noCure))
			if !strings.Contains(got, "turn prefork off") || strings.Contains(got, "ALONE=true") {
				t.Errorf("%q with %q: got %q", mark, noCure, got)
			}
		}
		for name, got := range map[string]string{
			"a database": startError(Loader{Auto: true, HasDB: true}, mark),
			"NATS":       startError(Loader{Auto: true}, mark+" RESCIND_NATS_URL=a"),
			"a parent":   startError(Loader{Auto: true}, mark+" RESCIND_CLUSTER_FOLLOW=a:7947"),
		} {
			if got != "" {
				t.Errorf("%q with %s: %s", mark, name, got)
			}
		}
	}
	check("FIBER_PREFORK_CHILD=1")
	check("FASTHTTP_PREFORK_CHILD=1")
	defer func(args []string) { os.Args = args }(os.Args)
	os.Args = []string{"api", "-prefork-child"}
	check("")
}
