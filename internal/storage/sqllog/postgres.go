package sqllog

// PostgresDDL creates the tables in PostgreSQL. Its last statement takes them away from the roles in which Supabase and
// PostgREST run requests from the web.
const PostgresDDL = `CREATE TABLE IF NOT EXISTS rescind_clusters (cluster text PRIMARY KEY,
  format int NOT NULL, id bigint NOT NULL, key_check bytea NOT NULL, clock bytea NOT NULL);
CREATE TABLE IF NOT EXISTS rescind_log (cluster text, seq bigint,
  id bigint NOT NULL, data bytea NOT NULL, PRIMARY KEY (cluster, seq));
CREATE TABLE IF NOT EXISTS rescind_peers (cluster text, node bigint,
  data bytea NOT NULL, expires bigint NOT NULL, PRIMARY KEY (cluster, node));
CREATE TABLE IF NOT EXISTS rescind_claims (cluster text, digest bytea,
  value bigint NOT NULL, nonce bigint NOT NULL, expires bigint NOT NULL, PRIMARY KEY (cluster, digest));
CREATE INDEX IF NOT EXISTS rescind_claims_expires ON rescind_claims (cluster, expires);
DO $$ DECLARE web regrole; BEGIN
  FOR web IN ` + postgresWebRoles + `
  LOOP
    EXECUTE 'REVOKE ALL ON rescind_clusters, rescind_log, rescind_peers, rescind_claims FROM ' || web;
  END LOOP;
END $$;
`

// postgresWebRoles finds the usual roles of the web by name. It finds the others as those into which PostgREST's own
// role can switch, except for trusted ones such as Supabase's service_role.
const postgresWebRoles = `SELECT oid FROM pg_roles WHERE rolname <> current_user AND NOT (rolsuper OR rolbypassrls)
    AND (rolname IN ('anon', 'anonymous', 'authenticated', 'web_anon')
      OR oid IN (SELECT roleid FROM pg_auth_members WHERE member = to_regrole('authenticator')))`

const (
	postgresNow       = `extract(epoch FROM now())::bigint`
	postgresNowMillis = `(extract(epoch FROM clock_timestamp()) * 1000)::bigint`

	// A standby reports every transaction as read-only.
	postgresIsPrimary = `current_setting('transaction_read_only') = 'off'`

	// postgresDurably makes the statement's own transaction commit synchronously, if the server or the role has turned
	// that off. It leaves a stricter level and the connection as they are.
	postgresDurably = ` RETURNING CASE current_setting('synchronous_commit')
			WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END`
)

// Each insert names its conflict target, and so fails while the table lacks its primary key. That is deliberate:
// pg_restore adds the key last, and would fail if replicas had inserted rows with duplicate numbers meanwhile.
var postgres = &dialect{
	// One block is atomic, so the web never gets a table.
	create:    []string{"DO $create$ BEGIN\n" + PostgresDDL + "END $create$"},
	isPrimary: postgresIsPrimary,
	home: `SELECT COALESCE((SELECT relnamespace::regnamespace::text FROM pg_class
		WHERE oid = to_regclass('rescind_log')), quote_ident(current_schema()))`,
	unsafeSetting: `SELECT CASE current_setting('fsync') WHEN 'off' THEN 'fsync' ELSE '' END`,

	// The grantee 0 is PUBLIC.
	access: `WITH web AS (` + postgresWebRoles + `)
		SELECT format('%s.%I', relnamespace::regnamespace, relname), relrowsecurity,
			EXISTS (SELECT FROM pg_policy WHERE polrelid = t.oid),
			COALESCE((SELECT string_agg(DISTINCT web.oid::regrole::text, ', ') FROM web, aclexplode(relacl)
				WHERE grantee = web.oid AND grantee <> relowner), ''),
			COALESCE((SELECT string_agg(DISTINCT quote_literal(pg_get_userbyid(web.oid)), ', ')
				FROM web, aclexplode(relacl) WHERE grantee <> relowner AND grantee NOT IN (SELECT oid FROM web)
				AND CASE WHEN grantee = 0 THEN true ELSE pg_has_role(web.oid, grantee, 'USAGE') END), '')
		FROM pg_class AS t WHERE oid IN (to_regclass('rescind_clusters'), to_regclass('rescind_log'),
			to_regclass('rescind_peers'), to_regclass('rescind_claims')) ORDER BY relname`,

	statements: map[statement]string{
		readCluster: `SELECT format, id, key_check, clock, ` + postgresNow + ` FROM rescind_clusters
			WHERE cluster = $1 AND ` + postgresIsPrimary,
		insertCluster: `INSERT INTO rescind_clusters (cluster, format, id, key_check, clock) VALUES ($1, $2, $3, $4, $5)
			ON CONFLICT (cluster) DO NOTHING`,
		saveClock: `UPDATE rescind_clusters SET clock = $2 WHERE cluster = $1`,

		appendRow: `INSERT INTO rescind_log (cluster, seq, id, data)
			SELECT $1::text, COALESCE(MAX(seq), 0) + 1, $2::bigint, $3::bytea FROM rescind_log WHERE cluster = $1::text
			ON CONFLICT (cluster, seq) DO NOTHING` + postgresDurably,
		// The subqueries hide both numbers from the planner. It would otherwise plan each read again, and in a table without
		// statistics it would sort all remaining rows for each step.
		readRows: `SELECT seq, id, CASE WHEN seq > $2 THEN data END FROM rescind_log
			WHERE cluster = $1 AND seq >= (SELECT $2::bigint) AND ` + postgresIsPrimary + `
			ORDER BY seq LIMIT (SELECT ` + stepText + `)`,
		firstRow: `SELECT COALESCE(MIN(seq), 0) FROM rescind_log WHERE cluster = $1 HAVING ` + postgresIsPrimary,
		deleteRows: `DELETE FROM rescind_log WHERE cluster = $1 AND seq <= $2
			AND EXISTS (SELECT FROM rescind_log WHERE cluster = $1 AND seq = $3 AND id = $4)`,

		registerPeer: `INSERT INTO rescind_peers (cluster, node, data, expires) VALUES ($1, $2, $3, ` + postgresNow + ` + $4)
			ON CONFLICT (cluster, node) DO UPDATE SET data = excluded.data, expires = excluded.expires`,
		readPeers: `SELECT node, data, ` + postgresNowMillis + ` FROM rescind_peers
			WHERE cluster = $1 AND expires > ` + postgresNow + ` AND ` + postgresIsPrimary,
		deletePeers: `DELETE FROM rescind_peers WHERE cluster = $1 AND (node = $2 OR expires < ` + postgresNow + `)`,

		insertClaim: `INSERT INTO rescind_claims (cluster, digest, value, nonce, expires) VALUES ($1, $2, $3, $4, $5)
			ON CONFLICT (cluster, digest) DO NOTHING` + postgresDurably,
		raiseClaim: `UPDATE rescind_claims SET value = $3, nonce = $4, expires = GREATEST(expires, $5)
			WHERE cluster = $1 AND digest = $2 AND value < $3` + postgresDurably,
		readClaim:    `SELECT value, nonce FROM rescind_claims WHERE cluster = $1 AND digest = $2 AND ` + postgresIsPrimary,
		releaseClaim: `DELETE FROM rescind_claims WHERE cluster = $1 AND digest = $2 AND nonce = $3`,
		lowerClaim: `UPDATE rescind_claims SET value = value - 1, nonce = 0
			WHERE cluster = $1 AND digest = $2 AND nonce = $3`,
		deleteClaims: `DELETE FROM rescind_claims WHERE cluster = $1 AND expires < $2 AND digest IN (
			SELECT digest FROM rescind_claims WHERE cluster = $1 AND expires < LEAST($2, ` + postgresNow + `)
			LIMIT ` + stepText + `)`,
	},
}
