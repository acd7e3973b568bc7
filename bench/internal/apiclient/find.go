package apiclient

// This file finds the token in the answer to a login.

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"rescind/internal/base/userfile"
)

// compactForm matches the three parts of a signed JWT, or the five of an encrypted one.
var compactForm = regexp.MustCompile(`^[\w=-]+(\.[\w=-]*){2}((\.[\w=-]*){2})?$`)

// isJWT also decodes the header, because a version or a host name has three parts too.
func isJWT(text string) bool {
	encoded, _, _ := strings.Cut(text, ".")
	header, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(encoded, "="))
	isObject := err == nil && bytes.HasPrefix(header, []byte("{")) && json.Valid(header)
	return isObject && compactForm.MatchString(text)
}

func (f field) isJWT() bool {
	if f.kind == inBody { // A body that is one word with dots can be nothing else, so PASETO passes too.
		return strings.Count(f.value, ".") >= 2 && isOneWord(f.value) && !strings.ContainsAny(f.value, `<"&`)
	}
	return isJWT(userfile.Token(f.value))
}

func isOneWord(text string) bool { return isSendable(text) && !strings.Contains(text, " ") }

// isSendable reports whether a header can carry the text.
func isSendable(text string) bool {
	return text != "" && !strings.ContainsFunc(text, func(c rune) bool { return c < ' ' || c > '~' })
}

// otherTokenName matches the names of refresh and ID tokens, such as refreshToken, id_token, userIdToken and tokens.id.
var otherTokenName = regexp.MustCompile(`(?i:refresh|(^|[^a-z])id[._-]?token|tokens?[._-]id$)|[a-z]I[dD]Token`)

// tokenFields returns the fields that hold the access token. They all have the same value.
func tokenFields(fields []field, from place) ([]field, error) {
	var jwts, chosen []field
	for _, f := range fields {
		if f.isJWT() {
			jwts = append(jwts, f)
		}
		isCandidate := f.isJWT() && f.kind != inHeader && f.kind != inHTML && !otherTokenName.MatchString(f.name)
		isFirstChunk := from.kind == inCookie && f.place == place{inCookie, from.name + ".0"}
		if f.place == from || isFirstChunk || (from == place{} && isCandidate) {
			chosen = append(chosen, f)
		}
	}

	if from != (place{}) {
		if len(chosen) == 0 || !isSendable(chosen[0].value) {
			return nil, fmt.Errorf("no token at --token-from %s; %s. If the login has failed, %s",
				from, describeJWTs(jwts), loginAdvice)
		}
		return chosen[:1], nil
	}
	if len(chosen) == 0 && len(jwts) > 0 {
		return nil, fmt.Errorf("no access token; %s. Name its place with --token-from", describeJWTs(jwts))
	}
	if len(chosen) == 0 {
		return nil, errors.New("no token; the answer has no JWT in one piece. If the token is opaque, name its place " +
			"with --token-from. If the login has failed, " + loginAdvice)
	}
	if slices.ContainsFunc(chosen, func(f field) bool { return f.value != chosen[0].value }) {
		return nil, errors.New("several tokens; choose one with --token-from: " + listPlaces(chosen))
	}
	return chosen, nil
}

func describeJWTs(jwts []field) string {
	if len(jwts) == 0 {
		return "the answer has no JWT"
	}
	return "the answer has a JWT at " + listPlaces(jwts)
}

var (
	// credentialName matches the names under which APIs return opaque tokens.
	credentialName = regexp.MustCompile(`(?i)refresh|(token|key|access|session|session_?id|(^|[^a-z])(sid|rt))$`)

	// harmlessName matches the names of values that come with tokens, and of the header Refresh, which is a redirect.
	harmlessName = regexp.MustCompile(`(?i:[cx]srf|expir|ttl$|ur[il]$)|^Refresh$`)
)

// maxCredentials limits the values of one login that the thief tries as tokens.
const maxCredentials = 8

// credentialsAmong returns the fields that may be tokens. Opaque cookies are not among them, because the jar has those.
func credentialsAmong(fields []field) (credentials []field) {
	for _, f := range fields {
		canBeOpaque := (f.kind == inJSON || f.kind == inHeader) && isOneWord(f.value)
		isNamed := credentialName.MatchString(f.name) && !harmlessName.MatchString(f.name)
		if f.isJWT() || (canBeOpaque && isNamed) {
			credentials = append(credentials, f)
		}
		if len(credentials) == maxCredentials {
			break
		}
	}
	return credentials
}

// shortestSecret is the length from which a value under any name may be a refresh token.
const shortestSecret = 16

// secretsAmong returns the fields besides the token that may be refresh tokens. It omits cookies, which --refresh gets.
func (t Token) secretsAmong(fields []field) []field {
	return slices.DeleteFunc(slices.Clone(fields), func(f field) bool {
		_, isCredential := findField(t.credentials, f.place)
		isLong := f.kind == inJSON && len(f.value) >= shortestSecret && !strings.Contains(f.value, "@")
		mayBeOpaque := (isLong || refreshName.MatchString(f.name)) && isOneWord(f.value)
		isSecret := isCredential || (mayBeOpaque && !harmlessName.MatchString(f.name))
		return !isSecret || f.kind == inCookie || f.value == t.value
	})
}
