package forwardauth

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"

	"rescind"
	"rescind/internal/base/defaults"
	"rescind/token"
)

// These are the canonical names of the headers that identify the token's holder to a proxy.
const (
	headerIssuer  = "X-Auth-Issuer"
	headerSubject = "X-Auth-Subject"
	headerSession = "X-Auth-Session"
	headerTokenID = "X-Auth-Token-Id" // #nosec G101 -- the name of a header
	headerScope   = "X-Auth-Scope"

	// prefix begins the names of these headers, in the form that the function plain returns.
	prefix = "x-auth-"
)

// forwarded is a header that holds a claim of the issuer's choice.
type forwarded struct {
	header string
	path   map[string]string // by issuer
}

func newForwarded(claims map[string]map[string]string) (all []forwarded, err error) {
	for issuer, headers := range claims {
		for path, name := range headers {
			if !defaults.ValidHeader(name) {
				return nil, fmt.Errorf(
					"cannot forward a claim in header %.80q; use a name such as X-Auth-Roles that no other claim uses",
					name,
				)
			}
			name = http.CanonicalHeaderKey(name)
			at := slices.IndexFunc(all, func(f forwarded) bool { return f.header == name })
			if at < 0 {
				at, all = len(all), append(all, forwarded{name, map[string]string{}})
			}
			if all[at].path[issuer] != "" {
				return nil, fmt.Errorf(
					"two claims of %.80q would be forwarded as %s; give each claim its own header", issuer, name)
			}
			all[at].path[issuer] = path
		}
	}
	slices.SortFunc(all, func(a, b forwarded) int { return strings.Compare(a.header, b.header) })
	return all, nil
}

// warnOfUnlisted names each header that the recipes in deploy/recipes do not list. A node cannot see whether the proxy
// replaces such a header. log may be nil.
func warnOfUnlisted(log *slog.Logger, all []forwarded) {
	for _, f := range all {
		if log != nil && f.header != "X-Auth-Roles" {
			log.Warn("forward-claims names a header that the proxy recipes do not list; clients can forge it, unless its "+
				"name begins with X-Auth- and your proxy's configuration lists it wherever the recipe has X-Auth-Roles",
				"header", f.header)
		}
	}
}

// Identify sets all identity headers. A header is empty if the token lacks the claim or v is nil. Omitting it would
// let the client's own X-Auth-Session through proxies that overwrite only the headers in the response.
func (a *Authorizer) Identify(h http.Header, v *token.Verified) {
	var values [5]string
	if v != nil {
		t := &v.Token
		id := t.ID
		if strings.HasPrefix(id, rescind.DerivedIDPrefix) {
			id = "" // Rescind derived this ID, so no other system can use it
		}
		values = [...]string{encode(t.Issuer), encode(t.Subject), encode(t.Session), encode(id), joined(v.Scopes(), " ")}
	}
	h[headerIssuer] = values[0:1:1]
	h[headerSubject] = values[1:2:2]
	h[headerSession] = values[2:3:3]
	h[headerTokenID] = values[3:4:4]
	h[headerScope] = values[4:5:5]
	for _, f := range a.forwarded {
		value := ""
		if v != nil && f.path[v.Token.Issuer] != "" {
			value = claimValue(v.Claim(f.path[v.Token.Issuer]))
		}
		h[f.header] = []string{value}
	}
}

// claimValue writes a claim for a header: a text as it is, the elements of a list
// joined by commas, and anything else in JSON. Each text or element is encoded.
func claimValue(claim jsontext.Value) string {
	switch claim.Kind() {
	case jsontext.KindInvalid, jsontext.KindNull:
		return ""
	case jsontext.KindString:
		s, err := jsontext.AppendUnquote(nil, claim)
		if err != nil {
			return ""
		}
		return encode(string(s))
	case jsontext.KindBeginArray:
		var elements []jsontext.Value
		if json.Unmarshal(claim, &elements) != nil {
			return ""
		}
		all := make([]string, len(elements))
		for k, e := range elements {
			if e.Kind() == jsontext.KindBeginArray {
				all[k] = encode(string(e)) // a list in a list would look like more elements
			} else {
				all[k] = claimValue(e)
			}
		}
		return strings.Join(all, ",")
	}
	return encode(string(claim))
}

func joined(words []string, by string) string {
	switch len(words) {
	case 0:
		return ""
	case 1:
		return encode(words[0])
	}
	all := make([]string, len(words))
	for k, word := range words {
		all[k] = encode(word)
	}
	return strings.Join(all, by)
}

// encode percent-encodes what a header can't carry. The encoding is
// injective, as % itself is encoded: no subject can pass for another one. A
// comma is encoded, too, since some readers split values there. The
// structured fields of RFC 8941 would do too, but few frameworks read them.
func encode(s string) string {
	n := 0
	for i := range len(s) {
		if !headerSafe(s[i]) {
			n++
		}
	}
	if n == 0 {
		return s
	}
	const digits = "0123456789ABCDEF"
	out := make([]byte, 0, len(s)+2*n)
	for i := range len(s) {
		if c := s[i]; headerSafe(c) {
			out = append(out, c)
		} else {
			out = append(out, '%', digits[c>>4], digits[c&15])
		}
	}
	return string(out)
}

func headerSafe(c byte) bool {
	return c > ' ' && c < 0x7f && c != '%' && c != ','
}

// Forges reports whether a backend could mistake a header of this name for one that [Authorizer.Identify] sets.
// CGI, PHP, WSGI and similar interfaces ignore case, and treat all characters other than letters and digits alike.
// Forges also reports true for a name that is not ASCII, because its meaning depends on the decoder.
func (a *Authorizer) Forges(name string) bool {
	read := plain(name)
	return strings.HasPrefix(read, prefix) || strings.ContainsFunc(name, func(r rune) bool { return r > '~' }) ||
		slices.ContainsFunc(a.forwarded, func(f forwarded) bool { return plain(f.header) == read })
}

// plain returns a header's name as CGI and similar backends read it; see Forges.
func plain(name string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r >= 'a' && r <= 'z' || r >= '0' && r <= '9':
			return r
		case r >= 'A' && r <= 'Z':
			return r + 'a' - 'A'
		}
		return '-'
	}, name)
}
