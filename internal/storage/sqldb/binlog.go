package sqldb

import "strings"

// With binlog_format=STATEMENT, the server copies each write that a standby might replay differently into its error
// log, with all values. A write that tests MySQLCommits is of that kind.

// askForLogFormat returns whether the binary log holds statements.
const askForLogFormat = `SELECT @@log_bin AND @@binlog_format = 'STATEMENT' FROM DUAL WHERE ` + asksForLastID

// mysqlIsReplaying holds where a standby replays a statement of its source, as it does if the format has changed to
// STATEMENT since the first contact. MariaDB gives that session the source's ID. MySQL, which alone runs the comment,
// gives it the source's GTID, or ANONYMOUS.
const mysqlIsReplaying = `@@server_id <> @@global.server_id /*!50700 OR @@gtid_next NOT LIKE 'AUTOMATIC%' */`

// withoutCommitTests removes the conditions that mustTestCommitsApart leaves to a statement of their own.
var withoutCommitTests = strings.NewReplacer(MySQLCommitsAtPrimary, "TRUE", MySQLCommits, "TRUE")

// mustTestCommitsApart reports whether a write must leave MySQLCommits to a statement of its own. That costs a round
// trip. A write of the cluster key always pays it, because the format can change while a replica runs.
func (s *Server) mustTestCommitsApart(write string) bool {
	mayLeak := s.logsStatements || strings.Contains(write, "rescind_keys")
	return mayLeak && strings.Contains(write, MySQLCommits)
}
