package rescind

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
)

// Warnings returns sentences that explain why k may match no token, such as an invisible character in the issuer or
// the identifier. It examines only the text of k. The sentences never contain the identifier.
func (k Key) Warnings() []string {
	var warnings []string
	if flaw := invisibleFlaw(k.Issuer); flaw != "" {
		warnings = append(warnings, "The issuer "+flaw+". It is compared byte for byte, so it may match no token.")
	}
	if k.Scope == ScopeIss || strings.HasPrefix(k.ID, DerivedIDPrefix) {
		return warnings
	}
	if flaw := invisibleFlaw(k.ID); flaw != "" {
		warnings = append(warnings, "The identifier "+flaw+". It is compared byte for byte, so it may match no token.")
	}
	if strings.Contains(k.ID, "eyJ") && wholeJWT.MatchString(k.ID) {
		warnings = append(warnings, fmt.Sprintf(
			"The identifier is a whole JWT, not the value of its %s claim, so that token stays valid. "+
				"Pass it as token instead.", k.Scope))
	}
	return warnings
}

// wholeJWT matches a signed or encrypted token in compact form, also as it is copied from an
// Authorization header or a JSON document. "eyJ" is how base64 starts a JSON object.
var wholeJWT = regexp.MustCompile(`^[\s"']*((?i:bearer|dpop|jwt)\s+)?eyJ[\w=-]+(\.[\w=-]*){2,4}[\s"']*$`)

var characterNames = map[rune]string{
	'\r': "a carriage return", '\n': "a line feed", '\t': "a tab", '\uFEFF': "a byte order mark",
}

// invisibleFlaw describes the first character of s that a person would overlook, or returns "".
func invisibleFlaw(s string) string {
	for _, r := range s {
		if r >= ' ' && r <= '~' {
			continue
		}
		if name, ok := characterNames[r]; ok {
			return "contains " + name
		}
		if unicode.IsControl(r) {
			return fmt.Sprintf("contains the control character %U", r)
		}
		if unicode.Is(unicode.Cf, r) {
			return fmt.Sprintf("contains the invisible character %U", r)
		}
	}
	if s != strings.TrimSpace(s) {
		return "starts or ends with a space"
	}
	return ""
}
