// Package preset describes the tokens that common JWT libraries and identity providers mint by default.
//
// One table has a row for each of them. Package token fills in a TrustedIssuer from a row, the command
// "rescind issuers suggest" recognizes a row's tokens, and docs/reference/frameworks.md is generated from the table. A
// new row also needs samples of its tokens in internal/testing/fixtures, with which the tests check what the row
// promises. The preset lexik is an example.
//
// # Adding a preset
//
//  1. Add a row to table.go. Fields are the fields of an issuer's entry that the preset fills in. Marks are claims by
//     which rescind issuers suggest recognizes a token; leave them out if the tokens have no distinctive claims.
//  2. Add a sample of its access token to internal/testing/fixtures/preset_samples.go, with a comment that names your
//     source. presets.go there lists the placeholders. For a library that signs with a secret, set SecretBytes. If your
//     row says Refresh: RefreshJWT, also give the sample Refresh and RefreshLifetime, as simplejwt does.
//  3. In preset_kinds.go, next to the samples, list the other tokens that the library signs with the same key, such as
//     refresh tokens and reset links. The preset must refuse them, usually with a field such as RequireClaims:
//     []string{"kind:access"}. If there are none, write "lexik": {}.
//  4. Run this package's tests, which check that a logout ends the sample's tokens. Then test "rescind issuers suggest"
//     with the sample, and rewrite docs/reference/frameworks.md.
//
// The last two commands are:
//
//	go test ./cmd/node/internal/client -run TestEntry
//	go test ./internal/testing/manual -run TestFrameworksPage -update-reference
package preset

import (
	"fmt"
	"iter"
	"net/url"
	"slices"
	"strings"
	"time"
)

// Preset is one library or provider.
type Preset struct {
	// Name is the value of the field "preset". Find also accepts OtherNames.
	Name       string
	OtherNames []string

	// Title names the library for people.
	Title string

	Fields Fields

	// Marks are claims, each "name" or "name:value", that together identify a token of this library. A library
	// whose tokens have nothing distinctive has no marks. OnlyMarks means that a token has no other claims.
	Marks     []string
	OnlyMarks bool

	// Issuer is an example of the entry's issuer, and Key says where a team finds the key.
	Issuer, Key string

	// NamesSession and NamesUser report whether the default token has a session claim and a subject claim.
	NamesSession, NamesUser bool

	// HasAudience reports whether the default access token has aud. An entry must then say which audiences it accepts.
	HasAudience bool

	// HasAuthTime reports whether a provider's access tokens have auth_time. An entry must then say whether it counts.
	HasAuthTime bool

	Refresh Refresh

	// Add is the one claim that makes logouts end more, and where to add it. It is empty if no claim would help.
	Add string

	// Note is what else a team must know. It may be empty.
	Note string

	// Evidence says how the row was checked.
	Evidence string
}

// Fields are the values that a preset gives to the fields of the same names in token.TrustedIssuer.
type Fields struct {
	// SecretAlgorithms are the algorithms of an entry that has a secret. Empty means HS256.
	SecretAlgorithms    []string
	HS256SecretEncoding string
	AllowShortSecret    bool

	// IssIsRequestURL means that iss is the URL of the route that minted the token. See Aliases.
	IssIsRequestURL bool
	// IssIsCognitoPool means that iss is either URL of an Amazon Cognito user pool. See Aliases.
	IssIsCognitoPool bool
	AllowNoIss       bool

	SubjectClaim, SubjectPrefixClaim, SessionClaim, ClientClaim string

	RequireClaims, RefuseClaims []string
	LenientClaims               bool

	AllowNoExp                                    bool
	IssuedAtClaim                                 string
	IssuedAtOffset, AccessLifetime, RefreshWindow time.Duration
}

// Refresh is the way in which a client gets a new access token without logging in.
type Refresh int

const (
	// NoRefresh means that the user logs in again.
	NoRefresh Refresh = iota
	// RefreshJWT means that the refresh token is a JWT with the same key, which a claim marks.
	RefreshJWT
	// RefreshExpired means that the access token itself is refreshed, also after it has expired.
	RefreshExpired
	// RefreshPrivate means that only the issuer can read or verify the refresh token.
	RefreshPrivate
)

// Find returns the preset of that name, in any case. The error lists the known names.
func Find(name string) (Preset, error) {
	lower := strings.ToLower(name)
	var names []string
	for _, p := range All() {
		if p.Name == lower || slices.Contains(p.OtherNames, lower) {
			return p, nil
		}
		names = append(names, p.Name)
	}
	return Preset{}, fmt.Errorf("there is no such preset; use one of %s", strings.Join(names, ", "))
}

// AllowMissing returns the claims that the tokens of the named preset may lack. It returns nil if there is no such
// preset. A library without sessions cannot write sid, and its clients send the refresh token to log out. No preset
// allows a token without a user, because every ban would miss it.
func AllowMissing(name string) []string {
	if p, err := Find(name); err != nil || p.NamesSession {
		return nil
	}
	return []string{"sid"}
}

// Algorithms returns the algorithms of an entry with a secret, or of one with public keys.
func (f Fields) Algorithms(secret bool) []string {
	switch {
	case !secret:
		return []string{"RS256", "PS256", "ES256", "ES384", "EdDSA"}
	case len(f.SecretAlgorithms) == 0:
		return []string{"HS256"}
	}
	return f.SecretAlgorithms
}

// Aliases returns the issuer-aliases of an entry for issuer. Where iss is the URL of a request, the alias covers
// every route on the issuer's host, so that the login route and the refresh route count as one issuer.
func (f Fields) Aliases(issuer string) []string {
	if other := OtherCognitoURL(issuer); f.IssIsCognitoPool && other != "" {
		return []string{other}
	}
	u, err := url.Parse(issuer)
	if !f.IssIsRequestURL || err != nil || u.Scheme == "" || u.Host == "" {
		return nil
	}
	return []string{u.Scheme + "://" + u.Host + "/*"}
}

// Alternatives yields the parts of a setting's value that names several claims, as "id or userId" does. It yields any
// other value whole.
func Alternatives(claims string) iter.Seq[string] { return strings.SplitSeq(claims, " or ") }
