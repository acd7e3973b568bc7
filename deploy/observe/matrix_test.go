//go:build linux

// Package observe_test runs the alert matrix. For each alert it causes a fault in real nodes, waits
// until Prometheus fires the alert by rules.yml, does what the alert's runbook says, and waits until
// no alert is left. Only the rules' durations are shortened; their thresholds stay.
//
// It takes a quarter of an hour, and root, prometheus and strace: run `.ci/step alerts`.
package observe_test

import (
	"flag"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

var alerts = flag.Bool("alerts", false, "run the alert matrix, with the prometheus on the PATH")

// drill is a row of the matrix.
type drill struct {
	name string

	// advice has the alerts that must fire, each with the words of its runbook that the fix follows.
	advice advice

	// prepare starts healthy nodes, and returns what breaks them and what repairs them.
	prepare func(*fixture) (fault, fix func())
}

type advice map[string]string

var matrix = []drill{
	{"crash", advice{
		"RescindDown":              "Start it again with its folder",
		"RescindMemberUnreachable": "Start it again",
	}, crash},
	{"crash loop", advice{"RescindRestarts": "Free the disk"}, crashLoop},
	{"machine lost", advice{"RescindStale": "`rescind members forget NAME` against every other"}, machineLost},
	{"majority lost", advice{
		"RescindNotReady": "Bring back the peers",
		"RescindStale":    "Bring back a majority",
	}, majorityLost},
	{"isolated", advice{"RescindRefuses": "or the network to them"}, isolated},
	{"parent lost", advice{"RescindStale": "restore its connection to a parent"}, parentLost},
	{"cloned folder", advice{"RescindIdentityConflict": "the node that has stopped an empty folder"}, clonedFolder},
	{"wrong key", advice{
		"RescindMembersInconsistent": "needs an empty folder",
		"RescindForeignMessages":     "needs an empty folder",
	}, wrongKey},
	{"wrong clock", advice{"RescindClockSkew": "Set its clock right"}, wrongClock},
	{"half an upgrade", advice{"RescindVersionsMixed": "Finish the"}, halfAnUpgrade},
	{"other protocol", advice{"RescindOtherProtocol": "one version"}, otherProtocol},
	{"rogue", advice{"RescindRogueMember": "change the cluster key"}, rogue},
	{"flood", advice{"RescindMessagesDropped": "slow down or stop the node that sends"}, flood},
	{"NATS down", advice{
		"RescindTransportDown":    "Bring the NATS servers back",
		"RescindOneTimeUndecided": "Bring a majority of the servers",
	}, natsDown},
	{"NATS token changed", advice{"RescindTransportRefused": "Put the right file in place"}, natsTokenChanged},
	{"flapping balancer", advice{"RescindReconnects": "name the servers in `nats.url` directly"}, flappingBalancer},
	{"use in a partition", advice{"RescindDoubleUse": "mode strict"}, useInAPartition},
	{"checks in a partition", advice{"RescindQueueFilling": "repair the network"}, checksInAPartition},

	{"flipped bits", advice{"RescindMemoryCorrupted": "Restart the node"}, flippedBits},
	{"bad memory", advice{"RescindDigestsDiverge": "with an empty folder"}, badMemory},
	{"slow disk", advice{
		"RescindStoreSlow":       "Move `data.dir` to a faster disk",
		"RescindPropagationSlow": "a faster disk",
	}, slowDisk},
	{"filling disk", advice{"RescindDiskFilling": "remove what else is on it"}, fillingDisk},
	{"unreadable tables", advice{"RescindStoreErrors": "with an empty folder"}, unreadableTables},
	{"full list", advice{
		"RescindNearLimit": "raise `revocations.max`",
		"RescindFull":      "Raise it on every node",
	}, fullList},
	{"busy caller", advice{"RescindCallersNearLimit": "`admin.rate`"}, busyCaller},
	{"odd settings", advice{"RescindConfigInconsistent": "Roll the same settings out"}, oddSettings},
	{"broken settings", advice{"RescindConfigReloadFailed": "Correct the file"}, brokenSettings},
	{"pending settings", advice{"RescindRestartRequired": "Restart one node after the other"}, pendingSettings},
	{"old certificate", advice{"RescindCertificateExpires": "Replace the file"}, oldCertificate},

	{"stolen refresh token", advice{"RescindRefreshReuse": "rescind revoke --scope sub --id"}, stolenRefreshToken},
	{"wrong URL of keys", advice{"RescindKeysOld": "the URL"}, wrongKeysURL},
	{"status list away", advice{"RescindStatusListsMissing": "Make the list reachable"}, statusListAway},
	{"wrong poll token", advice{
		"RescindEventPollsFail": "replace the file in `events-poll-token-file`",
		"RescindEventsWaiting":  "correct its token",
	}, wrongPollToken},
	{"wrong audience", advice{
		"RescindEventsNotTaken": "correct `events-audience`",
		"RescindEventsLost":     "correct its audience",
	}, wrongAudience},
}

// heavy drills run alone. They would make the others miss scrapes, and each miss restarts an alert's wait.
var heavy = map[string]bool{"flood": true, "unreadable tables": true}

// TestEveryAlertHasADrill, and every drill follows what the runbook still says.
func TestEveryAlertHasADrill(t *testing.T) {
	drilled := map[string]bool{}
	for _, d := range matrix {
		for alert, words := range d.advice {
			drilled[alert] = true
			checkRunbook(t, "docs/runbooks/"+alert+".md", words)
		}
	}
	for _, rule := range regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(read(t, "rules.yml"), -1) {
		if !drilled[rule[1]] {
			t.Errorf("no drill of the matrix fires %s", rule[1])
		}
	}
}

func checkRunbook(t *testing.T, page, words string) {
	t.Helper()
	_, fix, _ := strings.Cut(read(t, filepath.Join("..", "..", page)), "**Fix.**")
	fix, _, _ = strings.Cut(strings.Join(strings.Fields(fix), " "), "**Time to heal.**")
	if !strings.Contains(fix, words) {
		t.Errorf("the fix in %s does not say %q, which its drill does: change them together", page, words)
	}
}

func TestAlertMatrix(t *testing.T) {
	if !*alerts {
		t.Skip("it runs with -alerts, as in .ci/step alerts")
	}
	program := build(t, "v1.0.0")
	for _, d := range matrix {
		t.Run(d.name, func(t *testing.T) {
			if !heavy[d.name] {
				t.Parallel()
			}
			d.run(newFixture(t, program))
		})
	}
}

func (d drill) run(f *fixture) {
	fault, fix := d.prepare(f)
	f.awaitReady()
	f.startPrometheus()
	f.awaitQuiet()

	began := time.Now()
	fault()
	for _, name := range slices.Sorted(maps.Keys(d.advice)) {
		a := f.awaitFiring(name)
		f.Logf("%s fires after %.0f s: %s", name, time.Since(began).Seconds(), a.Annotations["summary"])
		checkRunbook(f.T, a.Annotations["runbook_url"], d.advice[name])
	}
	f.Logf("active: %s", f.active())

	began = time.Now()
	fix()
	f.awaitReady()
	f.awaitQuiet()
	f.Logf("healed after %.0f s", time.Since(began).Seconds())
}

// build returns the path of the program, stamped with a version.
func build(t *testing.T, version string) string {
	path := filepath.Join(t.TempDir(), "rescind")
	cmd := exec.Command("go", "build", "-ldflags=-s -w -X main.version="+version, "-o", path, "rescind/cmd/node")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	return path
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
