package client

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"rescind/internal/base/userfile"
	"rescind/internal/tokens/preset"
)

// sample is a token that has been decoded, but not verified.
type sample struct {
	header, claims map[string]any
	payload        string // the claims as the token encodes them
}

// decodeSample takes a token apart. The token may be pasted with its header and any scheme, such as JWT.
func decodeSample(raw string) (*sample, error) {
	words := strings.Fields(userfile.Token(raw))
	if len(words) == 0 || len(words) > 2 {
		return nil, errNoJWT
	}
	parts := strings.Split(words[len(words)-1], ".")
	if len(parts) == 5 {
		return nil, errors.New("the token is encrypted, so its claims cannot be read; " +
			"give the signed token inside it, and add decryption-keys-file to the entry")
	}
	if len(parts) != 3 {
		return nil, errNoJWT
	}
	s := &sample{header: decodeObject(parts[0]), claims: decodeObject(parts[1]), payload: parts[1]}
	if s.header == nil || s.claims == nil {
		return nil, errNoJWT
	}
	return s, nil
}

var errNoJWT = errors.New("the input is not a JWT; give one access token, which has three parts separated by dots")

// decodeObject returns nil unless part is a JSON object in base64url.
func decodeObject(part string) (object map[string]any) {
	text, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(part, "="))
	if err != nil {
		return nil
	}
	dec := json.NewDecoder(bytes.NewReader(text))
	dec.UseNumber()
	if dec.Decode(&object) != nil {
		return nil
	}
	return object
}

// claim returns the value at path, or nil. Dots lead into objects, unless a claim has the whole path as its name.
func (s *sample) claim(path string) any {
	if value, ok := s.claims[path]; ok {
		return value
	}
	var value any = s.claims
	for name := range strings.SplitSeq(path, ".") {
		object, _ := value.(map[string]any)
		value = object[name]
	}
	return value
}

// text returns the claim if it is a string or a whole number, and else "".
func (s *sample) text(path string) string {
	switch value := s.claim(path).(type) {
	case string:
		return value
	case json.Number:
		if _, err := value.Int64(); err == nil {
			return value.String()
		}
	}
	return ""
}

// first returns the first of the paths that holds an identifier, or "". A path may have alternatives.
func (s *sample) first(paths ...string) string {
	for _, path := range paths {
		for alternative := range preset.Alternatives(path) {
			if alternative != "" && s.text(alternative) != "" {
				return path
			}
		}
	}
	return ""
}

// time returns the claim as a time, or the zero time. The seconds may be in quotes.
func (s *sample) time(path string) time.Time {
	text := s.text(path)
	if number, ok := s.claim(path).(json.Number); ok {
		text = number.String()
	}
	seconds, err := strconv.ParseFloat(text, 64)
	if err != nil || !(seconds > 0 && seconds < 1e15) {
		return time.Time{}
	}
	return time.UnixMilli(int64(seconds * 1000))
}

// audiences returns the values of aud.
func (s *sample) audiences() (all []string) {
	values, isList := s.claims["aud"].([]any)
	if !isList {
		values = []any{s.claims["aud"]}
	}
	for _, value := range values {
		if text, _ := value.(string); text != "" {
			all = append(all, text)
		}
	}
	return all
}

// fixedWord matches the words that applications put into sub to name the token's purpose.
var fixedWord = regexp.MustCompile(
	`(?i)^(access|api|auth|authentication|authorization|jwt|login|session|subject|token|user)([_ -]?(token|details))?$`)

// hasFixedSub reports whether sub is probably the same for all users.
func (s *sample) hasFixedSub() bool { return fixedWord.MatchString(s.text("sub")) }

// userClaim returns the claim that most likely names the user, or "".
func (s *sample) userClaim() string {
	if s.hasFixedSub() {
		return s.first(slices.Concat(userIDClaims, userNameClaims)...)
	}
	return s.first(subjectClaims...)
}

// otherUserID returns a claim that may hold the user's ID and differs from sub, or "".
func (s *sample) otherUserID() string {
	for _, path := range userIDClaims {
		if id := s.text(path); id != "" && id != s.text("sub") {
			return path
		}
	}
	return ""
}

// identifiesUser reports whether value is also the value of a claim that may name the user.
func (s *sample) identifiesUser(value string) bool {
	return slices.ContainsFunc(subjectClaims, func(path string) bool { return s.text(path) == value })
}

// library returns the preset whose marks the sample has, or the zero Preset.
func (s *sample) library() preset.Preset {
	for _, p := range preset.All() {
		lacksMark := slices.ContainsFunc(p.Marks, func(mark string) bool { return !s.has(mark) })
		if len(p.Marks) > 0 && !lacksMark && (!p.OnlyMarks || len(s.claims) == len(p.Marks)) {
			return p
		}
	}
	return preset.Preset{}
}

// meets reports whether the sample has one of the alternatives in an entry of require-claims.
func (s *sample) meets(entry string) bool {
	return slices.ContainsFunc(slices.Collect(preset.Alternatives(entry)), s.has)
}

// has reports whether the sample has the claim "name", or "name:value".
func (s *sample) has(mark string) bool {
	if _, ok := s.claims[mark]; ok {
		return true
	}
	name, want, _ := strings.Cut(mark, ":")
	value, ok := s.claims[name]
	return ok && (value == want || value == nil && want == "null")
}
