package blacklist

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"rescind/internal/base/userfile"
)

var errEncoding = errors.New("the row is not UTF-8; save the file as UTF-8")

// cleanIdentifier returns a field without quotes and the key prefix, and reports whether it is a whole token.
func cleanIdentifier(field string, opts *Options) (id string, isToken bool, err error) {
	if id, err = opts.strip(unwrap(field)); err != nil {
		return "", false, err
	}
	if !utf8.ValidString(id) {
		return "", false, errEncoding
	}
	if token, ok := wholeToken(id); ok {
		return token, true, nil
	}
	return id, false, nil
}

// unwrap removes what SQL and spreadsheets put around text.
func unwrap(field string) string {
	for _, quotes := range [][2]string{{`="`, `"`}, {`'`, `'`}, {"“", "”"}, {"‘", "’"}} {
		if inner, ok := strings.CutPrefix(field, quotes[0]); ok && strings.HasSuffix(inner, quotes[1]) {
			return strings.TrimSpace(strings.TrimSuffix(inner, quotes[1]))
		}
	}
	return field
}

// wholeToken returns the token in text, if text is one. "eyJ" is how base64 starts a JSON object.
func wholeToken(text string) (string, bool) {
	if !strings.Contains(text, "eyJ") {
		return "", false
	}
	token := userfile.Token(text)
	return token, strings.HasPrefix(token, "eyJ") && strings.Count(token, ".") >= 2
}

var (
	roundedNumber = regexp.MustCompile(`^(\d([.,]\d+[eE][+-]?|[eE][+-])\d{1,3}|\d{15}0{3,})$`)
	// An address such as 10.100.200.250 has four groups, and is left alone.
	formattedNumber = regexp.MustCompile(`^(\d+[.,]0+|\d{1,3}([, ]\d{3})+|\d{1,3}(\.\d{3}){1,2}|'\d+)$`)
	cellError       = regexp.MustCompile(`^#(#+|[A-Z/0]+[!?]|N/A)$`)
	escape          = regexp.MustCompile(`\\\\|\\[rnt]$|^\\x`)
	partOfToken     = regexp.MustCompile(`(^|[^A-Za-z\d])eyJ[\w-]{12}|eyJ[\w-]{12,}\.[\w-]*\.`)
)

var errRounded = errors.New("the identifier is a number that a spreadsheet has rounded, like 1.23E+15; export the " +
	"list again without opening it in a spreadsheet")

// isRounded reports whether id is a number of which a spreadsheet has kept 15 digits or fewer.
func isRounded(id string) bool { return startsNumber(id) && roundedNumber.MatchString(id) }

// startsNumber is a quick test that spares most identifiers the regular expressions.
func startsNumber(id string) bool { return strings.Trim(id, "0123456789.,eE+-' ") == "" }

// findDamage returns an error if id shows signs that it was changed on its way from the database.
func findDamage(id string) error {
	if i := strings.IndexFunc(id, isInvisible); i >= 0 {
		c, _ := utf8.DecodeRuneInString(id[i:])
		return fmt.Errorf("the identifier contains the invisible or unreadable character %U; remove it", c)
	}
	switch {
	case isRounded(id):
		return errRounded
	case startsNumber(id) && formattedNumber.MatchString(id):
		return errors.New("the identifier is a formatted number, like 7.0 or 1,234; export the column as text")
	case strings.HasPrefix(id, "#") && cellError.MatchString(id):
		return errors.New("the identifier is a spreadsheet's error, like #NAME?; export the list again")
	case strings.HasSuffix(id, "...") || strings.HasSuffix(id, "…"):
		return errors.New("the identifier was cut short for display; export the list as CSV")
	case strings.Contains(id, `"`):
		return errors.New("the identifier has a stray quote; correct the row, or write it as NDJSON")
	case strings.Contains(id, `\`) && escape.MatchString(id):
		return errors.New(`the identifier has a backslash escape, like \r; export the list as CSV or NDJSON`)
	case strings.HasPrefix(id, "ZXlK") && len(id) > 64: // "eyJ" in base64
		return errors.New("the identifier is a token that was encoded in base64 again; decode it first")
	case strings.Contains(id, "eyJ") && partOfToken.MatchString(id):
		return errors.New("the row has a part of a token, or a token after other text; put each token on one " +
			"line, and remove a key prefix with --strip-prefix")
	}
	return nil
}

// findCategories returns an error if the sampled identifiers of tokens or sessions are words that repeat. Such a column
// holds a type or a reason, and revoking its values would end nothing.
func findCategories(sample []string, scope string, opts *Options) error {
	distinct := slices.Compact(slices.Sorted(slices.Values(sample)))
	if opts.Insist || !namesTokens(scope) || len(distinct) == len(sample) ||
		slices.ContainsFunc(distinct, func(id string) bool { return !word.MatchString(id) }) {
		return nil
	}
	return errors.New("the identifiers are words that repeat, like a type or a reason; choose the column with the " +
		"jti or the token by --id-column, or pass --insist if tokens have such identifiers")
}

func isInvisible(c rune) bool {
	return c < ' ' || c > '~' && (!unicode.IsPrint(c) || c == utf8.RuneError)
}

func isDigits(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }
