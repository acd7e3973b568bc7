package sqldb

import (
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
)

// List is one argument with several values of one type. It must not be empty. MySQL gets the values with commas between
// them. PostgreSQL gets the text of an array, because drivers differ in how they pass one.
type List []any

var escapeInArray = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// String returns the text of PostgreSQL's array.
func (l List) String() string {
	var entries []string
	for _, value := range l {
		switch value := value.(type) {
		case string:
			entries = append(entries, `"`+escapeInArray.Replace(value)+`"`)
		case []byte:
			entries = append(entries, `\\x`+hex.EncodeToString(value))
		default:
			entries = append(entries, strconv.FormatInt(value.(int64), 10))
		}
	}
	return "{" + strings.Join(entries, ",") + "}"
}

// Table is an argument for MySQL, which has nothing like PostgreSQL's unnest. It becomes a query whose columns are the
// given lists, which must be equally long.
type Table []List

// bind returns the text and the parameters of a statement. With parameters, the MySQL driver would prepare, run and
// close each statement, whereas literals need one round trip. A literal consists of digits, and so needs no escaping.
func (s *Server) bind(text string, args []any) (_ string, parameters []any) {
	if s.IsPostgres || len(args) == 0 {
		parameters = slices.Clone(args)
		for i, arg := range args {
			if list, isList := arg.(List); isList {
				parameters[i] = list.String()
			}
		}
		return text, parameters
	}

	parts := strings.Split(text, "$")
	b := []byte(parts[0])
	for _, part := range parts[1:] {
		rest := strings.TrimLeft(part, "0123456789")
		number, _ := strconv.Atoi(part[:len(part)-len(rest)])
		b = appendLiteral(b, args[number-1])
		b = append(b, rest...)
	}
	return string(b), nil
}

// appendLiteral appends a MySQL literal. A string becomes binary, so that it compares by its bytes.
func appendLiteral(b []byte, arg any) []byte {
	switch arg := arg.(type) {
	case string:
		return appendLiteral(b, []byte(arg))
	case []byte:
		b = hex.AppendEncode(append(b, "X'"...), arg)
		return append(b, '\'')
	case List:
		for i, value := range arg {
			if i > 0 {
				b = append(b, ',')
			}
			b = appendLiteral(b, value)
		}
		return b
	case Table:
		return appendTable(b, arg)
	}
	return strconv.AppendInt(b, arg.(int64), 10)
}

// appendTable names each column, because MySQL would name it after its value, and refuses two equal names.
func appendTable(b []byte, columns Table) []byte {
	for row := range columns[0] {
		if row > 0 {
			b = append(b, " UNION ALL "...)
		}
		separator := "SELECT "
		for i, column := range columns {
			b = appendLiteral(append(b, separator...), column[row])
			b = strconv.AppendInt(append(b, " AS c"...), int64(i), 10)
			separator = ", "
		}
	}
	return b
}
