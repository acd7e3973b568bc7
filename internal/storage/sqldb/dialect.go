package sqldb

import (
	"context"
	"database/sql"
	"fmt"
	"regexp"
	"strings"
)

// SQL is one statement in both dialects. In both, its parameters are $1, $2 and so on. A statement with parameters must
// contain no other dollar sign. An argument is an int64, a []byte, a string, a List or a Table.
type SQL struct{ Postgres, MySQL string }

// These are parts of statements.
const (
	// PostgresIsPrimary and MySQLIsPrimary hold if the connection's statements can write, and commit by themselves. A
	// standby of PostgreSQL reports every transaction as read-only. @@read_only is a number or a word, depending on the
	// server, so it is compared as text. The last part of each steers a proxy; see mark.go. The pool adds the condition
	// of its topology to MySQLIsPrimary.
	PostgresIsPrimary = `current_setting('transaction_read_only') = 'off' AND ` + namesCatalog
	MySQLIsPrimary    = mysqlIsWritable + ` AND ` + MySQLCommits + ` AND ` + asksForLastID
	mysqlIsWritable   = `CONCAT(@@read_only) IN ('0', 'OFF') AND @@innodb_read_only = 0`

	// MySQLCommits is the part of MySQLIsPrimary that a write may test. With statement-based replication, a read-only
	// standby runs the write too, and must not skip it. An INSERT with VALUES skips itself by a NULL in a column that
	// allows none.
	MySQLCommits = `@@autocommit = 1`

	// MySQLCommitsAtPrimary is MySQLCommits for a write that must also stay off a former primary. A read-only server
	// refuses writes by itself, but not those of an account with a right such as SUPER. The write returns ErrReadOnly
	// on a read-only server, or if autocommit is off. Like a query, it also fails while reads and writes reach different
	// servers.
	//
	// EXP(1000) raises the error mysqlOverflow. A write that merely skipped itself could enter a binary log of
	// statements, and a standby would then carry it out. The final MySQLCommits still applies if mysqlIsReplaying
	// holds by mistake.
	MySQLCommitsAtPrimary = `EXP(IF(` + mysqlMayWrite + `, 0, 1000)) > 0 AND ` + MySQLCommits
	mysqlMayWrite         = `(` + mysqlIsWritable + ` AND ` + MySQLCommits + `) OR ` + mysqlIsReplaying
	mysqlOverflow         = "1690"

	// PostgresDurably ends a write. It makes the write's own transaction commit synchronously, if the server or the role
	// has turned that off. It leaves a stricter level and the connection as they are.
	PostgresDurably = ` RETURNING CASE current_setting('synchronous_commit')
			WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END`

	// These are the database's time in Unix seconds and milliseconds. UNIX_TIMESTAMP(NOW(3)) would be an hour off when
	// daylight saving time ends.
	PostgresNow       = `extract(epoch FROM now())::bigint`
	PostgresNowMillis = `(extract(epoch FROM clock_timestamp()) * 1000)::bigint`
	MySQLNowMillis    = `TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6)) DIV 1000`
)

// Server describes the database behind a pool. It is immutable.
type Server struct {
	IsPostgres bool   // If this is false, the server is MySQL or MariaDB.
	Name       string // This is the name of the database, and in PostgreSQL also of the tables' schema.

	schema string // The tables are in this quoted schema. It is empty if the statements must not name one.

	takesHints     bool // The server is MySQL 8 or later.
	logsStatements bool // At the first contact, the server had binlog_format=STATEMENT.
}

var (
	askIfPrimary = SQL{
		Postgres: `SELECT 1 WHERE ` + PostgresIsPrimary,
		MySQL:    `SELECT 1 FROM DUAL WHERE ` + MySQLIsPrimary,
	}

	// askForHome returns the database's name, and the quoted schema that holds the tables, or else the default one.
	// It looks through a view, because a migration tool such as pgroll makes views of all tables for each release.
	askForHome = SQL{
		Postgres: `SELECT current_database(), COALESCE((SELECT relnamespace::regnamespace::text FROM pg_class
			WHERE relname = 'rescind_log' AND (oid = to_regclass('rescind_log') OR oid IN (` + behindView + `))
			ORDER BY relkind = 'v' LIMIT 1), quote_ident(current_schema()))`,
		MySQL: "SELECT DATABASE(), CONCAT('`', REPLACE(DATABASE(), '`', '``'), '`')",
	}
)

// behindView finds what rescind_log reads, if that name stands for a view.
const behindView = `SELECT refobjid FROM pg_depend JOIN pg_rewrite AS rule ON rule.oid = objid
	WHERE classid = 'pg_rewrite'::regclass AND ev_class = to_regclass('rescind_log')`

// Server asks the server what it is, once. The driver's type would not show that, because drivers get wrapped.
func (p *Pool) Server(ctx context.Context) (*Server, error) {
	if s := p.server.Load(); s != nil {
		return s, nil
	}
	var found *Server
	err := p.use(p.withValues(ctx), &p.firstContact, false, func(c *call) (err error) {
		found, err = askServer(c)
		return err
	})
	if err != nil {
		return nil, err
	}
	p.server.CompareAndSwap(nil, found)
	return p.server.Load(), nil
}

func askServer(c *call) (*Server, error) {
	var version string
	if _, err := c.query("SELECT version()", nil, []any{&version}, nil); err != nil {
		if unknownFunction.MatchString(err.Error()) {
			return nil, errUnsupported
		}
		return nil, err
	}
	s := &Server{IsPostgres: strings.HasPrefix(version, "PostgreSQL")}
	isMySQL := version != "" && '0' <= version[0] && version[0] <= '9'
	if !s.IsPostgres && !isMySQL {
		return nil, fmt.Errorf("%w (the server is %.40q)", errUnsupported, version)
	}
	if err := s.checkPrimary(c); err != nil {
		return nil, err
	}

	if isMySQL {
		s.takesHints = !strings.Contains(version, "MariaDB") && !strings.HasPrefix(version, "5.")
		// The variable is deprecated, and a server without it logs no statements.
		_, err := c.query(s.mark(askForLogFormat, "", singleServer), nil, []any{&s.logsStatements}, nil)
		if unlessRefused(err) != nil {
			return nil, err
		}
	}

	var name, schema sql.NullString
	ask := s.mark(s.choose(askForHome), "", singleServer)
	if _, err := c.query(ask, nil, []any{&name, &schema}, nil); err != nil {
		return nil, err
	}
	s.Name = name.String
	if s.IsPostgres {
		s.Name += "." + schema.String
	}
	// Without a schema, the first statement fails and names the cause. A dollar sign would be taken for a parameter, and
	// an apostrophe would end a string that names a table.
	if !strings.ContainsAny(schema.String, "$'") {
		s.schema = schema.String
	}
	return s, nil
}

// checkPrimary returns ErrReadOnly unless the connection's statements can write, and commit by themselves.
func (s *Server) checkPrimary(c *call) error {
	rows, err := c.query(s.mark(s.choose(askIfPrimary), "", singleServer), nil, []any{new(int)}, nil)
	if err == nil && rows == 0 {
		return ErrReadOnly
	}
	return err
}

func (s *Server) choose(statement SQL) string {
	if s.IsPostgres {
		return statement.Postgres
	}
	return statement.MySQL
}

// tableName matches the name of one of our tables, unless it already has a schema.
var tableName = regexp.MustCompile(`(^|[^.\w])(` + strings.Join(allTables, "|") + `)\b`)

// firstTable returns the first of our tables that a statement names without a schema, or "".
func firstTable(text string) string {
	if match := tableName.FindStringSubmatch(text); match != nil {
		return match[2]
	}
	return ""
}

// qualify puts the tables' schema before their names, because the application may change a connection's default.
func (s *Server) qualify(text string) string {
	if s.schema == "" {
		return text
	}
	return tableName.ReplaceAllString(text, "${1}"+s.schema+".${2}")
}
