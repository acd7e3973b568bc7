package blacklist

import (
	"regexp"
	"strconv"
	"strings"
)

// Separators with a meaning of their own.
const (
	oneColumn = ""   // the line is one field
	aligned   = "  " // two or more blanks, as sqlite3 -column writes
)

// separators are tried in this order. A bar after a blank comes before a plain one, because aligned tables do not
// quote a value such as auth0|7.
var separators = []string{"\t", ",", ";", " |", "|", "│", aligned}

// split returns the trimmed fields of a row. open reports that a quoted field does not end on this line. Such a
// field keeps its quotes, and so does a field with text after its closing quote. encoding/csv does not fit here:
// after a stray quote it reads without bound, and loses the rows that it has passed.
func split(text, separator string) (fields []string, open bool) {
	switch separator {
	case oneColumn:
		return []string{unquoteItem(strings.TrimSpace(text))}, false
	case " |", "│":
		text = unframe(text, strings.TrimSpace(separator))
	case aligned:
		text = strings.TrimSpace(text)
	}
	fields = make([]string, 0, 8)
	for more := true; more; {
		if separator == aligned {
			text = strings.TrimLeft(text, " ")
		}
		field, rest, closed := cutQuoted(text)
		if closed && (rest == "" || strings.HasPrefix(rest, separator)) {
			text, more = strings.CutPrefix(rest, separator)
		} else {
			open = open || !closed && strings.HasPrefix(text, `"`)
			field, text, more = strings.Cut(text, separator)
		}
		fields = append(fields, strings.TrimSpace(field))
	}
	return fields, open
}

// cutQuoted reads a CSV field in double quotes from the start of text.
func cutQuoted(text string) (field, rest string, ok bool) {
	text, ok = strings.CutPrefix(strings.TrimLeft(text, " "), `"`)
	for i := 0; ok && i < len(text); i++ {
		switch {
		case text[i] != '"':
		case strings.HasPrefix(text[i:], `""`):
			i++
		default:
			return strings.ReplaceAll(text[:i], `""`, `"`), text[i+1:], true
		}
	}
	return "", "", false
}

// unframe removes the outer bars of a row that mysql or sqlite3 has drawn.
func unframe(text, bar string) string {
	if inner, ok := strings.CutPrefix(text, bar); ok {
		return strings.TrimSuffix(strings.TrimRight(inner, " "), bar)
	}
	return text
}

// itemNumber matches the numbers that redis-cli puts before the items of a reply, which may be nested.
var itemNumber = regexp.MustCompile(`^(\d+[)~] +)+`)

// unquoteItem returns the value of a line that redis-cli has numbered or quoted, or of a CSV row with one field.
func unquoteItem(text string) string {
	if strings.ContainsAny(text, ")~") {
		text = text[len(itemNumber.FindString(text)):]
	}
	if !strings.HasPrefix(text, `"`) {
		return text
	}
	if value, err := strconv.Unquote(text); err == nil {
		return strings.TrimSpace(value)
	}
	if value, rest, ok := cutQuoted(text); ok && rest == "" {
		return strings.TrimSpace(value)
	}
	return text
}

// decoration matches the lines that psql, mysql, sqlite3 and redis-cli print around their rows.
var decoration = regexp.MustCompile(`^\s*(` + strings.Join([]string{
	`[-+|=: ]*(--|==)[-+|=: ]*`, `[─┌┬┐├┼┤└┴┘]+`, "```\\w*",
	`\(\d+ \pL+( affected)?\)`, `\d+ rows? in set.*`, `Empty set.*`, `COPY \d+`, `\\\.`,
	`(\d+\) )?\(empty (array|set|list or set)\)`, `\S+:\d+(\[\d+\])?> .*`,
}, "|") + `)\s*$`)

// isDecoration reports whether text is a rule, a count of rows, a prompt or a Markdown fence.
func isDecoration(text string) bool {
	// The expression is slow, and nearly every row differs from all its forms in the first few bytes.
	start := text[:min(len(text), 6)]
	plain := !strings.ContainsAny(start, "-+=(\\─ `") && !strings.Contains(text, "> ") && !strings.HasSuffix(text, ")")
	return !plain && decoration.MatchString(text)
}

// isNull reports whether a field is empty, or is what an export writes for SQL's NULL.
func isNull(field string) bool {
	switch field {
	case "", `\N`, "NULL", "null", "Null", "(null)", "<null>", "[NULL]", "None", "nil", "(nil)", "NaN", "NaT", "N/A",
		"NA", "undefined":
		return true
	}
	return false
}
