package sqldb

import "strings"

// A query returns no rows if there are none, and also if the server is not the primary. Asking the server about its
// role afterwards does not tell these apart: the server may have been promoted meanwhile, and a pooler may send the
// question to another server. So one statement must show both the role and the absence.

// maxRereads bounds how often a query is repeated because its rows exist after all.
const maxRereads = 2

// existenceOf returns a statement whose one row says whether query has rows. Only a primary returns that row. The
// result is "" for a query that does not ask for a primary.
func (s *Server) existenceOf(query string) string {
	isPrimary := s.choose(SQL{Postgres: PostgresIsPrimary, MySQL: MySQLIsPrimary})
	if !strings.Contains(query, isPrimary) {
		return ""
	}

	// The role is read only once, because MySQL's can change during a statement.
	exists := `SELECT EXISTS (` + strings.ReplaceAll(query, isPrimary, "TRUE") + `)`
	return exists + s.choose(SQL{Postgres: ` WHERE `, MySQL: ` FROM DUAL WHERE `}) + isPrimary
}

// read runs the statement as a query. It returns no rows only if a primary has confirmed that there are none.
func (s *statement) read(c *call, args, columns []any, each func() error) (int, error) {
	text, parameters := s.server.bind(s.text, args)
	for range 1 + maxRereads {
		rows, err := c.query(text, parameters, columns, each)
		if err != nil || rows > 0 {
			return rows, err
		}
		if exists, err := s.hasRows(c, args); err != nil || !exists {
			return 0, err
		}
	}
	return 0, ErrReadOnly // A proxy keeps sending the query to a standby.
}

// hasRows reports whether the primary has rows for the statement. It returns ErrReadOnly from any other server.
func (s *statement) hasRows(c *call, args []any) (bool, error) {
	if s.existence == "" {
		return false, s.server.checkPrimary(c)
	}

	var exists bool
	text, parameters := s.server.bind(s.existence, args)
	answers, err := c.query(text, parameters, []any{&exists}, nil)
	if err == nil && answers == 0 {
		return false, ErrReadOnly
	}
	return exists, err
}
