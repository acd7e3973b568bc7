package misprint

import (
	"bytes"
	"encoding/base64"
	"regexp"
	"slices"
	"strings"
)

var (
	// headerOfJWT matches the first part of a token in compact form. "eyJ" is how base64 starts a JSON object.
	headerOfJWT = regexp.MustCompile(`eyJ[\w-]+=*\.`)

	sessionRefreshToken = regexp.MustCompile(`rsn_[\w-]{72}`)
)

// HasToken reports whether text contains a signed or encrypted JWT, or a refresh token of package sessions. It finds a
// token within a sentence, a header or a URL, and a JWT whose end a field's limit has cut off.
func HasToken(text string) bool {
	hasJWT := strings.Contains(text, "eyJ") && slices.ContainsFunc(headerOfJWT.FindAllString(text, -1), namesAlgorithm)
	return hasJWT || strings.Contains(text, "rsn_") && sessionRefreshToken.MatchString(text)
}

// namesAlgorithm tells the header of a JWT from the end of a name such as surveyJanuary.pdf.
func namesAlgorithm(header string) bool {
	decoded, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(header, "=."))
	return err == nil && bytes.Contains(decoded, []byte(`"alg"`))
}
