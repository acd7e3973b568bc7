package sqllog

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"rescind/internal/storage/durable"
)

// unfit is an error that lasts until an operator acts.
type unfit string

func (e unfit) Error() string { return string(e) }

// NeedsOperator reports whether err is more than a database that is slow or unreachable.
func NeedsOperator(err error) bool {
	_, is := errors.AsType[unfit](err)
	return is
}

const (
	errUnsupported unfit = "the database is not PostgreSQL, MySQL or MariaDB; in place of SQLite, set RESCIND_DATA_DIR " +
		"to keep the revocations on the same disk"
	errBadURL unfit = "the driver cannot parse the database's URL; check its form, and percent-encode special " +
		"characters in the password"
	errLogin    unfit = "the database refuses the connection; check the user, the password and the rest of its URL"
	errReadOnly unfit = "the database connection is read-only, or has autocommit off; connect to the primary"
	errRights   unfit = "the database role may not create or use the tables rescind_*; run the DDL in docs/database.md, " +
		"and give the role the rights listed there"
	errTables      unfit = "the tables rescind_* differ from the DDL in docs/database.md; restore their columns and keys"
	errNotReadBack unfit = "this replica cannot read the row that it has written; send all statements to one primary, " +
		"and give the role the rights listed in docs/database.md"
	errOtherKey unfit = "the database holds the revocations of a cluster with this name and another key; use that key. " +
		"Another application, or one whose key is lost, needs its own RESCIND_CLUSTER_NAME. A new name starts an empty " +
		"list, which gives up all logouts, suspensions and uses of one-time tokens. So if the key is lost, change the " +
		"secret that signs the tokens at the same time, and repeat the suspensions"
	errClosed   unfit = "the application has closed the database's pool; close the guard or the node first"
	errPacket   unfit = "a row exceeds the server's max_allowed_packet; raise that setting to at least 1 MiB"
	errNewerKey unfit = "another replica uses a newer cluster key; restart this replica with the latest key file"
	errDamaged  unfit = "a row cannot be decrypted, and no running replica holds its logouts; restore the table, or " +
		"delete the row to give them up"
)

var (
	errNewerFormat = fmt.Errorf("%w: %w", unfit("the tables rescind_* have a newer format"), durable.ErrFormat)

	errConflict = errors.New("another replica was faster")
	errNoTable  = errors.New("a table is missing")
	errNoAnswer = errors.New("the database does not answer in time")
	errBroken   = errors.New("the connection to the database is broken")
	errPooler   = errors.New("a connection pooler breaks the driver's prepared statements; see docs/database.md")
)

// causes maps PostgreSQL's SQLSTATE codes, which have five characters, and MySQL's error numbers, which have four.
var causes = map[error]string{
	errConflict: "23505 40001 40P01 42P07 42710 1062 1213",
	errNoTable:  "42P01 1146",
	errLogin:    "28000 28P01 3D000 42704 1044 1045 1046 1049 1130 1698",
	errReadOnly: "25006 1290 1792 1836",
	errRights:   "42501 3F000 1142 1143",
	errTables:   "42703 42P10 1054",
	errPooler:   "42P05 26000",
	errPacket:   "1153",
	errBroken:   "57P01 57P02 57P05 1053 1927 4031",
}

// This package imports no driver, so it recognises some errors by their text.
var (
	codeInText      = regexp.MustCompile(`\bError (\d{4})\b|SQLSTATE[ =](\w{5})\b`)
	unknownFunction = regexp.MustCompile(`(?i)no such function|not a recognized built-in function|sqlite`)
	unparsable      = regexp.MustCompile(`cannot parse|parse "|connection (info )?string|invalid DSN`)
	refusedLogin    = regexp.MustCompile(
		`authentication failed|no such (database|user)|SSL is not enabled|startup parameter`)
	credentials = regexp.MustCompile(`(?s)://.*@|password=.*`)
)

// classify returns the cause of a driver's error, followed by its text. The result does not wrap the driver's error,
// which may hold the password.
func classify(err error) error {
	if err == nil {
		return nil
	}
	text, code := err.Error(), codeOf(err)
	if code == "" && unparsable.MatchString(text) {
		return errBadURL // The text quotes the URL, and a malformed URL does not show where its password ends.
	}
	text = strings.Join(strings.Fields(credentials.ReplaceAllString(text, "...")), " ")
	for cause, codes := range causes {
		if slices.Contains(strings.Fields(codes), code) {
			return fmt.Errorf("%w (%.300s)", cause, text)
		}
	}
	switch {
	case refusedLogin.MatchString(text): // PgBouncer has one code for all its errors.
		return fmt.Errorf("%w (%.300s)", errLogin, text)
	case text == "sql: database is closed", text == "closed pool": // The second text is pgxpool's.
		return errClosed
	case errors.Is(err, context.DeadlineExceeded):
		return errNoAnswer
	}
	return fmt.Errorf("the database is unavailable: %.300s", text)
}

// classifyAnswer is classify for the result of a statement. An error that the server has not sent means that the
// connection is broken.
func classifyAnswer(err error) error {
	if err != nil && codeOf(err) == "" {
		return fmt.Errorf("%w (%v)", errBroken, classify(err))
	}
	return classify(err)
}

// codeOf returns the SQLSTATE code or the error number that the database has sent, or "".
func codeOf(err error) string {
	if coded, ok := errors.AsType[interface {
		error
		SQLState() string
	}](err); ok {
		return coded.SQLState()
	}
	if fields, ok := errors.AsType[interface { // Older versions of lib/pq lack SQLState.
		error
		Get(field byte) string
	}](err); ok {
		return fields.Get('C')
	}
	if match := codeInText.FindStringSubmatch(err.Error()); match != nil {
		return match[1] + match[2]
	}
	return ""
}
