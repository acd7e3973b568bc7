package sessions

import (
	"bytes"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/base64"
	"slices"
	"strings"

	"rescind/internal/base/problem"
	"rescind/internal/tokens/sessiontoken"
)

const (
	familyBytes   = 16
	secretBytes   = sha256.Size
	checksumBytes = 6
	idBytes       = 16
)

var (
	idEncoding = base32.StdEncoding.WithPadding(base32.NoPadding)

	errMalformed = problem.Refuse(problem.ErrMalformed, "form", "the refresh token is malformed; log in again")
)

// refreshToken is an opaque refresh token. Its text is a prefix, and then both fields and a checksum in base64url.
//
// A token of the right family with a wrong secret counts as stolen, and ends its session. The checksum keeps a token
// that was damaged in transit from doing that.
type refreshToken struct {
	// family is the same in all tokens of a session. The session's ID is its hash, so the ID reveals nothing, and only
	// somebody who has held one of the tokens can make another that names the session.
	family [familyBytes]byte

	// secret changes at each rotation.
	secret [secretBytes]byte
}

// newRefreshToken returns the first token of a new session.
func newRefreshToken() refreshToken {
	var t refreshToken
	rand.Read(t.family[:])
	rand.Read(t.secret[:])
	return t
}

// noCookieMark begins the family of a login with Options.NoCookie, so that each token of the session shows how it
// travels. The rest of that family has 96 random bits.
const noCookieMark = "json"

func (t refreshToken) hasNoCookie() bool { return bytes.HasPrefix(t.family[:], []byte(noCookieMark)) }

// parseRefreshToken accepts exactly the results of encode.
func parseRefreshToken(raw string) (refreshToken, error) {
	text, hasPrefix := strings.CutPrefix(raw, sessiontoken.RefreshPrefix)
	if !hasPrefix || len(raw) != sessiontoken.RefreshLength {
		return refreshToken{}, errMalformed
	}
	decoded, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(decoded) != familyBytes+secretBytes+checksumBytes {
		return refreshToken{}, errMalformed
	}

	var t refreshToken
	copy(t.family[:], decoded)
	copy(t.secret[:], decoded[familyBytes:])
	if !bytes.Equal(decoded[familyBytes+secretBytes:], t.checksum()) {
		return refreshToken{}, errMalformed
	}
	return t, nil
}

func (t refreshToken) encode() string {
	all := slices.Concat(t.family[:], t.secret[:], t.checksum())
	return sessiontoken.RefreshPrefix + base64.RawURLEncoding.EncodeToString(all)
}

func (t refreshToken) checksum() []byte {
	sum := sha256.Sum256(slices.Concat(t.family[:], t.secret[:]))
	return sum[:checksumBytes]
}

// sessionID returns the ID of the token's session.
func (t refreshToken) sessionID() string {
	sum := sha256.Sum256(t.family[:])
	return idEncoding.EncodeToString(sum[:idBytes])
}

// isSessionID reports whether id has the form of a session's ID.
func isSessionID(id string) bool {
	if len(id) != idEncoding.EncodedLen(idBytes) {
		return false
	}
	_, err := idEncoding.DecodeString(id)
	return err == nil
}

// hash returns what a row stores in place of the token.
func (t refreshToken) hash() []byte {
	sum := sha256.Sum256(t.secret[:])
	return sum[:]
}

// hasHash reports in constant time whether t is the token that a row stores.
func (t refreshToken) hasHash(hash []byte) bool { return hmac.Equal(t.hash(), hash) }

// successor derives the next token. The row keeps the salt, so a retry derives the same token again. Neither a token
// nor a row is enough to do that alone.
func (t refreshToken) successor(salt []byte) refreshToken {
	mac := hmac.New(sha256.New, t.secret[:])
	mac.Write(salt)
	return refreshToken{family: t.family, secret: [secretBytes]byte(mac.Sum(nil))}
}
