package blacklist

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// strip returns a key without StripPrefix.
func (o *Options) strip(key string) (string, error) {
	if o.StripPrefix == nil || *o.StripPrefix == "" {
		return key, nil
	}
	id, had := strings.CutPrefix(key, *o.StripPrefix)
	if had {
		o.stripped = *o.StripPrefix
	} else if strings.Contains(id, ":") || listPrefix.MatchString(id) {
		return "", errors.New("the key has another prefix; give --strip-prefix the exact text, without *")
	}
	return id, nil
}

// keepsPrefixes reports whether the user has stated that the tokens' claims have what looks like a key prefix.
func (o *Options) keepsPrefixes() bool {
	return o.Insist || o.StripPrefix != nil && *o.StripPrefix == ""
}

// prefixError returns the advice for a prefix that remains after strip.
func (o *Options) prefixError(what, prefix string) error {
	if prefix = o.stripped + prefix; containsUUID.MatchString(prefix) {
		return fmt.Errorf("%s; remove it with --strip-prefix or an editor, or pass --insist if tokens have it too", what)
	}
	return fmt.Errorf("%s; pass --strip-prefix %.100q, or --insist if tokens have it too", what, prefix)
}

var (
	// listPrefix matches a key prefix that names a blacklist.
	listPrefix = regexp.MustCompile(`(?i)^([\w{}.:-]*((black|block|deny)_?list(ed)?(_tokens?|_jti)?[_/-]|` +
		`((black|block|deny)_?list|revo[kc])[\w{}.:-]*:)|bl_|:(\d+:)?)`)

	// tokenPrefix matches a key prefix of a token or a session. A colon in one identifier is no evidence, since some
	// issuers put one into the jti.
	tokenPrefix = regexp.MustCompile(`(?i)^(([\w{}.:-]*(jwt|jti|token|logout|sess|auth|invalid|cache)[\w{}.:-]*|` +
		`bl|sid):|` +
		`(?-i:([\w{}.:-]*[_.:-])?cache[_-]|[\w-]*[_-]cache))`)

	containsUUID = regexp.MustCompile(`(?i)` + uuidPattern)
)

// knownPrefix returns the start of id that is typical of a cache's key, or "".
func knownPrefix(id, scope string) string {
	if !strings.ContainsAny(id, ":_/") && !strings.Contains(id, "list") && !strings.Contains(id, "cache") {
		return ""
	}
	prefix := listPrefix.FindString(id)
	if namesTokens(scope) {
		if longer := tokenPrefix.FindString(id); len(longer) > len(prefix) {
			prefix = longer
		}
	}
	return prefix
}

// findKeyPrefix returns an error if id seems to be the key of a cache, which no token has as its claim.
func findKeyPrefix(id, scope string, opts *Options) error {
	prefix := knownPrefix(id, scope)
	byChance := len(id) == opts.randomLength && strings.EqualFold(prefix, "bl_") // One in 65,536 starts like that.
	if prefix != "" && !byChance && !opts.keepsPrefixes() {
		return opts.prefixError("the identifier seems to have a key prefix", prefix)
	}
	return nil
}

// keySeparators end the parts of a key.
const keySeparators = ":_-/.|#="

var (
	// randomStart matches what sorted or time-ordered identifiers share: the start of a UUID, or very few letters.
	randomStart = regexp.MustCompile(`^([\dA-Fa-f]{8}-[\dA-Fa-f-]*|[^\pL]*\pL?[^\pL]*)$`)

	// oneLetter matches a prefix that two random identifiers may share, but hardly three. Sorted ones start with "-".
	oneLetter = regexp.MustCompile(`^\pL[_.-]$`)

	// keyWord matches a word that a key of a cache has, and a user's identifier does not.
	keyWord = regexp.MustCompile(`(?i)cache|revo[kc]|black|block|deny|banned|ban[_-]|log(ged)?[_-]?out|suspend|invalid`)

	// gluedWord matches a word that ends a prefix without a separator.
	gluedWord = regexp.MustCompile(`^([a-z]{5,}|([A-Z][a-z]+){2,}|(?i:jwt|jti))`)

	// keySuffix matches the end of a key, or of an identifier in brackets or quotes. Base64 may end in "=".
	keySuffix = regexp.MustCompile(`([:=|][\w.-]+|[_./-]\pL{5,}|[\]})'])$`)
)

// findSharedPrefix returns an error if the identifiers in sample, which have this scope, seem to be keys with a prefix
// of any spelling.
func findSharedPrefix(sample []string, scope string, opts *Options) error {
	if opts.keepsPrefixes() || len(sample) == 0 {
		return nil
	}
	ids := slices.Compact(slices.Sorted(slices.Values(sample)))
	if suffix := sharedSuffix(ids); suffix != "" && namesTokens(scope) {
		return fmt.Errorf("the identifiers all end in %.40q; remove the text around them with an editor, or pass "+
			"--insist if tokens have it too", suffix)
	}
	shared, example := commonStart(ids)
	prefix := shared[:strings.LastIndexAny(shared, keySeparators)+1]
	prefix += gluedWord.FindString(shared[len(prefix):])
	var isKey bool
	switch {
	case strings.Contains(prefix, ":"):
		isKey = true
	case namesTokens(scope) && 2*countWithColon(ids) > len(ids): // one key, or keys of several kinds
		prefix, isKey = example[:strings.LastIndexByte(example, ':')+1], true
	case opts.stripped != "" && prefix != "" && strings.ContainsAny(prefix[:1], keySeparators):
		isKey = true // the rest of a prefix that was given in part
	case !namesTokens(scope):
		isKey = keyWord.MatchString(prefix) // Issuers write subjects such as auth0|7 and user_2Nq.
	case shared != "" && startsWithUUID(example[len(shared):]):
		prefix, isKey = shared, true
	default:
		counter := example[len(prefix):] // "token-7" is a whole identifier, because no issuer's jti is "7".
		isLetter := len(ids) > 2 && oneLetter.MatchString(prefix)
		isKey = (isLetter || !randomStart.MatchString(prefix)) && (!isDigits(counter) || len(counter) > 6)
	}
	if !isKey {
		return nil
	}
	return opts.prefixError("the identifiers seem to share a key prefix", prefix)
}

// commonStart returns the text with which more than two thirds of the sorted ids start, and one of those ids. A few
// other lines, such as a title or an unrelated key, must not hide a prefix. The start of a single id is the text before
// its UUID.
func commonStart(ids []string) (shared, example string) {
	if len(ids) == 1 {
		if at := containsUUID.FindStringIndex(ids[0]); at != nil {
			shared = ids[0][:at[0]]
		}
		return shared, ids[0]
	}
	example = ids[len(ids)/2]
	for span, i := len(ids)*2/3, 0; i+span < len(ids); i++ {
		first, last := ids[i], ids[i+span]
		n := 0
		for n < len(first) && n < len(last) && first[n] == last[n] {
			n++
		}
		if n > len(shared) {
			shared = first[:n]
		}
	}
	// Time-ordered UUIDs share their start, which is not a part of the prefix.
	if at := containsUUID.FindStringIndex(example); at != nil && at[0] < len(shared) {
		shared = shared[:at[0]]
	}
	return shared, example
}

// sharedSuffix returns the end of a key that two or more ids all have, or "".
func sharedSuffix(ids []string) string {
	suffix := keySuffix.FindString(ids[0])
	if len(ids) < 2 || slices.ContainsFunc(ids, func(id string) bool { return !strings.HasSuffix(id, suffix) }) {
		return ""
	}
	return suffix
}

func startsWithUUID(text string) bool {
	at := containsUUID.FindStringIndex(text)
	return at != nil && at[0] == 0
}

func countWithColon(ids []string) (n int) {
	for _, id := range ids {
		if strings.Contains(id, ":") {
			n++
		}
	}
	return n
}
