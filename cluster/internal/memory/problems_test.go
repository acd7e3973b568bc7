package memory

import (
	"bytes"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind/cluster/internal/store"
	"rescind/gossip"
	"rescind/internal/base/defaults"
	_ "rescind/internal/testing/cleanenv"
)

func TestAStartThatIsBlockedOnNATSFails(t *testing.T) {
	var log bytes.Buffer
	problems := replicaProblems{log: slog.New(slog.NewTextHandler(&log, nil))}
	for second := time.Duration(1); second <= 61; second++ {
		err := problems.withoutList(second*time.Second, store.Reason{Kind: store.ReasonForeignKey, Text: "another key"}, true)
		if (err != nil) != (second == 61) || err != nil && !strings.Contains(err.Error(), "RESCIND_CLUSTER_NAME") {
			t.Fatalf("in second %d: %v", second, err)
		}
	}
	if n := strings.Count(log.String(), "RESCIND_CLUSTER_KEY"); n != 6 {
		t.Errorf("the log names the cure %d times in a minute, want every ten seconds", n)
	}
}

func TestReplicasWarnOfTheLimit(t *testing.T) {
	var log strings.Builder
	p := replicaProblems{log: slog.New(slog.NewTextHandler(&log, nil))}
	wantWarnings := func(when string, want int) {
		t.Helper()
		if strings.Count(log.String(), "give the replicas a database") != want {
			t.Fatalf("%s, the log is:\n%s", when, &log)
		}
	}
	among := func(replicas int) *store.View {
		return &store.View{At: time.Second, Members: slices.Repeat([]gossip.Member{{Alive: true}}, replicas-1)}
	}

	p.warnIfNearlyFull(among(51), defaults.MaxMembers)
	wantWarnings("among 51", 0)
	p.warnIfNearlyFull(among(52), defaults.MaxMembers)
	p.warnIfNearlyFull(among(53), defaults.MaxMembers)
	wantWarnings("among 52 and 53", 1)
	if err := p.withoutList(time.Second, store.Reason{Kind: store.ReasonNoRoom}, false); err != nil {
		t.Errorf("the first refusal ends the start: %v", err)
	}
	wantWarnings("after a refusal", 2)
}

func TestAMinorityLogsACureThatItsTransportAllows(t *testing.T) {
	for hasGossip, want := range map[bool]string{true: "RESCIND_GOSSIP_JOIN", false: "RESCIND_CHECKS_ON_STALE=serve"} {
		var log bytes.Buffer
		problems := replicaProblems{log: slog.New(slog.NewTextHandler(&log, nil))}
		problems.withList(time.Second, &gossip.Decisions{Minority: true, Provisional: true}, hasGossip)
		if !strings.Contains(log.String(), want) {
			t.Errorf("with gossip: %v, the log omits %s:\n%s", hasGossip, want, &log)
		}
	}
}

func TestAListThatStaysProvisionalIsReportedAfterAMinute(t *testing.T) {
	var log bytes.Buffer
	problems := replicaProblems{log: slog.New(slog.NewTextHandler(&log, nil))}
	for second := time.Duration(1); second <= 90; second++ {
		reasons := problems.withList(second*time.Second, &gossip.Decisions{Provisional: true}, false)
		isReported := len(reasons) == 1 && reasons[0].Kind == store.ReasonProvisional
		if isReported != (second > 60) {
			t.Fatalf("in second %d, the reasons are %v", second, reasons)
		}
	}
	for _, want := range []string{"level=ERROR", "RESCIND_GOSSIP_JOIN", "\n"} {
		if strings.Count(log.String(), want) != 1 {
			t.Errorf("the log should have %q once:\n%s", want, &log)
		}
	}
}
