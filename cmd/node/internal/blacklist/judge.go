package blacklist

import (
	"encoding/json/v2"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"rescind"
)

// judge compares the identifier of each row with those of the other rows. A cache often has keys of several kinds, and
// a few keys with a longer prefix may stand anywhere in its export.
type judge struct {
	opts *Options

	// plain holds the lengths of the identifiers without added text, other than UUIDs. A random identifier can seem to
	// have a prefix, but its length then matches that of the other rows.
	plain   [rescind.MaxIDLen + 1]bool
	numbers bool // some identifier is a number
	learned int

	firstDoubt string // the doubt about the first row, which Reader.Warning reports for all rows

	mu     sync.Mutex // guards doubts
	doubts []string
}

const (
	minRandom     = 8  // the length of the shortest identifier that counts as random
	listedDoubts  = 20 // how many doubtful rows are named
	leastToJudge  = 3  // fewer identifiers do not show which length is usual
	uuidTextBytes = 36
)

var (
	wordPrefix = regexp.MustCompile(`^([A-Za-z][a-z\d]*[_./|#=-]+)+[A-Za-z\d]{12,}$`)
	gluedStart = regexp.MustCompile(`^[A-Za-z]{3,}$`)

	errAddedText = errors.New("the identifier seems to have a key prefix or other text that the other rows lack; " +
		"import such keys from a file of their own with their whole prefix in --strip-prefix, or pass --insist if " +
		"tokens have that text too")
)

// identifier returns the identifier that the row revokes, or "" if the row has failed or holds a whole token.
func (r Row) identifier() (id, scope string) {
	var named struct {
		Scope string `json:"scope"`
		ID    string `json:"id"`
	}
	if json.Unmarshal(r.Request, &named) != nil || len(named.ID) > rescind.MaxIDLen {
		return "", ""
	}
	return named.ID, named.Scope
}

// learn notes the form of a jti or sid.
func (j *judge) learn(id string) {
	j.learned++
	switch {
	case isDigits(id):
		j.numbers = true
	case !j.plain[len(id)] && !isUUID(id) && !wordPrefix.MatchString(id):
		j.plain[len(id)] = true
	}
}

func isUUID(id string) bool {
	return len(id) == uuidTextBytes && id[8] == '-' && id[13] == '-' && id[23] == '-'
}

// hasAddedText reports whether a jti or sid seems to be a part of a key.
func (j *judge) hasAddedText(id string) bool {
	isSeparator := func(at int) bool { return strings.IndexByte(keySeparators, id[at]) >= 0 }
	stripped := j.opts.stripped != ""
	switch beforeNumber := strings.TrimRight(id, "0123456789"); {
	case isUUID(id) || beforeNumber == "":
		return false
	case len(id) > uuidTextBytes && containsUUID.MatchString(id), stripped && strings.Contains(id, ":"):
		return true
	case stripped && j.numbers && beforeNumber != id && isSeparator(len(beforeNumber)-1):
		return true
	}
	for n := minRandom; n < len(id)-1; n++ {
		if !j.plain[n] {
			continue
		}
		prefix := id[:len(id)-n]
		isWord := gluedStart.MatchString(prefix) && strings.Trim(prefix, "abcdef") != ""
		if isSeparator(len(prefix)-1) || stripped && (isWord || isSeparator(n)) {
			return true
		}
	}
	return !j.plain[len(id)] && j.learned >= leastToJudge && wordPrefix.MatchString(id)
}

// examine returns the row, which fails if its identifier seems to have added text. For a weaker doubt, the row is sent
// and Doubts names it.
func (j *judge) examine(row Row, unit string) Row {
	id, scope := row.identifier()
	if id == "" || j.opts.keepsPrefixes() {
		return row
	}
	doubt := doubtAbout(id, scope)
	switch {
	case namesTokens(scope) && j.hasAddedText(id):
		return Row{Number: row.Number, Err: errAddedText}
	case namesTokens(scope):
		j.learn(id)
	case j.opts.stripped != "" && strings.Contains(id, ":"):
		doubt = "still has a colon, so its key may have a longer prefix than --strip-prefix"
	}
	if doubt == "" || doubt == j.firstDoubt {
		return row
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(j.doubts) < listedDoubts {
		j.doubts = append(j.doubts, fmt.Sprintf("%s %d: the identifier %s", unit, row.Number, doubt))
	} else if len(j.doubts) == listedDoubts {
		j.doubts = append(j.doubts, fmt.Sprintf("%s %d is doubtful too; later ones are not listed", unit, row.Number))
	}
	return row
}

// Doubts returns a warning for each row so far whose identifier may differ from the claim in its token. It may be
// called during Next.
func (r *Reader) Doubts() []string {
	r.judge.mu.Lock()
	defer r.judge.mu.Unlock()
	return slices.Clone(r.judge.doubts)
}
