package sqllog

import (
	"encoding/hex"
	"regexp"
	"strconv"
	"strings"
)

// statement names what a dialect must be able to do. The argument $1 is always the cluster's name, and the comments
// list the further arguments and the columns of the result. Times are by the database's clock, and in Unix seconds
// unless the comment says otherwise.
//
// A query returns no row from a server that refuses writes, because such a server may lack the latest logouts.
type statement int

const (
	createTables  statement = iota
	readCluster             // -> format, id, key check, clock, now
	insertCluster           // format, id, key check, clock; conflicts with an existing row
	saveClock               // clock

	appendRow  // id, data; inserts at the highest number plus one, or conflicts
	readRows   // from -> number, id, data; at most one step, in order; the row numbered from has no data
	firstRow   // -> the lowest number, or 0
	deleteRows // up to, anchor's number, anchor's id; deletes nothing unless the anchor exists

	registerPeer // node, data, lifetime
	readPeers    // -> node, data, now in milliseconds; only unexpired rows
	deletePeers  // node; deletes that row and the expired ones

	insertClaim  // digest, value, nonce, expiry; conflicts with an existing row
	raiseClaim   // digest, value, nonce, expiry; changes only a row with a lower value
	readClaim    // digest -> value, nonce
	releaseClaim // digest, nonce; deletes only the row with that nonce
	lowerClaim   // digest, nonce; lowers the value of the row with that nonce by one, and clears the nonce
	deleteClaims // before; deletes at most one step of the rows that have expired both then and now

	statementCount
)

// step limits the rows that one statement reads or deletes.
const step, stepText = 512, "512"

// dialect is the SQL of one kind of database.
type dialect struct {
	create       []string
	statements   map[statement]string
	usesLiterals bool

	isPrimary string // This condition holds if the connection's statements can write, and commit by themselves.
	home      string // This query returns the quoted schema that holds the tables, or else the default one.

	// unsafeSetting is a query for the name of a setting with which a crash loses commits. It returns "" if there is
	// none.
	unsafeSetting string

	// lastRow, if it is set, is a query for the highest number in the log. The statement appendRow then takes that
	// number as a further argument, and conflicts unless it is still the highest.
	lastRow string

	// access, if it is set, is a query for the fields of tableAccess.
	access string
}

var tableName = regexp.MustCompile(`\brescind_(clusters|log|peers|claims)\b`)

// in returns d with the tables' schema in each statement, because the application may change a connection's default.
func (d *dialect) in(schema string) *dialect {
	qualify := func(text string) string {
		return tableName.ReplaceAllStringFunc(text, func(name string) string { return schema + "." + name })
	}
	in := new(*d)
	in.lastRow = qualify(d.lastRow)
	in.access = qualify(d.access)

	in.create = nil
	for _, text := range d.create {
		in.create = append(in.create, qualify(text))
	}
	in.statements = map[statement]string{}
	for s, text := range d.statements {
		in.statements[s] = qualify(text)
	}
	return in
}

// bind returns the text and the parameters of a statement. Each argument is an int64 or a []byte, so a literal consists
// of digits and needs no escaping.
func (d *dialect) bind(text, cluster string, args []any) (_ string, parameters []any) {
	if !d.usesLiterals {
		return text, append([]any{cluster}, args...)
	}
	args = append([]any{[]byte(cluster)}, args...)
	parts := strings.Split(text, "$")
	b := []byte(parts[0])
	for _, part := range parts[1:] {
		arg := args[part[0]-'1']
		if data, ok := arg.([]byte); ok {
			b = append(hex.AppendEncode(append(b, "X'"...), data), '\'')
		} else {
			b = strconv.AppendInt(b, arg.(int64), 10)
		}
		b = append(b, part[1:]...)
	}
	return string(b), nil
}
