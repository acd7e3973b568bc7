package gossiptest

import (
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var injectsBugs = flag.Bool("sim.bugs", false, "check that the tests find injected bugs; takes about 30 s per bug")

// namedBugs holds one-line bugs that each break a rule of named members. gossip/rules.go defines the rules.
var namedBugs = []bug{
	{"no W1", "gossip/peer_watermarks.go", "if w.current.hasPriorEpochs {", "if w.current.epoch > 0 {"},
	{"no W2", "gossip/peer_watermarks.go", "logged && w.committed.Before(at)", "logged && w.committed != at"},
	{"no R1", "gossip/named_membership.go", "b.Vector = s.vector(now)", `b.Vector = s.vector(now)
		if all, most := b.Vector, s.core.cfg.HeartbeatEntries; receiver == 0 && len(all) > 1 {
			next := all[1+int(b.N)*most%(len(all)-1)]
			(&vectorAdvertiser{core: s.core}).fillRange(b, all[1:], next.Origin-1, most)
			b.Vector[0] = all[0]
		}`},
	{"any number will do for an incarnation (I2)", "gossip/internal/named/state.go",
		"= m.pending.Known[m.self].Number + 1", "= 1"},
	{"incarnations are not adopted (I2)", "gossip/internal/named/state.go",
		"known.Before(e.Known) && isPlausible", "e.Name == m.self && known.Before(e.Known) && isPlausible"},
	{"a new list is in effect at once", "gossip/internal/named/reconfig.go", "after.IsMajority(caught) {",
		"after.Names() != nil || after.IsMajority(caught) {"},
	{"no W3", "gossip/internal/named/peer.go", "return s.knew[name] }", "return wire.Incarnation{} }"},
	{"no R2", "gossip/internal/named/majority.go", "proof.config.Known, ", "(&wire.MemberConfig{}).Known, "},
	{"one witness less (I1)", "gossip/internal/named/recovery.go", "(now, set&^self)", "(now, set|self)"},
	{"a data directory votes that is not intact (I3)", "gossip/internal/wire/memberconfig.go",
		"r != nil && r.Intact && r.Cleared", "r != nil"},
	{
		"a new epoch builds on what a data directory says that may have gone back",
		"gossip/named_membership.go",
		"{ return b.MemberConfig.IsVoter() }",
		"{ return b.MemberConfig != nil }",
	},
	{"received instead of durable", "gossip/peer_watermarks.go", "return w.committed, w.past, true",
		"return s.at(), w.past, true"},
	{"the bound is as of the receipt of an echo", "gossip/internal/named/majority.go",
		"vectorEcho{b.SentAt, ", "vectorEcho{t.host.Now(), "},
	{"a vector that is not held proves", "gossip/internal/named/peer.go", "case !isHeld(e.vector):",
		"case len(e.vector) == 0:"},
}

// replicaBugs holds one-line bugs that each break the promise of replicas without disks.
var replicaBugs = []bug{
	{"the start time is taken before catching up", "gossip/memory.go", "*last = now",
		"*last = now; if isEarlier(b.ListStart, m.start) { m.start, m.copied = b.ListStart, 0 }"},
	{"a version vector stands in for the snapshot", "gossip/memory.go", "*last = now",
		"*last = now; m.snapshotInstalled(now, b.ListStart, nil)"},
	{"two lists keep their start times", "gossip/memory.go", "return p.hasEchoed() &&",
		"return m.start == 0 && p.hasEchoed() &&"},
	{"a new list reaches into the past", "gossip/memory.go", "wall%1000 + 1000", "wall%1000 - 4000"},
	{"a list starts beside a live holder", "gossip/internal/count/count.go", "(p.ListStart != 0 || !p.Reached)", "false"},
	{"a new list is never provisional", "gossip/internal/count/count.go", "if in.Standalone || isCopy ||",
		"if in.ListStart != 0 || isCopy ||"},
	{"a silent address is a veto", "gossip/internal/count/count.go", "return waitIfMost", "return 0"},
	{"a minority forgets the majority", "gossip/internal/count/members.go", "forgetsSeats := c.isMajority &&",
		"forgetsSeats :="},
}

// faultBugs holds one-line bugs that each break a rule of docs/library/guarantees.md. Random faults must find them.
var faultBugs = []bug{
	{"a seed that refuses is vacant", "gossip/internal/count/tally.go", "|| !isVacant(seen) {",
		"|| !isVacant(seen) && seen.Response != survey.Refused {"},
	{"a peer that refuses is gone", "gossip/internal/count/tally.go", "return isVacant(seen)",
		"return isVacant(seen) || seen.Response == survey.Refused"},
	{"a crash shows only while its address refuses", "gossip/internal/count/tally.go", "return seen.Vacated ||",
		"return seen.Vacated && seen.Response == survey.Refused ||"},
	{"a clean stop costs the majority", "gossip/internal/count/members.go", "if isAtRisk &&",
		"if false && isAtRisk &&"},
	{"a lost member counts for 30 s", "internal/base/defaults/defaults.go", "if servesStale {", "if true {"},
	{"a forgotten member needs no admission", "gossip/internal/count/members.go",
		"c.self.Member, c.doubtedAt = false, in.Now", "c.doubtedAt = in.Now"},
	{"a member that hears nothing is reached", "gossip/memory_staleness.go", "enteredAt) > limit",
		"enteredAt) > 1000*limit"},
	{"a minority forgets what it knew", "gossip/memory_staleness.go", "if !m.decisions.Majority && m.bound.proven {",
		"if false {"},
}

type bug struct{ name, file, right, wrong string }

// bugs holds one-line bugs that each break an invariant of an open cluster.
var bugs = []bug{
	{"what was recorded long ago counts as of now", "gossip/replay.go", "now-forgetAfter-1), false", "now), true"},
	{"an acknowledgement counts whoever has made it", "gossip/core.go", "is && !c.auth.verifyMAC(p, m, b) {",
		"is && b == nil {"},
	{"records keep their numbers whoever has sent them", "gossip/core.go", "c.auth.verifyBatchMAC(p, m, b)",
		"true"},
	{"a repair is dropped", "gossip/repair.go", "r.out.sendTo(holder.origin, &RangeRequest{",
		"_ = append([]Body(nil), &RangeRequest{"},
	{"a watermark passes a hole", "gossip/stream.go", "if a.first == s.received+1 {", "if a.first > s.received {"},
	{"acknowledged before it is on disk", "gossip/peer_watermarks.go", "return w.committed, w.past, true",
		"return s.at(), w.past, true"},
	{"pruned at the expiry, without the margin", "record.go", "now.Add(-RetentionMargin)", "now"},
	{"pruned by a clock that has jumped", "gossip/expiryclock.go", "min(offset, e.confirmed) + now", "offset + now"},
	{"clocks that jump together are believed at once", "gossip/expiryclock.go", "if now-e.current.since >= e.period {",
		"if now-e.current.since >= 0 {"},
	{"a lead is believed by its highest reading", "gossip/expiryclock.go", "e.confirmed = e.current.lowest",
		"e.confirmed = offset"},
	{"a jump does not restart the trial",
		"gossip/expiryclock.go", "if !e.ahead || contradicted || (offset-e.first).Abs() > rescind.MaxClockSkew {",
		"if e.current.lowest = offset; !e.ahead {"},
	{"a start forgets which clock was believed", "gossip/core.go", "c.buildReplication(now)",
		"c.buildReplication(now); c.expiry = newExpiryClock(cfg.BelieveAfter, now, wall, cfg.ClockTrials)"},
	{"staleness concluded from what was not received", "gossip/staleness.go", "if stream.holdsUpTo(e.head) {",
		"if stream.holdsUpTo(max(e.head, 1) - 1) {"},
	{"staleness concluded from the receipt of a heartbeat", "gossip/staleness.go", "p.bound.advance(asOf)",
		"p.bound.advance(max(asOf, p.liveness.lastSeen()))"},
	{"comparisons are ignored", "gossip/antientropy.go", "if b.Hop < maxHops &&", "if b.Hop > maxHops &&"},
	{"ready before a peer has told of all streams", "gossip/peer_vector.go", "v.width+width < v.width", "true"},
	{"ready without what another member that is heard had",
		"gossip/dynamic_progress.go", "c.antiEntropy.isVerifying() || c.awaitsPeer(now) {",
		"c.antiEntropy.isVerifying() {"},
	{"a new epoch counts without its base", "gossip/peer_stream.go", "return peerStream{",
		"return peerStream{hasPriorEpochs: true, "},
	{"a commit returns before the sync", "internal/storage/diskstore/commit.go", "fill(to, b) }, pebble.Sync)",
		"fill(to, b) }, pebble.NoSync)"},
	{"the disk drops a bucket too early", "internal/storage/diskstore/commit.go", "end := firstLive(now)",
		"end := firstLive(now.Add(2*BucketWidth+rescind.RetentionMargin))"},
	{"an epoch keeps the number of the one before",
		"internal/storage/diskstore/identity.go", "b.Set(keyOwn, make([]byte, 8), nil)",
		"b.Merge(keyOwn, make([]byte, 8), nil)"},
}

// injected returns the source of the bug's file, with the bug injected.
func (b bug) injected(t *testing.T, root string) string {
	t.Helper()
	source, err := os.ReadFile(filepath.Join(root, b.file))
	if err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(string(source), b.right); n != 1 {
		t.Errorf("%s: %s has %q %d times; adapt the bug to the code", b.name, b.file, b.right, n)
	}
	return strings.Replace(string(source), b.right, b.wrong, 1)
}

// Every injected bug must match exactly one place in the current code.
func TestBugsCanBeInjected(t *testing.T) {
	for _, bug := range slices.Concat(bugs, namedBugs, replicaBugs, faultBugs) {
		bug.injected(t, "../../..")
	}
}

// Every injected bug must fail either the scenario for its rule or a random simulation.
func TestSimFindsInjectedBugs(t *testing.T) {
	if !*injectsBugs {
		t.Skip("takes minutes; run it with -sim.bugs")
	}
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	for _, bug := range slices.Concat(bugs, namedBugs, replicaBugs, faultBugs) {
		t.Run(strings.ReplaceAll(bug.name, " ", "_"), func(t *testing.T) {
			wrong := overlay(t, filepath.Join(root, bug.file), bug.injected(t, root))
			for _, search := range bug.searches() {
				args := append([]string{"test", "-failfast", "-overlay", wrong, "."}, search...)
				if out, err := exec.Command("go", args...).CombinedOutput(); err != nil {
					reportFinding(t, string(out))
					return
				}
			}
			t.Error("no scenario and no seed finds the bug")
		})
	}
}

// searches returns the arguments for each run of go test that may find the bug. The quickest run comes first.
func (b bug) searches() [][]string {
	scenarios := []string{
		"rescind/gossip", "-run", "^Test(Rule.*|TwoChanges|ExpiryClock.*|ReplayOfTheDead|LogoutsOutlive.*)$",
	}
	switch {
	case slices.Contains(namedBugs, b):
		return [][]string{scenarios, {"-run", "^TestSimNamed$", "-sim.named", "400"}}
	case slices.Contains(faultBugs, b):
		return [][]string{
			{"-run", "^TestSimFaultsInMemory$", "-sim.faults", "100"},
			{"-run", "^TestSimFaultsInMemory$", "-sim.replicas.from", "100", "-sim.faults", "900"},
		}
	case slices.Contains(replicaBugs, b):
		return [][]string{
			scenarios,
			{"-run", "^TestSimPlatforms$", "-sim.platforms", "60"},
			{"-run", "^TestSimReplicas$", "-sim.replicas", "400"},
		}
	}
	return [][]string{scenarios, {"-run", "^TestSim$", "-sim.seeds", "400"}}
}

// reportFinding logs the first failure in the output of go test. A panic or a compiler error fails t.
func reportFinding(t *testing.T, out string) {
	t.Helper()
	if !strings.Contains(out, "--- FAIL") || strings.Contains(out, "panic:") {
		t.Fatalf("go test panicked or did not compile: %s", out)
	}
	_, found, _ := strings.Cut(out, "_test.go:")
	line, _, _ := strings.Cut(found, "\n")
	t.Log("found:", line)
}

// overlay writes a file for the -overlay flag of the go command, which replaces the content of path with text.
func overlay(t *testing.T, path, text string) string {
	t.Helper()
	dir := t.TempDir()
	other, list := filepath.Join(dir, "source.go"), filepath.Join(dir, "overlay.json")
	replace, err := json.Marshal(map[string]map[string]string{"Replace": {path: other}})
	if err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string][]byte{other: []byte(text), list: replace} {
		if err := os.WriteFile(name, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return list
}
