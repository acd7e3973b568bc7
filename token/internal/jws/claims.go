package jws

import (
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/tokens/sessiontoken"
	"rescind/token/internal/names"
	"rescind/token/internal/strict"
)

// Claims holds the claims that a verifier checks, as the token states them. Identifiers are kept byte for byte and
// never normalised, so the NFC and NFD forms of a name are different identifiers.
type Claims struct {
	Iss, Sub, JTI, SID, ClientID, AZP string

	Aud        []string
	Scope, Scp []string // the scopes in each of these claims

	// A time is 0 if the token lacks the claim. An exp of 0 is a flaw; see readExpiry. In the other claims, 0 counts as
	// absent, because Keycloak writes it that way.
	Exp, Nbf, Iat, AuthTime rescind.Millis

	// Only package issuer sets these claims; see package names.
	SessionAud    []string
	SessionIssued rescind.Millis
	ClientSession bool

	Login rescind.Millis // Only package sessions sets this claim; see sessiontoken.LoginClaim.

	Confirmation *Confirmation // nil if the token is not bound to its holder
	Status       Status
	Marks        Marks

	// NonStandard is the refusal for the first claim in a form that only the setting lenient-claims accepts. CompositeSub
	// is the refusal for a sub that is an object or array, which only subject-claim accepts. Which of them apply is known
	// only after iss has been read.
	NonStandard, CompositeSub error

	// Flawed lists the flaws of the ignorable claims. Such a claim counts as absent, unless its flaw is tolerable.
	Flawed []FlawedClaim
}

// ignorable lists the claims that have no say under the settings of some issuers.
var ignorable = []string{"auth_time", "aud", "iss", "azp"}

// FlawedClaim is a claim whose value does not have the standard form.
type FlawedClaim struct {
	Name string
	Flaw *strict.Flaw
}

// Refusal returns the error for a token that f refuses.
func (f FlawedClaim) Refusal() error { return RefuseValue(f.Name, "the claim "+f.Name, f.Flaw) }

func refuseClaims(reason string) error { return problem.Refuse(problem.ErrClaims, "claims", reason) }

// RefuseValue refuses the value of a claim. called is the phrase for the claim in the Reason, which clients see.
func RefuseValue(claim, called string, flaw *strict.Flaw) error {
	advice := "it must be " + flaw.Want
	if flaw.Tolerable {
		advice += "; set lenient-claims to accept it as it is"
	}
	return problem.RefuseClaim(problem.ErrClaims, "claims", claim, called+" "+flaw.Problem, advice)
}

// ParseClaims is ReadClaims for a caller that asks no issuer. It refuses each claim that is unreadable.
func ParseClaims(raw []byte, maxDepth int) (Claims, error) {
	c, err := ReadClaims(raw, maxDepth)
	if err == nil {
		err = c.JudgeFlawed()
	}
	if err != nil {
		return Claims{}, err
	}
	return c, nil
}

// JudgeFlawed treats c.Flawed like the flaws of claims that no issuer ignores.
func (c *Claims) JudgeFlawed() error {
	for _, f := range c.Flawed {
		if err := c.judge(f); err != nil {
			return err
		}
	}
	return nil
}

// ReadClaims reads a claims set (RFC 7519 section 4). It only records the forms that some settings allow,
// and the caller must decide about those.
func ReadClaims(raw []byte, maxDepth int) (Claims, error) {
	var c Claims
	if err := strict.ReadClaims(raw, maxDepth, names.Claims, c.Read); err != nil {
		if err == strict.ErrDepth {
			err = refuseClaims(fmt.Sprintf("the claims are nested more than %d levels deep", maxDepth))
		} else if _, named := errors.AsType[*problem.Refusal](err); !named {
			err = refuseClaims("the claims are not a valid JSON object, or have an ambiguous name")
		}
		return Claims{}, err
	}
	// Every ID token has iss. Keycloak's access tokens have a nonce too, and say that they are access tokens.
	if m := &c.Marks; m.ID == "" && m.Nonce && !m.Access && c.Iss != "" {
		m.ID = "nonce"
	}
	return c, nil
}

// Read reads the value of one claim.
func (c *Claims) Read(name string, dec *jsontext.Decoder) (err error) {
	switch name {
	case "iss":
		c.Iss, err = c.readIdentifier(name, dec)
	case "sub":
		c.Sub, err = c.readSubject(dec)
	case "jti":
		c.JTI, err = c.readIdentifier(name, dec)
	case "sid":
		c.SID, err = c.readIdentifier(name, dec)
	case "client_id":
		c.ClientID, err = c.readIdentifier(name, dec)
	case "azp":
		c.AZP, err = c.readIdentifier(name, dec)
	case "aud":
		c.Aud, err = c.readAudience(name, dec)
	case "exp":
		c.Exp, err = c.readExpiry(dec)
	case "auth_time":
		c.AuthTime, err = c.readTime(name, dec)
	case "iat":
		c.Iat, err = c.readTime(name, dec)
	case "nbf":
		c.Nbf, err = c.readTime(name, dec)
	case "scope":
		// Some tutorials mark a refresh token by this scope alone.
		if c.Scope, err = readScopes(dec); len(c.Scope) == 1 && strict.IsRefresh(c.Scope[0]) {
			c.Marks.Refresh = name
		}
	case "scp":
		c.Scp, err = readScopes(dec)
	case "status":
		err = c.Status.read(dec)
	case "cnf":
		if c.Confirmation, err = readConfirmation(dec); err != nil {
			err = RefuseValue(name, "the claim cnf", &strict.Flaw{
				Problem: "is malformed", Want: "an object that names a key, such as by jkt or x5t#S256",
			})
		}
	case names.SessionIssued:
		c.SessionIssued, err = c.readTime(name, dec)
	case names.SessionAudience:
		c.SessionAud, err = c.readAudience(name, dec)
	case names.ClientSession:
		c.ClientSession, err = strict.ReadBool(dec)
	case sessiontoken.LoginClaim:
		c.Login, err = readLogin(dec)
	default:
		return c.Marks.read(name, dec)
	}
	return err
}

// tolerate returns the refusal for a flaw in the claim name, or notes the flaw if some settings would accept the token.
// flaw may be nil.
func (c *Claims) tolerate(name string, flaw *strict.Flaw) error {
	if flaw == nil {
		return nil
	}

	f := FlawedClaim{Name: name, Flaw: flaw}
	if slices.Contains(ignorable, name) {
		c.Flawed = append(c.Flawed, f)
		return nil
	}
	return c.judge(f)
}

// judge returns the refusal for f, or notes it if lenient-claims would accept the claim.
func (c *Claims) judge(f FlawedClaim) error {
	if !f.Flaw.Tolerable {
		return f.Refusal()
	}
	if c.NonStandard == nil {
		c.NonStandard = f.Refusal()
	}
	return nil
}

func (c *Claims) readIdentifier(name string, dec *jsontext.Decoder) (string, error) {
	value, err := dec.ReadValue()
	if err != nil {
		return "", strict.ErrJSON
	}
	id, flaw := strict.Identifier(value)
	return id, c.tolerate(name, flaw)
}

func (c *Claims) readSubject(dec *jsontext.Decoder) (string, error) {
	if kind := dec.PeekKind(); kind != jsontext.KindBeginObject && kind != jsontext.KindBeginArray {
		return c.readIdentifier("sub", dec)
	}
	c.CompositeSub = problem.RefuseClaim(problem.ErrClaims, "claims", "sub", "the claim sub is an object or an array",
		"it must be a string, unless subject-claim names the claim that identifies the user, such as sub.id")
	return "", strict.Skip(dec)
}

func (c *Claims) readTime(name string, dec *jsontext.Decoder) (rescind.Millis, error) {
	value, err := dec.ReadValue()
	if err != nil {
		return 0, strict.ErrJSON
	}
	at, flaw := strict.ClaimTime(value)
	return at, c.tolerate(name, flaw)
}

// readExpiry reads exp. It refuses 0, which would look like no expiry.
func (c *Claims) readExpiry(dec *jsontext.Decoder) (rescind.Millis, error) {
	isNull := dec.PeekKind() == jsontext.KindNull
	m, err := c.readTime("exp", dec)
	if err == nil && m == 0 && !isNull {
		err = c.tolerate("exp", &strict.Flaw{Problem: "is 0", Want: "a number of seconds since 1970, in the future"})
	}
	return m, err
}

// readAudience reads an identifier or an array of identifiers.
func (c *Claims) readAudience(name string, dec *jsontext.Decoder) (aud []string, err error) {
	readOne := func() error {
		s, err := c.readIdentifier(name, dec)
		if s != "" {
			aud = append(aud, s)
		}
		return err
	}
	if dec.PeekKind() != '[' {
		err := readOne()
		return aud, err
	}
	if _, err := dec.ReadToken(); err != nil {
		return nil, strict.ErrJSON
	}
	for dec.PeekKind() != ']' {
		if err := readOne(); err != nil {
			return nil, err
		}
	}
	if _, err := dec.ReadToken(); err != nil {
		return nil, strict.ErrJSON
	}
	return aud, nil
}

// readLogin reads sessiontoken.LoginClaim.
func readLogin(dec *jsontext.Decoder) (rescind.Millis, error) {
	value, err := dec.ReadValue()
	if err != nil {
		return 0, strict.ErrJSON
	}
	at, err := strconv.ParseInt(string(value), 10, 64)
	if err != nil || at <= 0 {
		flaw := &strict.Flaw{Problem: "is malformed", Want: "a whole number of milliseconds since 1970"}
		return 0, RefuseValue(sessiontoken.LoginClaim, "the claim with the time of the login", flaw)
	}
	return rescind.Millis(at), nil
}

// readScopes reads a space-separated string (RFC 9068 section 2.2.3), or a list of strings as some issuers write it.
// Any other value grants no scope.
func readScopes(dec *jsontext.Decoder) ([]string, error) {
	switch dec.PeekKind() {
	case 'n':
		return nil, strict.Skip(dec) // null counts as absent
	case '[':
	default:
		s, err := strict.ReadHint(dec)
		return strings.Fields(s), err
	}
	if _, err := dec.ReadToken(); err != nil {
		return nil, strict.ErrJSON
	}
	all := []string{}
	for dec.PeekKind() != ']' {
		s, err := strict.ReadHint(dec)
		if err != nil {
			return nil, err
		}
		if s != "" {
			all = append(all, s)
		}
	}
	if _, err := dec.ReadToken(); err != nil {
		return nil, strict.ErrJSON
	}
	return all, nil
}
