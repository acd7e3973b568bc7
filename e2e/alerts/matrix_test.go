//go:build linux

// Package alerts_test runs the alert matrix. For each alert it causes a fault in real nodes, waits
// until Prometheus fires the alert by rules.yml, does what the alert's runbook says, and waits until
// no alert is left. Only the rules' durations are shortened; their thresholds stay. essential_test.go does the same
// for the faults of the manual's table, with only the six alerts that the manual shows.
//
// It takes a quarter of an hour, and root, prometheus and strace: run `.ci/step alerts`.
package alerts_test

import (
	"flag"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
)

var alerts = flag.Bool("alerts", false, "run the alert matrix, with the prometheus on the PATH")

func TestMain(m *testing.M) { launch.Main(m, 1) }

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
		"RescindDown":              "start the node with its data directory",
		"RescindMemberUnreachable": "Start it again",
	}, crash},
	{"crash loop", advice{"RescindRestarts": "Free disk space"}, crashLoop},
	{"machine lost", advice{"RescindStale": "`rescind members forget NAME` against every other"}, machineLost},
	{"majority lost", advice{
		"RescindChecksRefused": "bring back a majority",
		"RescindStale":         "Bring back a majority",
	}, majorityLost},
	{"minority left", advice{"RescindChecksRefused": "bring back a majority"}, minorityLeft},
	{"isolated", advice{"RescindRefuses": "restore its peers or the network"}, isolated},
	{"parent lost", advice{"RescindStale": "restore its connection to a parent"}, parentLost},
	{"followers cut off", advice{"RescindNextRequestNotGuaranteed": "restore its connection"}, followersCutOff},
	{"followers far away", advice{"RescindNextRequestNotGuaranteed": "move it closer"}, followersFarAway},
	{"database lost", advice{"RescindNextRequestNotGuaranteed": "fix the database"}, databaseLost},
	{"wrong address", advice{"RescindLogoutsSlow": "correct `gossip.advertise`"}, wrongAddress},
	{"cloned folder", advice{"RescindIdentityConflict": "Rebuild the stopped node"}, clonedDataDir},
	{"wrong key", advice{
		"RescindMembersInconsistent": "Rebuild a node that ran with the wrong",
		"RescindForeignMessages":     "Rebuild a node that ran with the wrong",
	}, wrongKey},
	{"wrong clock", advice{"RescindClockSkew": "Correct its clock"}, wrongClock},
	{"half an upgrade", advice{"RescindVersionsMixed": "Finish the"}, halfAnUpgrade},
	{"other protocol", advice{"RescindOtherProtocol": "one version"}, otherProtocol},
	{"rogue", advice{"RescindRogueMember": "change the cluster key"}, rogue},
	{"flood", advice{"RescindMessagesDropped": "slow down or stop the node that sends"}, flood},
	{"NATS down", advice{
		"RescindTransportDown":    "Bring the NATS servers back",
		"RescindOneTimeUndecided": "Bring back a majority of the NATS servers",
	}, natsDown},
	{"NATS token changed", advice{"RescindTransportRefused": "Replace the credentials file"}, natsTokenChanged},
	{"flapping balancer", advice{"RescindReconnects": "name the servers in `nats.url` directly"}, flappingBalancer},
	{"use in a partition", advice{"RescindDoubleUse": "mode `strict`"}, useInAPartition},
	{"checks in a partition", advice{"RescindQueueFilling": "repair the network"}, checksInAPartition},

	{"total restart", advice{"RescindTotalRestart": "Restore a backup"}, totalRestart},
	{"restart before empty-until", advice{"RescindLogoutsUndone": "Restore a backup"}, restartBeforeEmptyUntil},
	{"wrong seed", advice{
		"RescindStartTimesDiffer": "the same seeds",
		"RescindListProvisional":  "Correct `gossip.join`",
	}, wrongSeed},
	{"other lifetime", advice{"RescindLifetimesDiffer": "Finish the"}, otherLifetime},
	{"other secret", advice{"RescindSecretsDiffer": "Roll back"}, otherSecret},

	{"flipped bits", advice{"RescindMemoryCorrupted": "Restart the node"}, flippedBits},
	{"bad memory", advice{"RescindDigestsDiverge": "Rebuild that node"}, badMemory},
	{"slow disk", advice{
		"RescindStoreSlow":       "Move `data.dir` to a faster disk",
		"RescindPropagationSlow": "a faster disk",
	}, slowDisk},
	{"filling disk", advice{"RescindDiskFilling": "remove other data from it"}, fillingDisk},
	{"unreadable tables", advice{"RescindStoreErrors": "rebuild the node"}, unreadableTables},
	{"full list", advice{
		"RescindNearLimit": "raise `revocations.max`",
		"RescindRefuses":   "Raise that limit on every node",
	}, fullList},
	{"busy caller", advice{"RescindCallersNearLimit": "`admin.rate`"}, busyCaller},
	{"odd settings", advice{"RescindConfigInconsistent": "Deploy the same settings"}, oddSettings},
	{"broken settings", advice{"RescindConfigReloadFailed": "Correct the file"}, brokenSettings},
	{"pending settings", advice{"RescindRestartRequired": "Restart one node at a time"}, pendingSettings},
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
	for _, d := range slices.Concat(matrix, allEssentialDrills()) {
		for alert, words := range d.advice {
			drilled[alert] = true
			checkRunbook(t, alert, words)
		}
	}
	for _, rule := range regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(fixtures.ReadText(t, rulesFile), -1) {
		if !drilled[rule[1]] {
			t.Errorf("no drill of the matrix fires %s", rule[1])
		}
	}
}

// checkRunbook fails unless the fix in the alert's section of the runbooks contains words.
func checkRunbook(t *testing.T, alert, words string) {
	t.Helper()
	_, section, _ := strings.Cut(fixtures.ReadText(t, "../../docs/runbooks.md"), "\n### "+alert+"\n")
	section, _, _ = strings.Cut(section, "\n#")
	_, fix, _ := strings.Cut(strings.Join(strings.Fields(section), " "), "**Fix.**")
	if !strings.Contains(fix, words) {
		t.Errorf("the runbook of %s does not say %q, which its drill does: change them together", alert, words)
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
		checkRunbook(f.T, name, d.advice[name])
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
	return launch.BuildWith(t, "rescind-"+version, "rescind/cmd/node", "-ldflags=-s -w -X main.version="+version)
}

const rulesFile = "../../deploy/observe/rules.yml"
