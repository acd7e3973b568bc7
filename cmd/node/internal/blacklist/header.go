package blacklist

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// candidate is a line that names a known column, and so may be the header. A row of data can do so too, as in
// "4f0c2a9e,refresh_token". Dropping such a row would leave its token valid, so a line is taken for the header or for
// a title only if it cannot be data. If the file allows both readings, the import stops.
type candidate struct {
	at        int // how many lines are above it
	number    int
	separator string
	fields    []string
	score     int
	below     [][]string // the rows that follow it, as far as they were read
}

// findHeader consumes the header and the titles above it, and reports whether there is a header.
func (t *table) findHeader(separators []string) (bool, error) {
	c := t.bestCandidate(separators)
	if c.score == 0 {
		return false, nil
	}
	proven := c.score > 1 || c.labelsValues()
	for i := range c.at {
		switch above, _ := t.lines.peek(i); {
		case c.isTitle(above, t.opts.Scope):
		case !proven:
			return false, nil
		default:
			return false, fmt.Errorf("line %d seems to be the header, but line %d above it may be data; remove that "+
				"line if it is a title, or move the header to the top", c.number, above.number)
		}
	}
	if _, unsure := c.unknownIdentifier(t.opts); unsure || !proven && len(c.below) == 0 && filled(c.fields) > 1 {
		return false, unclearHeader(c.number)
	}
	if c.at > 0 {
		t.notes = append(t.notes, fmt.Sprintf("line %d is the header; the lines above it are ignored", c.number))
	}
	t.lines.skip(c.at + 1)
	t.separator, t.header, t.width = c.separator, c.fields, len(c.fields)
	return true, nil
}

func unclearHeader(number int) error {
	return fmt.Errorf("line %d may be a header or data; if it is a header, give --id-column the name of the column, "+
		"and otherwise add a header above it that calls the identifier jti, token, sid or sub", number)
}

// bestCandidate returns the line with the most known column names that does not look like data.
func (t *table) bestCandidate(separators []string) (best candidate) {
	for i := range lookAhead {
		next, ok := t.lines.peek(i)
		if !ok {
			break
		}
		for _, separator := range append(slices.Clip(separators), oneColumn) {
			c := candidate{at: i, number: next.number, separator: separator}
			c.fields, _ = split(next.text, separator)
			if len(c.fields) == 1 && (separator != oneColumn || itemNumber.MatchString(next.text)) {
				continue
			}
			if c.score = headerScore(c.fields, t.opts); c.score <= best.score {
				continue
			}
			if c.below = t.rowsBelow(i, separator, c.fields); !c.isData(t.opts) {
				best = c
			}
		}
	}
	return best
}

// rowsBelow returns the fields of the rows after line at, as peek counts, except those that repeat header.
func (t *table) rowsBelow(at int, separator string, header []string) (rows [][]string) {
	for i := at + 1; i <= lookAhead; i++ {
		next, ok := t.lines.peek(i)
		if !ok {
			break
		}
		fields, _ := split(next.text, separator)
		if !isDecoration(next.text) && filled(fields) > 0 && !slices.Equal(fields, header) {
			rows = append(rows, fields)
		}
	}
	return rows
}

// headerScore says how much fields look like a header. It is 0 if they name no known column.
func headerScore(fields []string, opts *Options) (score int) {
	for _, field := range fields {
		if isNamed(field, opts.IDColumn) {
			score += len(roles)
		} else if r := roleOf(field); r != "" && r != roleRevoked { // "Revoked" is a likely title
			score++
		}
	}
	return score
}

// isData reports whether the line is a row of data. It is if a field looks like a value, or if its known column names
// stand in columns whose other rows mostly hold such names too.
func (c *candidate) isData(opts *Options) bool {
	if slices.ContainsFunc(c.fields, func(field string) bool { return isNamed(field, opts.IDColumn) }) {
		return false
	}
	if id, unknown := c.unknownIdentifier(opts); unknown && !word.MatchString(id) {
		return true
	}
	isKnown := func(field string) bool { return roleOf(field) != "" }
	labels := 0
	for i, field := range c.fields {
		switch r := roleOf(field); {
		case r == "" && isValue(field):
			return true
		case r == "" || r == roleRevoked:
		case r == roleScope || r == roleReason || !mostly(c.below, i, isKnown):
			labels++
		}
	}
	return labels == 0
}

// labelsValues reports whether a known name stands above values, which a word in a row of data would not.
func (c *candidate) labelsValues() bool {
	for i, field := range c.fields {
		if roleOf(field) != "" && mostly(c.below, i, isValue) {
			return true
		}
	}
	return false
}

// unknownIdentifier returns the field that the user has chosen by position, if it is no known name and nothing else
// shows that the line is a header.
func (c *candidate) unknownIdentifier(opts *Options) (string, bool) {
	position, err := findColumn(c.fields, "", opts.IDColumn)
	if !isDigits(opts.IDColumn) || err != nil {
		return "", false
	}
	return c.fields[position-1], roleOf(c.fields[position-1]) == "" && !c.labelsValues()
}

// titleWord matches a title of one word. Any other word may be an identifier.
var titleWord = regexp.MustCompile(`(?i)list|revo[kc]|token|export|report|sheet|table|^(title|date|source)$|:$`)

var hasWord = regexp.MustCompile(`\pL{4}`)

// isTitle reports whether a line above the header cannot be one of its rows.
func (c *candidate) isTitle(above line, scope string) bool {
	fields, _ := split(above.text, c.separator)
	first := cmp.Or(fields...)
	start, rest, hasBlank := strings.Cut(first, " ")
	switch {
	case above.tooLong || strings.Contains(above.text, "eyJ"):
		return false
	case first == "" || strings.HasPrefix(first, "#") || isDecoration(above.text):
		return true
	case containsUUID.MatchString(above.text):
		return false
	case isValue(start): // A title may start with a date, as in "2026-12 logouts".
		return filled(fields) == 1 && !strings.ContainsFunc(start, unicode.IsLetter) && hasWord.MatchString(rest)
	case !hasBlank:
		return titleWord.MatchString(first) && (roleOf(first) == "" || filled(fields) == 1)
	}
	// Only a subject can have a blank, so a full row of words is data only in a list of those.
	mayBeSubject := !namesTokens(scope) && !slices.Contains(c.fields, scope)
	return titleWord.MatchString(first) || filled(fields) < filled(c.fields) || filled(fields) == 1 && !mayBeSubject
}

// word matches a name as people write it, and hardly any random identifier.
var word = regexp.MustCompile(`^(\p{Lu}?\p{Ll}{2,}|\p{Lu}{2,}|Id|[ _.-])+$`)

// checkUnknownHeader returns an error if the first row of a table without a known header has a word where the others
// have values. Revoking a header such as "username" could log a user out.
func (t *table) checkUnknownHeader(first line) error {
	fields, _ := split(first.text, t.separator)
	below, id := t.rowsBelow(0, t.separator, fields), t.columns.id-1
	if len(fields[id]) <= 24 && word.MatchString(fields[id]) && !strings.Contains(fields[id], " ") &&
		mostly(below, id, isValue) {
		return unclearHeader(first.number)
	}
	return nil
}

// valueForm matches a token, an address, a number, a time and most random identifiers, but hardly any column's name.
var valueForm = regexp.MustCompile(`eyJ|.@|^[^\pL]*\d[^\pL]*$|\d\D+\d|\d{4}`)

func isValue(field string) bool { return valueForm.MatchString(field) }

// mostly reports whether more than half of the fields in column i, from 0, pass test. Null fields do not count.
func mostly(rows [][]string, i int, test func(string) bool) bool {
	lead := 0
	for _, fields := range rows {
		switch {
		case i >= len(fields) || isNull(fields[i]):
		case test(fields[i]):
			lead++
		default:
			lead--
		}
	}
	return lead > 0
}

// filled counts the fields that are not empty.
func filled(fields []string) (n int) {
	for _, field := range fields {
		if field != "" {
			n++
		}
	}
	return n
}
