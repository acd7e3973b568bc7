package userfile

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Hidden stands in a message for a value that may be a secret.
const Hidden = "..."

// minSecret is the length of the shortest token or key that Rescind accepts.
const minSecret = 16

// MayBeSecret reports whether a message must not repeat a value. People put keys, tokens, URLs with passwords and whole
// files where a path, a name or a number belongs, and error messages end up in shared logs.
//
// A secret has no sure mark, so the rule lists what is harmless: a path into a directory that exists, a short word, and
// an address, a file name or a time without a long random part. A list is harmless if each of its elements is.
func MayBeSecret(value string) bool {
	value = Value(value)
	return !isPath(value) && slices.ContainsFunc(strings.Split(value, ","), func(element string) bool {
		return !isHarmless(strings.TrimSpace(element))
	})
}

// isPath reports whether value exists, or starts with a directory that does.
func isPath(value string) bool {
	if _, err := os.Lstat(value); err == nil {
		return true
	}
	rest, isAbsolute := strings.CutPrefix(filepath.ToSlash(value), "/")
	first, _, hasMore := strings.Cut(rest, "/")
	if !hasMore || first == "" || strings.ContainsAny(value, "\n{") {
		return false
	}
	if isAbsolute {
		first = "/" + first
	}
	info, err := os.Stat(first)
	return err == nil && info.IsDir()
}

var (
	// structured matches addresses, URLs without a login or parameters, file names, and numbers with units.
	structured = regexp.MustCompile(`^([a-z+]+://)?(\[[\w:.%]+\]|[\w.*~$+-]*)(:\d*)?(/[\w./*-]*)?$`)

	unexpanded = regexp.MustCompile(`^\$\{[A-Z_]+\}`)
	timestamp  = regexp.MustCompile(`^\d{4}-\d\d-\d\d[\d T:.+Z-]*$`)
	longWord   = regexp.MustCompile(`[A-Za-z\d+]{16,}`)
)

func isHarmless(element string) bool {
	element = unexpanded.ReplaceAllLiteralString(element, "$")
	switch {
	case strings.ContainsAny(element, "@={"):
		return false
	case len(element) < minSecret, timestamp.MatchString(element):
		return true
	}
	looksRandom := slices.ContainsFunc(longWord.FindAllString(element, -1), func(word string) bool {
		return strings.ContainsFunc(word, func(c rune) bool { return !unicode.IsLower(c) })
	})
	return !looksRandom && strings.ContainsAny(element, ".:") && structured.MatchString(element)
}

// NameMayBeSecret is [MayBeSecret] for the name of a flag, a variable or a key, whose words may be many.
func NameMayBeSecret(name string) bool {
	return MayBeSecret(strings.NewReplacer("-", ".", "_", ".").Replace(name))
}
