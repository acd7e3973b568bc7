package cluster

import (
	"cmp"
	"slices"
	"testing"

	"rescind/cluster/internal/store"

	"rescind"
	"rescind/gossip"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/protocol/recordfmt"
)

// nodeKind is what the requirements of a write depend on at its node.
type nodeKind struct {
	mode         store.WriteMode
	hasFollowers bool
}

// kindsOfNode returns nodes of these modes, with and without followers.
func kindsOfNode(modes ...store.WriteMode) (nodes []nodeKind) {
	for _, mode := range modes {
		nodes = append(nodes, nodeKind{mode: mode}, nodeKind{mode: mode, hasFollowers: true})
	}
	return nodes
}

var (
	withStore = kindsOfNode(store.ModeDisks, store.ModeNamedDisks, store.ModeSharedLog, store.ModeDatabase)
	allNodes  = slices.Concat(withStore, kindsOfNode(store.ModeMemory))

	allWriteKinds = []writeKind{logoutWrite, refreshWrite, importWrite, urgentUseWrite, localWrite, announcementWrite}

	defaultLevels = []ackLevel{{ack: rescind.AckLocal}, {ack: 1}, {ack: rescind.AckMajority}}
	policyLocal   = []ackLevel{{ack: rescind.AckLocal, isNamed: true}}
	callLocal     = []ackLevel{{ack: rescind.AckLocal, isNamed: true, isNamedByCall: true}}
	namedOthers   = []ackLevel{
		{ack: 1, isNamed: true},
		{ack: 2, isNamed: true},
		{ack: 2, isNamed: true, isNamedByCall: true},
		{ack: rescind.AckMajority, isNamed: true},
		{ack: rescind.AckAll, isNamed: true},
	}
	namedLevels = slices.Concat(policyLocal, callLocal, namedOthers)
	allLevels   = slices.Concat(defaultLevels, namedLevels)
)

// requirementsRow has the requirements of each combination of its nodes, levels and kind.
type requirementsRow struct {
	kind     writeKind
	nodes    []nodeKind
	levels   []ackLevel
	awaits   parties
	isUrgent bool
	level    rescind.Ack // If this is set, the write has this level, whatever was asked.
}

func requirementsRows() []requirementsRow {
	const (
		plain  = everyMember | enoughNodes
		parent = registeredReplicas | ownFollowers
	)
	withoutDatabase := kindsOfNode(store.ModeDisks, store.ModeNamedDisks, store.ModeSharedLog, store.ModeMemory)
	withDisks := kindsOfNode(store.ModeDisks, store.ModeNamedDisks)
	withoutDisks := kindsOfNode(store.ModeSharedLog, store.ModeDatabase, store.ModeMemory)
	memory := kindsOfNode(store.ModeMemory)
	database := []nodeKind{{mode: store.ModeDatabase}}
	asParent := []nodeKind{{mode: store.ModeDatabase, hasFollowers: true}}
	usualLevels := slices.Concat(defaultLevels, namedOthers)
	return []requirementsRow{
		{kind: logoutWrite, nodes: withoutDatabase, levels: usualLevels, awaits: plain, isUrgent: true},
		{kind: logoutWrite, nodes: database, levels: usualLevels, awaits: registeredReplicas | plain, isUrgent: true},
		{kind: logoutWrite, nodes: asParent, levels: usualLevels, awaits: parent | plain, isUrgent: true},
		{kind: logoutWrite, nodes: allNodes, levels: policyLocal, awaits: plain, isUrgent: true},
		{kind: logoutWrite, nodes: allNodes, levels: callLocal, awaits: enoughNodes, isUrgent: true},

		{kind: refreshWrite, nodes: withoutDisks, levels: defaultLevels, awaits: plain, isUrgent: true},
		{kind: refreshWrite, nodes: withDisks, levels: defaultLevels, awaits: enoughNodes, isUrgent: true},
		{kind: refreshWrite, nodes: allNodes, levels: namedLevels, awaits: enoughNodes, isUrgent: true},

		{kind: importWrite, nodes: allNodes, levels: allLevels, awaits: enoughNodes},

		{
			kind: urgentUseWrite, nodes: memory, levels: allLevels,
			awaits: everyMember, isUrgent: true, level: rescind.AckLocal,
		},
		{kind: urgentUseWrite, nodes: withStore, levels: allLevels, level: rescind.AckLocal},
		{kind: localWrite, nodes: allNodes, levels: allLevels, level: rescind.AckLocal},
		{kind: announcementWrite, nodes: allNodes, levels: allLevels, awaits: enoughNodes, level: rescind.AckMajority},
	}
}

func TestTheRequirementsOfEveryWrite(t *testing.T) {
	type write struct {
		node  nodeKind
		level ackLevel
		kind  writeKind
	}
	tested := map[write]bool{}
	for _, row := range requirementsRows() {
		for _, node := range row.nodes {
			for _, level := range row.levels {
				want := requirements{
					awaits: row.awaits, level: cmp.Or(row.level, level.ack), isUrgent: row.isUrgent,
					countsListedMembers: row.kind == announcementWrite,
				}

				w := write{node: node, level: level, kind: row.kind}
				if got := requirementsOf(row.kind, level, node.mode, node.hasFollowers); got != want {
					t.Errorf("%+v has the requirements %+v, want %+v", w, got, want)
				}
				tested[w] = true
			}
		}
	}

	if want := len(allNodes) * len(allLevels) * len(allWriteKinds); len(tested) != want {
		t.Errorf("the table has %d of %d combinations", len(tested), want)
	}
}

// The member list and the store's count disagree, so the result shows which of them decides.
func TestWhoCountsTheLevel(t *testing.T) {
	for name, c := range map[string]struct {
		mode                  store.WriteMode
		countsListedMembers   bool
		needsList, needsStore bool
	}{
		"a shared log":            {mode: store.ModeSharedLog, needsList: true},
		"a database":              {mode: store.ModeDatabase, needsList: true},
		"an open cluster":         {mode: store.ModeDisks, needsList: true, needsStore: true},
		"named members":           {mode: store.ModeNamedDisks, needsStore: true},
		"replicas in memory":      {mode: store.ModeMemory, needsStore: true},
		"an announcement of them": {mode: store.ModeMemory, countsListedMembers: true, needsList: true},
	} {
		isDurable := func(isOnList, storeConfirms bool) bool {
			s := &store.Store{WriteMode: c.mode}
			if hasSharedLog := c.mode == store.ModeSharedLog || c.mode == store.ModeDatabase; !hasSharedLog {
				s.Quorum = fixedQuorum{confirms: storeConfirms}
			}
			w := &ackWaiter{level: rescind.AckAll, countsListedMembers: c.countsListedMembers, state: &nodeState{store: s}}
			if !isOnList {
				w.missing = map[gossip.Origin]string{1: "a"}
			}
			return w.isDurable()
		}
		needsList, needsStore := !isDurable(false, true), !isDurable(true, false)
		if needsList != c.needsList || needsStore != c.needsStore || !isDurable(true, true) {
			t.Errorf("%s needs the list: %t, and the store: %t; want %t and %t",
				name, needsList, needsStore, c.needsList, c.needsStore)
		}
	}
}

type fixedQuorum struct {
	store.Quorum
	confirms bool
}

func (q fixedQuorum) Confirms(store.Write) bool { return q.confirms }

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
	awaitsAll := func(ack rescind.Ack, kind writeKind) bool {
		return n.writer.requirementsOf(kind, ack).awaits.has(everyMember)
	}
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
