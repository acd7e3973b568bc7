package cluster

import (
	"slices"
	"testing"

	"rescind/cluster/internal/store"

	"rescind"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/protocol/recordfmt"
)

var (
	allWriteModes  = append(slices.Clone(modesWithStore), store.ModeMemory)
	modesWithStore = []store.WriteMode{
		store.ModeDisks, store.ModeNamedDisks, store.ModeSharedLog, store.ModeDatabase, store.ModeParent,
	}
	allWriteKinds = []writeKind{logoutWrite, refreshWrite, importWrite, urgentUseWrite, localWrite, announcementWrite}

	defaultLevels = []ackLevel{{ack: rescind.AckLocal}, {ack: 1}, {ack: rescind.AckMajority}}
	policyLocal   = []ackLevel{{ack: rescind.AckLocal, isNamed: true}}
	callLocal     = []ackLevel{{ack: rescind.AckLocal, isNamed: true, isOfCall: true}}
	namedOthers   = []ackLevel{
		{ack: 1, isNamed: true},
		{ack: 2, isNamed: true},
		{ack: 2, isNamed: true, isOfCall: true},
		{ack: rescind.AckMajority, isNamed: true},
		{ack: rescind.AckAll, isNamed: true},
	}
	namedLevels = slices.Concat(policyLocal, callLocal, namedOthers)
	allLevels   = slices.Concat(defaultLevels, namedLevels)
)

// planRow states the plan of each combination of its modes, levels and kind.
type planRow struct {
	kind     writeKind
	modes    []store.WriteMode
	levels   []ackLevel
	awaits   parties
	isUrgent bool
	level    rescind.Ack // If this is set, the plan has this level among the listed members, whatever was asked.
}

func planRows() []planRow {
	const (
		plain  = everyMember | ackQuorum
		parent = registeredReplicas | leaseHolders | ownReadiness | returningFollowers
	)
	withoutDatabase := []store.WriteMode{store.ModeDisks, store.ModeNamedDisks, store.ModeSharedLog, store.ModeMemory}
	withDisks := []store.WriteMode{store.ModeDisks, store.ModeNamedDisks}
	withoutDisks := []store.WriteMode{store.ModeSharedLog, store.ModeDatabase, store.ModeParent, store.ModeMemory}
	memory := []store.WriteMode{store.ModeMemory}
	database := []store.WriteMode{store.ModeDatabase}
	asParent := []store.WriteMode{store.ModeParent}
	usualLevels := slices.Concat(defaultLevels, namedOthers)
	return []planRow{
		{kind: logoutWrite, modes: withoutDatabase, levels: usualLevels, awaits: plain, isUrgent: true},
		{kind: logoutWrite, modes: database, levels: usualLevels, awaits: registeredReplicas | plain, isUrgent: true},
		{kind: logoutWrite, modes: asParent, levels: usualLevels, awaits: parent | plain, isUrgent: true},
		{kind: logoutWrite, modes: allWriteModes, levels: policyLocal, awaits: plain, isUrgent: true},
		{kind: logoutWrite, modes: allWriteModes, levels: callLocal, awaits: ackQuorum, isUrgent: true},

		{kind: refreshWrite, modes: withoutDisks, levels: defaultLevels, awaits: plain, isUrgent: true},
		{kind: refreshWrite, modes: withDisks, levels: defaultLevels, awaits: ackQuorum, isUrgent: true},
		{kind: refreshWrite, modes: allWriteModes, levels: namedLevels, awaits: ackQuorum, isUrgent: true},

		{kind: importWrite, modes: allWriteModes, levels: allLevels, awaits: ackQuorum},

		{
			kind: urgentUseWrite, modes: memory, levels: allLevels,
			awaits: everyMember, isUrgent: true, level: rescind.AckLocal,
		},
		{kind: urgentUseWrite, modes: modesWithStore, levels: allLevels, level: rescind.AckLocal},
		{kind: localWrite, modes: allWriteModes, levels: allLevels, level: rescind.AckLocal},
		{kind: announcementWrite, modes: allWriteModes, levels: allLevels, awaits: ackQuorum, level: rescind.AckMajority},
	}
}

func TestThePlanOfEveryWrite(t *testing.T) {
	quorums := map[store.WriteMode]quorum{
		store.ModeDisks:      listedDisks,
		store.ModeNamedDisks: namedMembers,
		store.ModeSharedLog:  listedMembers,
		store.ModeDatabase:   listedMembers,
		store.ModeParent:     listedMembers,
		store.ModeMemory:     runningReplicas,
	}
	type write struct {
		mode  store.WriteMode
		level ackLevel
		kind  writeKind
	}
	tested := map[write]bool{}
	for _, row := range planRows() {
		for _, mode := range row.modes {
			for _, level := range row.levels {
				want := writePlan{level: level.ack, quorum: quorums[mode], awaits: row.awaits, isUrgent: row.isUrgent}
				if row.level != rescind.AckDefault {
					want.level, want.quorum = row.level, listedMembers
				}
				want.matchesNames = want.quorum == namedMembers

				w := write{mode: mode, level: level, kind: row.kind}
				if got := planWrite(mode, level, row.kind); got != want {
					t.Errorf("%+v has the plan %+v, want %+v", w, got, want)
				}
				tested[w] = true
			}
		}
	}

	if want := len(modeRules) * len(allLevels) * len(allWriteKinds); len(tested) != want {
		t.Errorf("the table has %d of %d combinations", len(tested), want)
	}
}

func TestEachPartyHasOneWait(t *testing.T) {
	var seen parties
	for _, step := range waits {
		if seen.has(step.party) {
			t.Errorf("party %b has two waits", step.party)
		}
		seen |= step.party
	}
	for _, row := range planRows() {
		if lacking := row.awaits &^ seen; lacking != 0 {
			t.Errorf("no wait is for the parties %b", lacking)
		}
	}
}

func TestTheKindOfARevocation(t *testing.T) {
	for name, c := range map[string]struct {
		purpose nodeapi.Purpose
		record  rescind.Record
		want    writeKind
	}{
		"a revocation":         {want: logoutWrite},
		"an imported one":      {purpose: nodeapi.ForImport, want: importWrite},
		"a refresh":            {purpose: nodeapi.ForRefresh, want: refreshWrite},
		"an unknown purpose":   {purpose: 200, want: logoutWrite},
		"a rotation":           {purpose: nodeapi.ForRotation, want: refreshWrite},
		"a forwarded counter":  {record: counterRecord(1), want: refreshWrite},
		"an exhausted counter": {purpose: nodeapi.ForRefresh, record: counterRecord(rescind.MaxCounter), want: logoutWrite},
	} {
		if got := kindOfRevocation(c.purpose, c.record); got != c.want {
			t.Errorf("%s has the kind %d, want %d", name, got, c.want)
		}
	}
}

func TestTheCallOrThePolicyNamesALevel(t *testing.T) {
	inVirtualTime(t, testTheCallOrThePolicyNamesALevel)
}

func testTheCallOrThePolicyNamesALevel(t *testing.T) {
	n := openReplica(t, Config{})
	awaitsAll := func(ack rescind.Ack, kind writeKind) bool { return n.writer.plan(ack, kind).awaits.has(everyMember) }
	if !awaitsAll(rescind.AckDefault, refreshWrite) {
		t.Error("a plain refresh does not wait for every replica")
	}
	if awaitsAll(1, refreshWrite) || awaitsAll(rescind.AckLocal, logoutWrite) {
		t.Error("the level of a call does not count")
	}

	if err := n.SetPolicy(Policy{Ack: rescind.AckLocal}); err != nil {
		t.Fatal(err)
	}
	if awaitsAll(rescind.AckDefault, refreshWrite) {
		t.Error("a refresh waits for every replica although the policy names an ack level")
	}
	if !awaitsAll(rescind.AckDefault, logoutWrite) {
		t.Error("the policy shortens a logout's wait for every replica")
	}
}

func counterRecord(value rescind.Counter) rescind.Record {
	return rescind.Record{Digest: recordfmt.MakeDigest(rescind.ScopeSID, 1, 0), IssuedBefore: value.IssuedBefore()}
}
