package cluster

import (
	"bufio"
	"bytes"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind/cluster/internal/store"

	"github.com/nats-io/nats.go/jetstream"

	"rescind"
	"rescind/follow"
	"rescind/gossip"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/storage/backup"
	"rescind/internal/storage/durable"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqlmodel"
)

// losableStore is a store whose list a test can destroy.
type losableStore struct {
	t      *testing.T
	config func() Config
	losses map[string]func() // Each function destroys the list in its own way, while no node runs.

	// predate leaves the store as release 0.13 does after a run without logouts.
	predate func()
}

// eachLosableStore runs test in virtual time with each store. t must not be parallel.
func eachLosableStore(t *testing.T, test func(*testing.T, losableStore)) {
	runInVirtualTime(t, "disk", func(t *testing.T) { test(t, losableDisk(t, nil)) })
	runInVirtualTime(t, "named", func(t *testing.T) { test(t, losableDisk(t, []string{"a"})) })
	runInVirtualTime(t, "database", func(t *testing.T) { test(t, losableDatabase(t)) })
	t.Run("jetstream", func(t *testing.T) {
		inVirtualTimeWithNATS(t, func(t *testing.T) { test(t, losableStream(t)) })
	})
}

func losableDisk(t *testing.T, members []string) losableStore {
	dir := t.TempDir()
	s := losableStore{t: t, config: func() Config { return Config{Name: "a", DataDir: dir, Members: members} }}
	s.losses = map[string]func(){"deleted": func() { must(0, os.RemoveAll(dir)) }}
	s.predate = s.commitExpiredRecord
	return s
}

func losableDatabase(t *testing.T) losableStore {
	database := new(sqlmodel.Database)
	s := losableStore{t: t, config: func() Config {
		return Config{SQL: database.Connect(t).DB, Key: bytes.Repeat([]byte{7}, 32)}
	}}
	s.losses = map[string]func(){
		"dropped":   func() { database.Restore(sqlmodel.Tables{}) },
		"truncated": func() { database.Change(func(tables *sqlmodel.Tables) { tables.Log = nil }) },
	}
	s.predate = s.commitExpiredRecord
	return s
}

func losableStream(t *testing.T) losableStore {
	member := jetStreamMembers(t)
	url := member("a").NATS.URL
	s := losableStore{t: t, config: func() Config { return member("a") }}
	s.losses = map[string]func(){
		"purged": func() { purge(t, url) },
		"deleted": func() {
			withStream(t, url, func(js jetstream.JetStream, stream jetstream.Stream) error {
				return js.DeleteStream(t.Context(), stream.CachedInfo().Config.Name)
			})
		},
	}
	s.predate = func() {
		s.commitExpiredRecord()
		withStream(t, url, func(js jetstream.JetStream, stream jetstream.Stream) error {
			config := stream.CachedInfo().Config
			delete(config.Metadata, "rescind-creation-record")
			_, err := js.UpdateStream(t.Context(), config)
			return err
		})
	}
	return s
}

// commitExpiredRecord uses the store without a loop, which would write a creation record.
func (s losableStore) commitExpiredRecord() {
	cfg := s.config()
	cfg.Logger = quiet
	n := newNode(must(cfg.resolved()))
	b := must(n.openStore(testDrivers())).Log
	must(b.Load(s.t.Context(), n.set, func(rescind.Record) {}))
	expired := rescind.Record{Digest: n.set.Digest(logoutOf("expired").Key), IssuedBefore: rescind.Ever, ExpiresAt: 1}
	must(0, b.Commit(s.t.Context(), durable.Batch{Records: []rescind.Record{expired}, Complete: true}))
	must(0, b.Close())
}

// start starts a node in the middle of a second.
func (s losableStore) start(changes ...func(*Config)) *Node {
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(1300 * time.Millisecond)))
	cfg := s.config()
	for _, change := range changes {
		change(&cfg)
	}
	return startNode(s.t, cfg)
}

func (s losableStore) open(changes ...func(*Config)) *Node {
	s.t.Helper()
	return awaitReady(s.t, s.start(changes...))
}

func (s losableStore) lose() {
	for _, lose := range s.losses {
		lose()
		return
	}
}

func awaitReady(t *testing.T, n *Node) *Node {
	t.Helper()
	select {
	case <-n.Ready():
	case <-time.After(fixtures.Patience):
		t.Fatalf("%s is not ready: %v", n.cfg.Name, n.Status().Reasons)
	}
	return n
}

func emptyForAnHour(c *Config) { c.EmptyUntil = time.Now().Add(time.Hour) }

// minted returns a token whose time of issue is rounded down to a second, as iat is.
func minted(id string) rescind.Token {
	return rescind.Token{Issuer: iss, ID: id, IssuedAt: rescind.MillisOf(time.Now().Truncate(time.Second))}
}

func logOutAt(t *testing.T, n *Node, id string) rescind.Token {
	t.Helper()
	(&rig{t: t, nodes: []*Node{n}}).revoke(0, id, rescind.AckLocal)
	return minted(id)
}

func awaitVerdict(t *testing.T, n *Node, token rescind.Token, want rescind.Verdict) {
	t.Helper()
	fixtures.Poll(func() bool { return n.Check(token) == want })
	wantVerdict(t, n, token, want)
}

func TestLostStoreRevivesNoLogout(t *testing.T) {
	eachLosableStore(t, func(t *testing.T, s losableStore) {
		n := s.open()
		for how, lose := range s.losses {
			ended := logOutAt(t, n, "ended before it was "+how)
			n.Close()
			lose()

			n = s.open()
			first := minted("the first login")
			wantVerdict(t, n, ended, rescind.Predated)
			wantVerdict(t, n, first, rescind.Valid)
			if total := n.Status().Total; total != 0 {
				t.Errorf("a new list counts %d revocations", total)
			}

			n.Close()
			n = s.open()
			wantVerdict(t, n, ended, rescind.Predated)
			wantVerdict(t, n, first, rescind.Valid)
		}
	})
}

// The first node dies at any step of its start. It must not leave a list without a start time.
func TestInterruptedFirstStartStillRefusesOlderTokens(t *testing.T) {
	eachLosableStore(t, func(t *testing.T, s losableStore) {
		older := minted("older")
		for _, lifetime := range []time.Duration{0, time.Millisecond, time.Second, 3100 * time.Millisecond} {
			interrupted := s.start()
			time.Sleep(lifetime)
			interrupted.Close()

			n := s.open()
			wantVerdict(t, n, older, rescind.Predated)
			n.Close()
			s.lose()
		}
	})
}

func TestFirstLoginPassesIfTheCreatorsClockIsAhead(t *testing.T) {
	eachLosableStore(t, func(t *testing.T, s losableStore) {
		s.open(func(c *Config) { c.Now = func() time.Time { return time.Now().Add(20 * time.Second) } }).Close()
		n := s.open()
		wantVerdict(t, n, minted("the first login"), rescind.Valid)
	})
}

func TestUpgradeGivesAnEmptyListNoStartTime(t *testing.T) {
	eachLosableStore(t, func(t *testing.T, s losableStore) {
		older := minted("older")
		s.predate()
		for range 2 {
			n := s.open()
			wantVerdict(t, n, older, rescind.Valid)
			n.Close()
		}

		for _, lose := range []func(){s.losses["purged"], s.losses["truncated"]} {
			if lose != nil { // The store itself is still the old one.
				lose()
				wantVerdict(t, s.open(), older, rescind.Predated)
			}
		}
	})
}

func TestNewStoreRecognisesAnOlderList(t *testing.T) {
	current := gossip.Member{Origin: 1, Protocol: 9}
	unheard := []gossip.Member{{Origin: 1}}
	for name, c := range map[string]struct {
		members []gossip.Member
		writers []gossip.Origin
		want    bool
	}{
		"alone":                              {},
		"beside another node":                {members: []gossip.Member{current}},
		"after marks of a silent node":       {members: unheard, writers: []gossip.Origin{1}, want: true},
		"after marks of a node that starts":  {members: []gossip.Member{current}, writers: []gossip.Origin{1}},
		"after marks of a node that is gone": {members: []gossip.Member{current}, writers: []gossip.Origin{2}, want: true},
	} {
		creator := listCreator{stored: store.Loaded{EarlierWriters: c.writers}}
		if got := creator.hasServedBefore(c.members); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestEmptyUntilKeepsUsersLoggedIn(t *testing.T) {
	eachLosableStore(t, func(t *testing.T, s losableStore) {
		older := minted("older")
		var log warningLog
		n := s.open(emptyForAnHour, func(c *Config) { c.Logger = log.logger() })
		wantVerdict(t, n, older, rescind.Valid)
		if logged := log.take(); !strings.Contains(logged, onlyForFirstDeployment) {
			t.Errorf("the log does not name the risk:\n%s", logged)
		}
		n.Close()

		n = s.open()
		wantVerdict(t, n, older, rescind.Valid)
		n.Close()

		// The setting is left over from the first deployment.
		leftOver := time.Now()
		s.lose()
		wantVerdict(t, s.open(func(c *Config) { c.EmptyUntil = leftOver }), older, rescind.Predated)
	})
}

func TestLogSaysThatEmptyUntilHasPassed(t *testing.T) {
	const warning = "store.empty-until had passed"
	test := func(t *testing.T, open func(...func(*Config)) *Node) {
		var log warningLog
		older, until := minted("older"), time.Now().Add(time.Minute)
		time.Sleep(10 * time.Minute)

		n := open(func(c *Config) { c.EmptyUntil = until }, func(c *Config) { c.Logger = log.logger() })
		wantVerdict(t, n, older, rescind.Predated)
		time.Sleep(time.Minute)
		if logged := log.take(); strings.Count(logged, warning) != 1 {
			t.Errorf("want %q once in the log:\n%s", warning, logged)
		}
		n.Close()

		n = open(emptyForAnHour, func(c *Config) { c.Logger = log.logger() })
		wantVerdict(t, n, older, rescind.Valid)
		if logged := log.take(); strings.Contains(logged, warning) {
			t.Errorf("the time has not passed, but the log has:\n%s", logged)
		}
	}

	eachLosableStore(t, func(t *testing.T, s losableStore) { test(t, s.open) })
	runInVirtualTime(t, "memory", func(t *testing.T) {
		test(t, losableStore{t: t, config: func() Config { return Config{Memory: &Memory{}} }}.open)
	})
}

func TestEmptyUntilRemovesTheStartTimeOfAnotherFounder(t *testing.T) {
	eachLosableStore(t, func(t *testing.T, s losableStore) {
		older := minted("older")
		script := s.open()
		ended := logOutAt(t, script, "ended by the script")
		script.Close()

		// The time has passed when the node starts, but is later than the list's start.
		until := time.Now().Add(time.Second)
		time.Sleep(time.Minute)
		for _, change := range []func(*Config){func(c *Config) { c.EmptyUntil = until }, func(*Config) {}} {
			n := s.open(change)
			wantVerdict(t, n, older, rescind.Valid)
			wantVerdict(t, n, ended, rescind.Revoked)
			n.Close()
		}
	})
}

func TestLateEmptyUntilReachesRunningNodes(t *testing.T) {
	test := func(t *testing.T, member func(string, ...string) Config) {
		older := minted("older")
		time.Sleep(time.Second)
		a := awaitReady(t, startNode(t, member("a")))
		b := awaitReady(t, startNode(t, patient(member("b", a.GossipAddr()))))
		awaitVerdict(t, b, older, rescind.Predated)

		late := patient(member("late", a.GossipAddr()))
		emptyForAnHour(&late)
		for _, n := range []*Node{startNode(t, late), a, b} {
			awaitVerdict(t, n, older, rescind.Valid)
		}
	}
	eachStore(t, test)
	runInVirtualTime(t, "memory", func(t *testing.T) {
		test(t, func(name string, seeds ...string) Config {
			return Config{Name: name, Memory: &Memory{}, Gossip: joining(seeds...)}
		})
	})
}

func TestReplicasThatStartTogetherOnLostTablesAgree(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := losableDatabase(t)
		older := minted("older")
		var nodes []*Node
		for range 8 { // Some find the log empty, and the last ones find a creation record.
			nodes = append(nodes, startNode(t, s.config()))
			time.Sleep(450 * time.Millisecond)
		}

		awaitReady(t, nodes[0])
		first := minted("the first login")
		for _, n := range nodes {
			awaitReady(t, n)
			wantVerdict(t, n, older, rescind.Predated)
			wantVerdict(t, n, first, rescind.Valid)
		}
	})
}

func TestNamedMembersThatLoseAllDisksRefuseOlderTokens(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := named(t, true, false)
		ended := logOutAt(t, r.nodes[0], "ended")
		for i := range r.nodes {
			r.stop(i)
			must(0, os.RemoveAll(r.cfgs[i].DataDir))
		}
		time.Sleep(time.Second)
		for i := range r.nodes {
			r.start(i)
		}

		first := rescind.Token{}
		for _, n := range r.nodes {
			wantVerdict(t, awaitReady(t, n), ended, rescind.Predated)
			if first.ID == "" {
				first = minted("the first login")
			}
		}
		for _, n := range r.nodes {
			awaitVerdict(t, n, first, rescind.Valid)
		}

		// One lost disk is no new list.
		time.Sleep(time.Minute)
		r.stop(2)
		must(0, os.RemoveAll(r.cfgs[2].DataDir))
		n := awaitReady(t, r.start(2))
		wantVerdict(t, n, ended, rescind.Predated)
		awaitVerdict(t, n, first, rescind.Valid)
	})
}

// A replica that starts on emptied tables creates a list, if the running ones are slow to write theirs back.
func TestListThatIsWrittenBackLogsNobodyOut(t *testing.T) {
	for name, delay := range map[string]sqlmodel.Faults{"at once": {}, "late": {IsDown: true}} {
		runInVirtualTime(t, name, func(t *testing.T) {
			r := newDatabaseRig(t, 0)
			givenKey := func(c *Config) { c.Key, c.Gossip = bytes.Repeat([]byte{7}, 32), nil }
			older := minted("older")
			running := r.add(givenKey)
			session, ended := minted("session"), logOutAt(t, running, "ended")

			r.links[0].SetFaults(delay)
			r.database.Restore(sqlmodel.Tables{})
			started := r.add(givenKey)
			if verdict := started.Check(ended); verdict == rescind.Valid {
				t.Error("the new replica accepts the logged-out token")
			}

			r.links[0].SetFaults(sqlmodel.Faults{})
			for _, n := range []*Node{started, running} {
				awaitVerdict(t, n, session, rescind.Valid)
				wantVerdict(t, n, ended, rescind.Revoked)
				wantVerdict(t, n, older, rescind.Predated)
			}
		})
	}
}

func TestGapInTheLog(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 1)
		deleteLogout := func(n *Node, id string) rescind.Token {
			ended := logOutAt(t, n, id)
			row := len(r.database.Dump().Log) - 1
			logOutAt(t, n, "after "+id)
			time.Sleep(time.Second) // A replica notices the loss of a row that it has not read back yet.
			r.database.Change(func(tables *sqlmodel.Tables) { tables.Log = slices.Delete(tables.Log, row, row+1) })
			return ended
		}

		session, repaired := minted("session"), deleteLogout(r.nodes[0], "repaired")
		second := r.add(withoutGossip)
		wantVerdict(t, second, repaired, rescind.Revoked)
		wantVerdict(t, second, session, rescind.Valid)
		r.stop(0)
		lost := deleteLogout(second, "lost")
		r.stop(1)

		cfg := r.cfgs[1]
		emptyForAnHour(&cfg)
		if _, err := testOpen(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), "rescind revoke --scope iss") {
			t.Fatalf("a start on a log with a gap returns %v", err)
		}

		visit := r.cfgs[1]
		visit.SQLSetup.IsVisitor = true
		command := awaitReady(t, startNode(t, visit))
		for _, want := range []bool{true, false} {
			if hadGap, err := command.CloseGap(t.Context()); hadGap != want || err != nil {
				t.Fatalf("CloseGap returns %t, %v; want %t", hadGap, err, want)
			}
		}
		next := minted("the next login")
		n := awaitReady(t, startNode(t, cfg))
		wantVerdict(t, n, lost, rescind.Predated)
		wantVerdict(t, n, repaired, rescind.Revoked)
		wantVerdict(t, n, next, rescind.Valid)
	})
}

func listOf(file []byte) backup.List {
	return must(backup.PeekList(bufio.NewReader(bytes.NewReader(file))))
}

func TestOlderBackupRevivesNoLaterLogout(t *testing.T) {
	eachLosableStore(t, func(t *testing.T, s losableStore) {
		older := minted("older")
		n := s.open(emptyForAnHour)
		saved := logOutAt(t, n, "in the backup")
		file, _ := backedUp(t, n)
		lost := logOutAt(t, n, "after the backup")
		n.Close()
		s.lose()

		n = s.open()
		if empty, _ := backedUp(t, n); listOf(empty) == listOf(file) {
			t.Error("the backup of the new list names the lost one")
		}
		must(n.Restore(t.Context(), bytes.NewReader(file)))
		wantVerdict(t, n, saved, rescind.Revoked)
		wantVerdict(t, n, lost, rescind.Predated)
		n.Close()

		n = s.open()
		own, _ := backedUp(t, n)
		if listOf(own) != listOf(file) {
			t.Error("the list does not continue the one that it has restored")
		}
		must(n.Restore(t.Context(), bytes.NewReader(own)))
		wantVerdict(t, n, lost, rescind.Predated)
		n.Close()

		// An operator who has stopped the old list before its backup knows that nothing is missing.
		n = s.open(emptyForAnHour)
		wantVerdict(t, n, older, rescind.Valid)
		wantVerdict(t, n, saved, rescind.Revoked)
	})
}

func TestBackupFromAfterTheStartLogsNobodyOut(t *testing.T) {
	eachLosableStore(t, func(t *testing.T, s losableStore) {
		older := minted("older")
		old := losableDisk(t, nil).open(func(c *Config) { c.Key = s.config().Key })
		session, ended := minted("session"), logOutAt(t, old, "ended")
		n := s.open()
		file, _ := backedUp(t, old)

		if _, err := n.Restore(t.Context(), bytes.NewReader(file[:len(file)-1])); !errors.Is(err, backup.ErrTruncated) {
			t.Fatalf("the restore of a part returns %v", err)
		}
		wantVerdict(t, n, session, rescind.Predated)

		must(n.Restore(t.Context(), bytes.NewReader(file)))
		for range 2 {
			wantVerdict(t, n, session, rescind.Valid)
			wantVerdict(t, n, ended, rescind.Revoked)
			wantVerdict(t, n, older, rescind.Predated)
			n.Close()
			n = s.open()
		}
	})
}

func TestTotalRestartInMemoryIsAnotherList(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		var lists []backup.List
		for range 2 {
			time.Sleep(time.Second)
			n := openReplica(t, Config{EmptyUntil: time.Now().Add(time.Hour)})
			file, _ := backedUp(t, n)
			lists = append(lists, listOf(file))
			n.Close()
		}
		if lists[0] == lists[1] {
			t.Error("the backups of two lists name the same one")
		}
	})
}

func TestFollowersCannotRemoveTheStartTime(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		older := minted("older")
		n := losableDisk(t, nil).open()
		removal := n.replica.CreationRecord(recordfmt.Creation{})
		removal.IssuedBefore, removal.ExpiresAt = rescind.Ever, rescind.MillisOf(time.Now().Add(time.Hour))
		_, err := n.followerRequests().validateAndSubmit(t.Context(), &follow.Write{Record: removal, Ack: rescind.AckLocal})
		if _, isInvalid := errors.AsType[*rescind.InvalidError](err); !isInvalid {
			t.Errorf("the write returns %v", err)
		}
		wantVerdict(t, n, older, rescind.Predated)
	})
}
