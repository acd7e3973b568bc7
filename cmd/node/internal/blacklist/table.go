package blacklist

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// table reads rows of fields. A list is a table with one column and no header.
type table struct {
	lines     *lines
	opts      *Options
	separator string
	header    []string // nil if there is none
	width     int      // how many fields a row has
	columns   columns
	notes     []string
}

var (
	separatorHint = regexp.MustCompile(`^"?(?i:sep)=(.)"?[,;\t]*$`)
	verticalRow   = regexp.MustCompile(`^(-\[ RECORD \d+ \]|\*+ \d+\. row \*+)`)
	scanCursor    = regexp.MustCompile(`^1\) "(\d+)"\s*$`)
	sqlStatement  = regexp.MustCompile(`(?i)^\s*((insert|replace) (\w+ ){0,2}into ("[^"]+"|\S+) *(\(|values|$)|` +
		`create table (if not exists )?("[^"]+"|\S+) *(\(|$)|insert \[|copy .* from stdin|` +
		`-- (mysql|mariadb|postgresql database) dump)`)
)

// newTable finds the separator, the header and the columns, and leaves lines at the first row.
func newTable(lines *lines, opts *Options) (*table, error) {
	t := &table{lines: lines, opts: opts, width: 1}
	candidates, err := t.readPreamble()
	if err != nil {
		return nil, err
	}
	hasHeader, err := t.findHeader(candidates)
	if err != nil {
		return nil, err
	}
	if hasHeader {
		t.columns, err = chooseColumns(t.header, opts)
	} else if first, ok := t.firstRow(); ok {
		if t.columns, err = t.withoutHeader(first, candidates); err == nil {
			err = t.checkUnknownHeader(first)
		}
	} else {
		return t, nil
	}
	if err != nil {
		return nil, err
	}
	t.notes = append(t.notes, t.columns.describe(t.header)...)
	return t, nil
}

// readPreamble consumes what a tool writes before the table, and returns the separators that remain possible.
func (t *table) readPreamble() ([]string, error) {
	first, _ := t.firstRow()
	for i := range lookAhead {
		if next, _ := t.lines.peek(i); sqlStatement.MatchString(next.text) {
			return nil, errors.New("the file is an SQL dump; export the table as CSV with a header, such as with " +
				"psql --csv, mysql --batch or sqlite3 -header -csv")
		}
	}
	second, _ := t.lines.peek(1)
	if verticalRow.MatchString(first.text) {
		return nil, errors.New("the file has one line for each field; export it again with one line for each row")
	}
	if hint := separatorHint.FindStringSubmatch(first.text); hint != nil {
		t.lines.skip(1)
		return hint[1:], nil
	}
	if cursor := scanCursor.FindStringSubmatch(first.text); cursor != nil && isScanPage(second.text) {
		if cursor[1] != "0" {
			return nil, errors.New("the file is only one page of a SCAN; export all keys with redis-cli --scan")
		}
		t.lines.skip(1)
	}
	return separators, nil
}

func isScanPage(text string) bool {
	rest, ok := strings.CutPrefix(text, "2) ")
	return ok && (itemNumber.MatchString(strings.TrimSpace(rest)) || isDecoration(rest))
}

// firstRow skips decoration and returns the line after it, without taking that line.
func (t *table) firstRow() (line, bool) {
	for {
		first, ok := t.lines.peek(0)
		if !ok || !isDecoration(first.text) {
			return first, ok
		}
		t.lines.skip(1)
	}
}

// withoutHeader returns the columns of a list, or of a table whose columns the options give by position.
func (t *table) withoutHeader(first line, candidates []string) (columns, error) {
	for _, separator := range candidates {
		fields, _ := split(first.text, separator)
		if len(fields) > 1 && (t.opts.IDColumn != "" || t.isRowOfTable(separator)) {
			t.separator, t.width = separator, len(fields)
			break
		}
	}
	if t.width > 1 && t.opts.IDColumn == "" {
		return columns{}, fmt.Errorf("line %d has %d columns, but no header names a column such as jti or token; "+
			"choose the column by its name or position, such as --id-column 1", first.number, t.width)
	}
	return positionalColumns(t.width, t.opts)
}

// isRowOfTable reports whether separator divides both of the first two lines into fields. A comma in a title and the
// bar in a subject such as auth0|7 are not separators.
func (t *table) isRowOfTable(separator string) bool {
	for i := range 2 {
		next, ok := t.lines.peek(i)
		if fields, _ := split(next.text, separator); ok && !isDecoration(next.text) {
			if len(fields) == 1 || fields[1] == "" && len(fields) == 2 || separator == "|" && isSubject(next.text, t.opts) {
				return false
			}
		}
	}
	return true
}

// subjectWithBar matches the subjects of Auth0, which start with the name of a provider.
var subjectWithBar = regexp.MustCompile(`^"?[a-z][a-z\d-]*(\|[\w.@+=-]+){1,2}"?$`)

func isSubject(text string, opts *Options) bool {
	return opts.Scope == "sub" && subjectWithBar.MatchString(strings.TrimSpace(text))
}

func (t *table) next() (Row, error) {
	for {
		next, err := t.lines.take()
		switch {
		case err != nil:
			return Row{}, err
		case next.tooLong:
			return Row{Number: next.number, Err: errLongLine}, nil
		case isDecoration(next.text):
			continue
		}
		fields := t.fieldsOf(next.text)
		if filled(fields) == 0 || slices.Equal(fields, t.header) { // Joined exports repeat the header.
			continue
		}
		row := Row{Number: next.number, Err: t.checkWidth(next.text, fields)}
		if row.Err == nil {
			row.Request, row.Err = t.columns.request(fields, t.opts)
		}
		return row, nil
	}
}

// fieldsOf splits the row that starts with text. It takes further lines only if they complete a quoted field and
// the row, so that a stray quote costs no other row.
func (t *table) fieldsOf(text string) []string {
	fields, open := split(text, t.separator)
	for i := 0; open && i < lookAhead && len(text) < maxLine; i++ {
		next, ok := t.lines.peek(i)
		if !ok || next.tooLong {
			break
		}
		text += "\n" + next.text
		var joined []string
		if joined, open = split(text, t.separator); !open && len(joined) == t.width && isQuotedOverLines(joined) {
			t.lines.skip(i + 1)
			return joined
		}
	}
	return fields
}

// isQuotedOverLines reports whether every field with a line break was properly quoted. split leaves the opening
// quote on a field that was not.
func isQuotedOverLines(fields []string) bool {
	return !slices.ContainsFunc(fields, func(f string) bool {
		return strings.HasPrefix(f, `"`) && strings.Contains(f, "\n")
	})
}

// checkWidth returns an error if the fields of a row may have slipped into other columns. Missing or extra empty
// fields at the end of a row are allowed, because spreadsheets write both.
func (t *table) checkWidth(text string, fields []string) error {
	switch {
	case len(fields) > t.width && filled(fields[t.width:]) > 0, len(fields) < t.width && t.separator == aligned:
		return fmt.Errorf("the row has %d fields, but the table has %d columns; export it as CSV with quotes",
			len(fields), t.width)
	case len(fields) > 1 || t.columns.scopeName == "sub" && strings.HasPrefix(text, `"`):
		return nil
	case strings.ContainsAny(fields[0], "\t,;") || strings.Contains(fields[0], "|") && !t.mayHaveBar():
		return errors.New("the line has a separator that the first line lacks; put one entry on each line, or " +
			"quote a subject that contains one")
	}
	return nil
}

func (t *table) mayHaveBar() bool { return t.columns.scopeName == "sub" }
