package strict

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"slices"
	"strings"
)

// SaysRefresh reports whether a claim marks its token as a refresh token. No standard defines such a mark, so it
// recognises the spellings that libraries and tutorials use: "token_type": "refresh", "tokenType": "REFRESH_TOKEN",
// "refresh": true and the like. grant_type is no mark, because access tokens that came from a refresh have it.
func SaysRefresh(name string, value jsontext.Value) bool {
	switch value.Kind() {
	case jsontext.KindTrue:
		return isOneOf(name, "refresh", "refreshtoken", "isrefresh", "isrefreshtoken")
	case jsontext.KindString:
		return namesPurpose(name) && IsRefresh(ClaimText(value))
	}
	return false
}

// SaysAccess reports whether a claim marks its token as an access token.
func SaysAccess(name string, value jsontext.Value) bool {
	return namesPurpose(name) && isOneOf(ClaimText(value), "access", "accesstoken", "bearer", "dpop")
}

// IsRefresh reports whether word, the value of a claim or of the header typ, means a refresh token.
func IsRefresh(word string) bool { return isOneOf(word, "refresh", "refreshtoken", "refresh+jwt") }

// IsSecurityEvent reports whether events, the value of that claim, makes its token a security event or a logout token.
// Those map a URI to an object (RFC 8417 section 2.2). A standard event counts in a malformed claim too.
func IsSecurityEvent(events jsontext.Value) bool {
	var members map[string]jsontext.Value
	if json.Unmarshal(events, &members) == nil {
		for name, value := range members {
			if isStandardEvent(name) || strings.Contains(name, ":") && value.Kind() == jsontext.KindBeginObject {
				return true
			}
		}
		return false
	}
	var list []jsontext.Value
	if json.Unmarshal(events, &list) != nil {
		list = []jsontext.Value{events}
	}
	return slices.ContainsFunc(list, func(event jsontext.Value) bool { return isStandardEvent(ClaimText(event)) })
}

func isStandardEvent(name string) bool {
	return strings.Contains(name, "://schemas.openid.net/") || strings.HasPrefix(name, "urn:ietf:params:")
}

func namesPurpose(claim string) bool {
	return isOneOf(claim, "typ", "type", "tokentype", "use", "tokenuse", "kind", "tokenkind", "purpose")
}

// isOneOf reports whether word is one of words, in any letter case and with any underscores, dashes or blanks.
func isOneOf(word string, words ...string) bool {
	var buffer [16]byte
	plain := buffer[:0]
	for _, c := range []byte(word) {
		switch {
		case c == '_' || c == '-' || c == ' ':
		case len(plain) == len(buffer):
			return false
		default:
			plain = append(plain, c)
		}
	}
	for _, w := range words {
		if len(w) == len(plain) && strings.EqualFold(w, string(plain)) {
			return true
		}
	}
	return false
}
