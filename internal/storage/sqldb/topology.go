package sqldb

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A standby of PostgreSQL is always read-only. In MySQL and MariaDB, a writable server may be one node of a cluster, or
// a standby that lacks read_only. A survey finds that out, and yields a condition that each query then carries. A query
// that reaches another server than the survey did therefore returns no rows, and causes a new survey.

const (
	// No query notices that the writes have moved while the reads stay at a writable former primary. So a write of
	// routineTable repeats a survey of the age surveyEvery. Each replica writes that table in the background every 10 s.
	routineTable = "rescind_peers"
	surveyEvery  = 8 * time.Second

	// Reading the variables costs the server about 2 ms, so a regular survey does that only this often.
	variablesEvery = time.Minute
)

// topology is the result of a survey. It is immutable. The zero value suits PostgreSQL, and queries of the catalog.
type topology struct {
	clustering

	// isCurrent is a condition that holds where a query sees every earlier commit. It is "" if every primary will do.
	isCurrent string

	isSplit    bool // Reads and writes reach different servers, in spite of their marks.
	surveyedAt time.Time
}

var singleServer = new(topology)

// restrict makes a query return no rows from a server that may lack a commit.
func (t *topology) restrict(query string) string {
	if t.isCurrent == "" {
		return query
	}
	return strings.ReplaceAll(query, MySQLIsPrimary, MySQLIsPrimary+" AND "+t.isCurrent)
}

// clustering is what a server's variables say about its cluster.
type clustering struct {
	isGalera       bool
	isMultiPrimary bool  // The server belongs to a replication group with several primaries.
	lag            error // This is why a query may miss a commit at another node, or nil.
	askedAt        time.Time
}

var (
	errGaleraLags = errors.New("this Galera node ignores Rescind's hint, so it may answer with old data, and a refresh " +
		"may end its session; add wsrep_sync_wait=7 to the URL of Rescind's pool, and turn wsrep_dirty_reads off")
	errGroupLags = errors.New("this replication group has several primaries, so it may answer with old data, and a " +
		"refresh may end its session; add group_replication_consistency=%27BEFORE%27 to the URL of Rescind's pool")
)

// Lag returns nil unless a query may succeed although it misses an earlier commit. The error names the cure.
func (p *Pool) Lag() error {
	if t := p.shared.topology.Load(); t != nil {
		return t.lag
	}
	return nil
}

// topology returns the latest survey, unless isOutdated asks for a new one.
func (s *statement) topology(c *call, isOutdated func(*topology) bool) (*topology, error) {
	if s.table == "" {
		return singleServer, nil
	}
	latest := s.shared.topology.Load()
	switch {
	case latest == nil:
		return s.survey(c, clustering{})
	case isOutdated(latest):
		return s.survey(c, latest.clustering)
	}
	return latest, nil
}

// survey finds the topology, and stores it. It reads the variables again, unless known is recent.
func (s *statement) survey(c *call, known clustering) (_ *topology, err error) {
	t := &topology{clustering: known, surveyedAt: time.Now()}
	if time.Since(known.askedAt) > variablesEvery {
		if t.clustering, err = s.server.askForClustering(c); err != nil {
			return nil, err
		}
	}

	switch {
	case t.isGalera:
		t.isCurrent = "@@wsrep_on" // An asynchronous standby of the cluster fails this.
	case !t.isMultiPrimary:
		t.isCurrent, t.isSplit, err = s.compareServers(c)
		if t.isSplit { // A switchover between the two statements looks like a split.
			t.isCurrent, t.isSplit, err = s.compareServers(c)
		}
		if err != nil {
			return nil, err
		}
	}
	s.shared.topology.Store(t)
	return t, nil
}

const (
	// A SELECT would fail on every server that lacks one of these variables.
	askForVariables = `SHOW VARIABLES WHERE variable_name IN ('wsrep_on', 'group_replication_group_name',
		'group_replication_single_primary_mode', 'group_replication_consistency') ` + maxScaleToPrimary

	askIfGaleraWaits = `SELECT @@wsrep_sync_wait & 1 AND NOT @@wsrep_dirty_reads`
)

func (s *Server) askForClustering(c *call) (clustering, error) {
	variables := map[string]string{}
	var name, value string
	_, err := c.query(askForVariables, nil, []any{&name, &value}, func() error {
		variables[name] = value
		return nil
	})
	if err != nil {
		return clustering{askedAt: time.Now()}, unlessRefused(err)
	}

	isInGroup := variables["group_replication_group_name"] != ""
	found := clustering{
		isGalera:       variables["wsrep_on"] == "ON",
		isMultiPrimary: isInGroup && variables["group_replication_single_primary_mode"] == "OFF",
		askedAt:        time.Now(),
	}
	if found.isMultiPrimary && !slices.Contains(waitingLevels, variables["group_replication_consistency"]) {
		found.lag = errGroupLags
	}
	if !found.isGalera {
		return found, nil
	}

	var waits bool
	_, err = c.query(s.mark(askIfGaleraWaits, "", &topology{clustering: found}), nil, []any{&waits}, nil)
	if !waits {
		found.lag = errGaleraLags
	}
	return found, unlessRefused(err)
}

// waitingLevels holds the levels of consistency with which a query waits for the commits of the group's other members.
// AFTER does not, because it only delays writes. No hint can set a level.
var waitingLevels = []string{"BEFORE", "BEFORE_AND_AFTER"}

// compareServers returns a condition that holds only on the server that queries of the statement's table reach, and
// reports whether writes reach another server. A standby's ID always differs from its source's.
func (s *statement) compareServers(c *call) (condition string, isSplit bool, err error) {
	var id int64
	ask := `SELECT @@server_id, COUNT(*) FROM ` + s.table + ` WHERE FALSE HAVING ` + asksForLastID
	if _, err := c.query(s.server.mark(ask, "", singleServer), nil, []any{&id, new(int64)}, nil); err != nil {
		return "", false, err
	}
	condition = "@@server_id = " + strconv.FormatInt(id, 10)

	// A server that logs statements copies the write below into its error log, so it gets one only if the ID is new.
	latest := s.shared.topology.Load()
	isConfirmed := latest != nil && latest.isCurrent == condition && !latest.isSplit
	if isConfirmed && s.server.logsStatements {
		return condition, false, nil
	}

	// This write inserts nothing. The only value that a write can return is the last ID, so it sets that ID, but only if
	// the condition is false. TiDB evaluates both branches of an IF, so the new ID is 0 where the condition holds.
	write := `INSERT INTO ` + s.table + ` SELECT own.* FROM (SELECT 1) AS one LEFT JOIN ` + s.table + ` AS own ON FALSE
		WHERE IF(` + condition + `, FALSE, LAST_INSERT_ID(NOT (` + condition + `)) = 0)`
	result, err := c.conn.ExecContext(c.running, s.server.mark(write, "", singleServer))
	if err != nil {
		return condition, false, unlessRefused(classifyAnswer(err))
	}
	lastID, _ := result.LastInsertId() // A driver without that value shows no split.
	return condition, lastID != 0, nil
}

// lacksQuorum reports whether the connection leads to a Galera node that refuses statements. A statement that waits for
// earlier commits fails there as if it had waited for a lock.
func lacksQuorum(c *call) bool {
	var ready string
	_, err := c.query(`SHOW GLOBAL STATUS LIKE 'wsrep_ready'`, nil, []any{new(string), &ready}, nil)
	if err != nil || ready != "OFF" {
		return false
	}

	// A MariaDB that belongs to no cluster is not ready either.
	var isGalera bool
	_, err = c.query(`SELECT @@wsrep_on`, nil, []any{&isGalera}, nil)
	return errors.Is(err, errNoQuorum) || isGalera
}
