package blacklist

import (
	"regexp"
	"strings"
)

// doubts lists the forms of an identifier that a store has probably derived from the token's claim. Some issuers
// write such claims themselves, so these forms are imported, with a warning. The first match applies.
var doubts = []struct {
	form  *regexp.Regexp
	cause string
}{
	{
		regexp.MustCompile(`(?i).` + uuidPattern + `|` + uuidPattern + `.|:|cache[_-]`),
		"seems to have a key prefix or other added text (see --strip-prefix)",
	},
	{
		regexp.MustCompile(`^([0-9a-fA-F]{64}|[0-9a-fA-F]{128}|[\w+/-]{43}=?|[\w+/-]{86}(==)?|[\w-]{342})$`),
		"has the length of a token's hash or signature, which cannot be revoked",
	},
	{
		regexp.MustCompile(`^([0-9A-F]{8}(-[0-9A-F]{4}){3}-[0-9A-F]{12}|0x[0-9a-fA-F]{32})$`),
		"is a UUID in upper case or in binary form, as databases print it, but tokens usually have it in lower case",
	},
}

const uuidPattern = `[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`

// doubtAbout returns the reason why a jti or sid may differ from the claim in the token, or else "". The node cannot
// notice such a difference: it would confirm a revocation that matches no token.
func doubtAbout(id, scope string) string {
	if scope != "jti" && scope != "sid" {
		return ""
	}
	if len(id) <= uuidTextBytes && strings.Trim(id, "0123456789abcdef-") == "" { // Most rows can skip the patterns.
		return ""
	}
	for _, doubt := range doubts {
		if doubt.form.MatchString(id) {
			return doubt.cause + ". Unless a token's " + scope + " is exactly that text, " +
				"the token stays valid; try a blacklisted token with 'rescind check'"
		}
	}
	return ""
}
