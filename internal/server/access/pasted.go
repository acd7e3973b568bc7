package access

import "strings"

// maxEmbeddedToken is the length up to which a named administrator's token is found inside a longer word. It fits 64
// bytes in hexadecimal, and keeps the cost of a search linear in the length of the text.
const maxEmbeddedToken = 128

// HasAdminToken reports whether text contains the token of any administrator. The result confirms a guess, so no
// answer may depend on it unless the caller is an administrator.
//
// The rules hold only digests, so HasAdminToken hashes each part of text that could be a token. It does not stop at a
// match, so that its duration reveals none.
func (ru *Rules) HasAdminToken(text string) (found bool) {
	shortest, longest := ru.admins.shortest, ru.admins.longest
	if longest == 0 {
		return false
	}

	try := func(part string) {
		_, isToken := ru.admins.find(part)
		found = found || isToken
	}
	for word := range strings.FieldsFuncSeq(text, isOutsideToken) {
		if len(word) < shortest || len(word) > longest { // The loops below try any other word.
			try(word)
		}
		for start := range len(word) {
			for end := start + shortest; end <= min(start+longest, len(word)); end++ {
				try(word[start:end])
			}
		}
	}
	return found
}

// isOutsideToken reports whether no bearer token can contain r.
func isOutsideToken(r rune) bool { return r != '=' && !strings.ContainsRune(token68Chars, r) }
