package sqllog

import "rescind/internal/storage/sqldb"

// Cluster names are binary, because text would ignore their case.
const mysqlTables = `CREATE TABLE IF NOT EXISTS rescind_clusters (cluster varbinary(64) PRIMARY KEY,
  format int NOT NULL, id bigint NOT NULL, key_check blob NOT NULL, clock blob NOT NULL) ENGINE=InnoDB;
CREATE TABLE IF NOT EXISTS rescind_log (cluster varbinary(64), seq bigint,
  id bigint NOT NULL, data mediumblob NOT NULL, PRIMARY KEY (cluster, seq)) ENGINE=InnoDB;
CREATE TABLE IF NOT EXISTS rescind_peers (cluster varbinary(64), node bigint,
  data blob NOT NULL, expires bigint NOT NULL, PRIMARY KEY (cluster, node)) ENGINE=InnoDB;
CREATE TABLE IF NOT EXISTS rescind_claims (cluster varbinary(64), digest binary(16),
  value bigint NOT NULL, nonce bigint NOT NULL, expires bigint NOT NULL, PRIMARY KEY (cluster, digest),
  INDEX rescind_claims_expires (cluster, expires)) ENGINE=InnoDB;
`

const mysqlReadPeers = `SELECT node, data, ` + sqldb.MySQLNowMillis + ` FROM rescind_peers
	WHERE cluster = $1 AND expires > UNIX_TIMESTAMP() AND ` + sqldb.MySQLIsPrimary

const (
	mysqlExpiredClaims = `FROM rescind_claims WHERE cluster = $1 AND expires < LEAST($2, UNIX_TIMESTAMP())`
	mysqlOldestStep    = ` ORDER BY expires, digest LIMIT ` + stepText
	mysqlOfDigests     = ` WHERE cluster = $1 AND digest IN ($2) AND `
)

// mysqlOfClaim returns the entry of a list of numbers that belongs to the row's digest.
func mysqlOfClaim(list string) string { return `CAST(ELT(FIELD(digest, $2), ` + list + `) AS SIGNED)` }

var mysql = map[statement]string{
	readCluster: `SELECT format, id, key_check, clock, UNIX_TIMESTAMP() FROM rescind_clusters
		WHERE cluster = $1 AND ` + sqldb.MySQLIsPrimary,
	insertCluster: `INSERT INTO rescind_clusters (cluster, format, id, key_check, clock) VALUES ($1, $2, $3, $4, $5)`,
	saveClock:     `UPDATE rescind_clusters SET clock = $2 WHERE cluster = $1 AND key_check = $3`,
	readOtherNames: `SELECT cluster FROM rescind_clusters WHERE cluster <> $1 AND ` + sqldb.MySQLIsPrimary + `
		ORDER BY cluster LIMIT 5`,

	// This insert finds the highest number itself. A number that a query has found is a round trip old, so a busy or
	// distant replica would mostly lose the race for the next one.
	//
	// The insert locks the gap at the log's end. Two of them would deadlock, so each first locks the cluster's row. The
	// server must read that row before the log, because the subquery depends on it.
	//
	// If the list has no rows, the statement inserts nothing, and appendFirst follows. Empty lists can share one gap, so
	// the inserts of two lists would deadlock there.
	//
	// The server's variables must stay in the outer query. MariaDB does not treat a subquery that reads a variable as a
	// constant, and would read the whole log. A scan from a recent number is no alternative, because it locks a row of
	// the next list.
	appendRow: `INSERT INTO rescind_log (cluster, seq, id, data)
		SELECT $1, (SELECT MAX(seq) + 1 FROM rescind_log WHERE cluster = own.cluster) AS next_seq, $2, $3
		FROM rescind_clusters AS own WHERE ` + sqldb.MySQLCommitsAtPrimary + ` AND own.cluster = $1 AND own.key_check = $4
		HAVING next_seq IS NOT NULL FOR UPDATE`,
	// This insert must not read the log. Looking for a missing row locks the gap, and two such inserts would deadlock.
	appendFirst: `INSERT INTO rescind_log (cluster, seq, id, data) SELECT $1, 1, $2, $3
		FROM rescind_clusters WHERE ` + sqldb.MySQLCommitsAtPrimary + ` AND cluster = $1 AND key_check = $4`,
	readRows: `SELECT seq, id, CASE WHEN seq > $2 THEN data END FROM rescind_log
		WHERE cluster = $1 AND seq >= $2 AND ` + sqldb.MySQLIsPrimary + ` ORDER BY seq LIMIT ` + stepText,
	firstRow: `SELECT COALESCE(MIN(seq), 0) FROM rescind_log WHERE cluster = $1 HAVING ` + sqldb.MySQLIsPrimary,
	// MySQL allows no subquery on the table from which it deletes, but it allows a join.
	deleteRows: `DELETE covered FROM rescind_log AS covered JOIN rescind_log AS anchor
		ON anchor.cluster = $1 AND anchor.seq = $3 AND anchor.id = $4 WHERE covered.cluster = $1 AND covered.seq <= $2`,

	registerPeer: `INSERT INTO rescind_peers (cluster, node, data, expires)
		VALUES ((SELECT cluster FROM rescind_clusters WHERE cluster = $1 AND key_check = $5), $2, $3, UNIX_TIMESTAMP() + $4)
		ON DUPLICATE KEY UPDATE data = $3, expires = UNIX_TIMESTAMP() + $4`,
	renewPeer: `UPDATE rescind_peers SET data = $3, expires = UNIX_TIMESTAMP() + $4
		WHERE cluster = $1 AND node = $2 AND expires > UNIX_TIMESTAMP()`,
	readPeers:     mysqlReadPeers,
	readPeersFrom: mysqlReadPeers + ` AND node >= $2 ORDER BY node LIMIT ` + peersPageText,
	readSomePeers: mysqlReadPeers + ` AND node IN (` + nodeParameters() + `)`,
	deletePeer:    `DELETE FROM rescind_peers WHERE cluster = $1 AND node = $2`,
	deletePeers:   `DELETE FROM rescind_peers WHERE cluster = $1 AND (node = $2 OR expires < UNIX_TIMESTAMP())`,

	// This insert takes the three lists as one sqldb.Table. IGNORE would skip the existing rows, but hide other errors.
	insertClaims: `INSERT INTO rescind_claims (cluster, nonce, digest, value, expires)
		SELECT $1, $3, batch.* FROM ($2) AS batch WHERE ` + sqldb.MySQLCommits,
	raiseClaims: `UPDATE rescind_claims
		SET value = ` + mysqlOfClaim(`$4`) + `, nonce = $3, expires = GREATEST(expires, ` + mysqlOfClaim(`$5`) + `)` +
		mysqlOfDigests + `value < ` + mysqlOfClaim(`$4`) + ` AND ` + sqldb.MySQLCommits,
	readClaims:    `SELECT digest, value, nonce FROM rescind_claims` + mysqlOfDigests + sqldb.MySQLIsPrimary,
	releaseClaims: `DELETE FROM rescind_claims` + mysqlOfDigests + `nonce = $3`,
	lowerClaims:   `UPDATE rescind_claims SET value = value - 1, nonce = 0` + mysqlOfDigests + `nonce = $3`,
	// In spite of its limit, a DELETE reads and locks the whole table once many rows have expired. So a query finds one
	// step, and deleteClaims takes that step's last row as its last arguments. A join would fail with sql_safe_updates.
	readExpired: `SELECT expires, digest ` + mysqlExpiredClaims + ` AND ` + sqldb.MySQLIsPrimary + mysqlOldestStep,
	deleteClaims: `DELETE ` + mysqlExpiredClaims + ` AND (expires < $3 OR (expires = $3 AND digest <= $4))` +
		mysqlOldestStep,

	readKey: `SELECT secret FROM rescind_keys WHERE cluster = $1 AND ` + sqldb.MySQLIsPrimary,
	insertKey: `INSERT INTO rescind_keys (cluster, secret) SELECT $1, $2 FROM DUAL WHERE $3 = 1 AND ` +
		sqldb.MySQLCommits,
	// With binlog_format=STATEMENT, the server would copy an INSERT ... SELECT that can update into its error log.
	replaceKey: `INSERT INTO rescind_keys (cluster, secret) VALUES ($1,
		(SELECT $2 FROM rescind_clusters WHERE cluster = $1 AND key_check = $3 AND ` + sqldb.MySQLCommits + `))
		ON DUPLICATE KEY UPDATE secret = $2`,

	// Without the cast, the server would convert the claims to the connection's character set.
	readSettings: `SELECT issuer, lifetime_ms, fingerprints, CAST(claims AS BINARY) FROM rescind_settings
		WHERE cluster = $1 AND ` + sqldb.MySQLIsPrimary + ` ORDER BY issuer`,
	insertSettings: `INSERT INTO rescind_settings (cluster, issuer, lifetime_ms, fingerprints, claims)
		VALUES ($1, $2, $3, $4, $5)`,
	replaceSettings: `UPDATE rescind_settings SET lifetime_ms = $3, fingerprints = $4, claims = $5
		WHERE cluster = $1 AND issuer = $2 AND CAST(claims AS BINARY) = $6`,
}
