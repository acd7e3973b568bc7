package defaults

import (
	"net/textproto"
	"regexp"
	"slices"
)

// ValidHeader reports whether a claim may be forwarded in a header of this name. The name must consist of words of
// letters and digits joined by dashes. It must not describe the HTTP message itself, or be the header of a standard
// claim. The proxy's configuration must list the header too, or a value that the client sent reaches the backend.
func ValidHeader(name string) bool {
	isTaken := slices.Contains(takenHeaders, textproto.CanonicalMIMEHeaderKey(name))
	return len(name) <= 64 && headerWords.MatchString(name) && !isTaken
}

var headerWords = regexp.MustCompile(`^[A-Za-z0-9]+(-[A-Za-z0-9]+)*$`)

// takenHeaders lists the headers that cannot carry a claim.
var takenHeaders = []string{
	"X-Auth-Issuer", "X-Auth-Subject", "X-Auth-Session", "X-Auth-Token-Id", "X-Auth-Scope",
	"Authorization", "Cache-Control", "Connection", "Content-Encoding", "Content-Length", "Content-Type", "Cookie",
	"Date", "Host",
	"Keep-Alive", "Location", "Proxy-Authenticate", "Proxy-Authorization", "Retry-After", "Set-Cookie", "Te", "Trailer",
	"Transfer-Encoding", "Upgrade", "Vary", "Www-Authenticate", "X-Content-Type-Options", "X-Forwarded-For",
}
