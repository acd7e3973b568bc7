package sqllog

import "rescind/internal/storage/sqldb"

const postgresTables = `CREATE TABLE IF NOT EXISTS rescind_clusters (cluster text PRIMARY KEY,
  format int NOT NULL, id bigint NOT NULL, key_check bytea NOT NULL, clock bytea NOT NULL);
CREATE TABLE IF NOT EXISTS rescind_log (cluster text, seq bigint,
  id bigint NOT NULL, data bytea NOT NULL, PRIMARY KEY (cluster, seq));
CREATE TABLE IF NOT EXISTS rescind_peers (cluster text, node bigint,
  data bytea NOT NULL, expires bigint NOT NULL, PRIMARY KEY (cluster, node));
CREATE TABLE IF NOT EXISTS rescind_claims (cluster text, digest bytea,
  value bigint NOT NULL, nonce bigint NOT NULL, expires bigint NOT NULL, PRIMARY KEY (cluster, digest));
CREATE INDEX IF NOT EXISTS rescind_claims_expires ON rescind_claims (cluster, expires);
`

const postgresReadPeers = `SELECT node, data, ` + sqldb.PostgresNowMillis + ` FROM rescind_peers
	WHERE cluster = $1 AND expires > ` + sqldb.PostgresNow + ` AND ` + sqldb.PostgresIsPrimary

const (
	postgresInsertClaims = `INSERT INTO rescind_claims AS held (cluster, nonce, digest, value, expires)
		SELECT $1::text, $3::bigint, * FROM unnest($2::text::bytea[], $4::text::bigint[], $5::text::bigint[])
		ON CONFLICT (cluster, digest) `

	// The subquery hides the number of digests from the planner. In a table without statistics, the planner would
	// otherwise read all of the cluster's claims instead of looking up each one.
	postgresOfDigests = ` WHERE cluster = $1 AND digest = ANY ((SELECT $2::text)::bytea[]) AND `
)

// Each insert names its conflict target, and so fails while the table lacks its primary key. That is deliberate:
// pg_restore adds the key last, and would fail if replicas had inserted rows with duplicate numbers meanwhile.
var postgres = map[statement]string{
	readCluster: `SELECT format, id, key_check, clock, ` + sqldb.PostgresNow + ` FROM rescind_clusters
		WHERE cluster = $1 AND ` + sqldb.PostgresIsPrimary,
	insertCluster: `INSERT INTO rescind_clusters (cluster, format, id, key_check, clock) VALUES ($1, $2, $3, $4, $5)
		ON CONFLICT (cluster) DO NOTHING`,
	saveClock: `UPDATE rescind_clusters SET clock = $2 WHERE cluster = $1 AND key_check = $3`,
	readOtherNames: `SELECT cluster FROM rescind_clusters WHERE cluster <> $1 AND ` + sqldb.PostgresIsPrimary + `
		ORDER BY cluster LIMIT 5`,

	appendRow: `INSERT INTO rescind_log (cluster, seq, id, data)
		SELECT $1::text, COALESCE(MAX(seq), 0) + 1, $2::bigint, $3::bytea FROM rescind_log WHERE cluster = $1::text
		HAVING EXISTS (SELECT FROM rescind_clusters WHERE cluster = $1::text AND key_check = $4::bytea)
		ON CONFLICT (cluster, seq) DO NOTHING` + sqldb.PostgresDurably,
	// The subqueries hide both numbers from the planner. It would otherwise plan each read again, and in a table without
	// statistics it would sort all remaining rows for each step.
	readRows: `SELECT seq, id, CASE WHEN seq > $2 THEN data END FROM rescind_log
		WHERE cluster = $1 AND seq >= (SELECT $2::bigint) AND ` + sqldb.PostgresIsPrimary + `
		ORDER BY seq LIMIT (SELECT ` + stepText + `)`,
	firstRow: `SELECT COALESCE(MIN(seq), 0) FROM rescind_log WHERE cluster = $1 HAVING ` + sqldb.PostgresIsPrimary,
	deleteRows: `DELETE FROM rescind_log WHERE cluster = $1 AND seq <= $2
		AND EXISTS (SELECT FROM rescind_log WHERE cluster = $1 AND seq = $3 AND id = $4)`,

	registerPeer: `INSERT INTO rescind_peers (cluster, node, data, expires)
		SELECT cluster, $2::bigint, $3::bytea, ` + sqldb.PostgresNow + ` + $4
		FROM rescind_clusters WHERE cluster = $1 AND key_check = $5
		ON CONFLICT (cluster, node) DO UPDATE SET data = excluded.data, expires = excluded.expires`,
	renewPeer: `UPDATE rescind_peers SET data = $3, expires = ` + sqldb.PostgresNow + ` + $4
		WHERE cluster = $1 AND node = $2 AND expires > ` + sqldb.PostgresNow,
	readPeers:     postgresReadPeers,
	readPeersFrom: postgresReadPeers + ` AND node >= $2 ORDER BY node LIMIT (SELECT ` + peersPageText + `)`,
	readSomePeers: postgresReadPeers + ` AND node IN (` + nodeParameters() + `)`,
	deletePeer:    `DELETE FROM rescind_peers WHERE cluster = $1 AND node = $2`,
	deletePeers:   `DELETE FROM rescind_peers WHERE cluster = $1 AND (node = $2 OR expires < ` + sqldb.PostgresNow + `)`,

	insertClaims: postgresInsertClaims + `DO NOTHING` + sqldb.PostgresDurably,
	raiseClaims: postgresInsertClaims + `DO UPDATE
		SET value = excluded.value, nonce = excluded.nonce, expires = GREATEST(held.expires, excluded.expires)
		WHERE held.value < excluded.value` + sqldb.PostgresDurably,
	readClaims:    `SELECT digest, value, nonce FROM rescind_claims` + postgresOfDigests + sqldb.PostgresIsPrimary,
	releaseClaims: `DELETE FROM rescind_claims` + postgresOfDigests + `nonce = $3`,
	lowerClaims:   `UPDATE rescind_claims SET value = value - 1, nonce = 0` + postgresOfDigests + `nonce = $3`,
	// The array makes the server look up each digest, whereas IN would let it join all expired rows. The outer test of
	// the expiry spares a claim that has just been raised, and IS TRUE keeps that test from choosing the index.
	deleteClaims: `DELETE FROM rescind_claims WHERE cluster = $1 AND (expires < $2) IS TRUE AND digest = ANY (ARRAY(
		SELECT digest FROM rescind_claims WHERE cluster = $1 AND expires < LEAST($2, ` + sqldb.PostgresNow + `)
		ORDER BY expires LIMIT (SELECT ` + stepText + `)))`,

	readKey: `SELECT secret FROM rescind_keys WHERE cluster = $1 AND ` + sqldb.PostgresIsPrimary,
	insertKey: `INSERT INTO rescind_keys (cluster, secret) SELECT $1::text, $2::text WHERE $3::bigint = 1
		ON CONFLICT (cluster) DO NOTHING` + sqldb.PostgresDurably,
	replaceKey: `INSERT INTO rescind_keys (cluster, secret)
		SELECT cluster, $2::text FROM rescind_clusters WHERE cluster = $1 AND key_check = $3
		ON CONFLICT (cluster) DO UPDATE SET secret = excluded.secret` + sqldb.PostgresDurably,

	readSettings: `SELECT issuer, lifetime_ms, fingerprints, claims FROM rescind_settings
		WHERE cluster = $1 AND ` + sqldb.PostgresIsPrimary + ` ORDER BY issuer`,
	insertSettings: `INSERT INTO rescind_settings (cluster, issuer, lifetime_ms, fingerprints, claims)
		VALUES ($1, $2, $3, $4, $5) ON CONFLICT (cluster, issuer) DO NOTHING`,
	replaceSettings: `UPDATE rescind_settings SET lifetime_ms = $3, fingerprints = $4, claims = $5
		WHERE cluster = $1 AND issuer = $2 AND claims = $6`,

	insertCutover: `INSERT INTO rescind_peers (cluster, node, data, expires)
		SELECT ` + cutoverName + `, subid::bigint, '', 0 ` + fromSubscriptions + `
		ON CONFLICT (cluster, node) DO NOTHING`,
}
