package sqllog

import "rescind/internal/storage/sqldb"

// LogTables are the tables without which no replica starts.
var LogTables = sqldb.Tables{
	Names:  "rescind_clusters, rescind_log, rescind_peers, rescind_claims",
	Create: sqldb.SQL{Postgres: postgresTables, MySQL: mysqlTables},
}

// statement names what postgres.go and mysql.go must be able to do. Package sqldb knows only those two dialects.
//
// The argument $1 is always the cluster's name, and the comments list the further arguments and the columns of the
// result. Times are by the database's clock, and in Unix seconds unless the comment says otherwise.
//
// A query returns no row from a server that refuses writes, because such a server may lack the latest logouts.
type statement int

const (
	createTables   statement = iota
	recreateTables           // This is createTables for a replica that has used them.
	readCluster              // -> format, id, key check, clock, now
	insertCluster            // format, id, key check, clock; conflicts with an existing row
	saveClock                // clock, key check; changes nothing unless the cluster's row has that check
	readOtherNames           // -> name; a few of the other clusters

	// Like a conflict, an append changes no row unless the cluster's row has the given key check.

	appendRow   // id, data, key check; inserts at the highest number plus one, or conflicts; MySQL skips an empty log
	appendFirst // like appendRow, but inserts the number 1; only MySQL needs this
	readRows    // from -> number, id, data; at most one step, in order; the row numbered from has no data
	firstRow    // -> the lowest number, or 0
	deleteRows  // up to, anchor's number, anchor's id; deletes nothing unless the anchor exists

	registerPeer  // node, data, lifetime, key check; changes nothing unless the cluster's row has that check
	renewPeer     // node, data, lifetime; changes only an unexpired row
	readPeers     // -> node, data, now in milliseconds; only unexpired rows
	readPeersFrom // node -> the same; one page, in order, from that node on
	readSomePeers // a page of nodes -> the same
	deletePeer    // node
	deletePeers   // node; deletes that row and the expired ones

	// The digests, values and expiries are lists, with one entry for each claim.

	insertClaims  // digests, nonce, values, expiries; skips the existing rows, or conflicts as a whole
	raiseClaims   // the same; changes only the rows with a lower value, and may insert the missing ones
	readClaims    // digests -> digest, value, nonce
	releaseClaims // digests, nonce; deletes only the rows with that nonce
	lowerClaims   // digests, nonce; lowers the values of the rows with that nonce by one, and clears the nonce
	deleteClaims  // before; deletes at most one step of the rows that have expired both then and now
	readExpired   // before -> expiry, digest; the first step of those rows, in order; only MySQL needs this

	// A replica with a given key works without the tables of the remaining statements, except that of insertCutover.

	readKey      // -> key
	insertKey    // key, 1; conflicts with an existing row, and changes nothing with 0 in place of 1
	replaceKey   // key, key check; changes nothing unless the cluster's row has that check
	readSettings // -> issuer, lifetime in milliseconds, fingerprints, claims

	insertSettings  // issuer, lifetime in milliseconds, fingerprints, claims; conflicts with an existing row
	replaceSettings // those arguments, and the former claims; changes only a row that still has these

	insertCutover // changes nothing unless the database is a subscriber that lacks the row; see cutover.go

	statementCount
)

// step limits the rows that one statement reads or deletes.
const (
	step     = 512
	stepText = "512"
)

func (s statement) sql() sqldb.SQL { return sqldb.SQL{Postgres: postgres[s], MySQL: mysql[s]} }

// Statements returns the SQL of every statement, so that a test with real servers can leave none out. The text is empty
// in a dialect that does not need the statement.
func Statements() (all []sqldb.SQL) {
	for s := range statementCount {
		all = append(all, s.sql())
	}
	return all
}

func (s statement) usesLogTables() bool { return s < readKey }

// addsToList reports whether s stores something that belongs to an existing list.
func (s statement) addsToList() bool {
	switch s {
	case saveClock, appendRow, registerPeer, renewPeer, insertClaims, raiseClaims,
		insertSettings, replaceSettings, insertCutover:
		return true
	}
	return false
}
