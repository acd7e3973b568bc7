package token

import (
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"rescind"
	"rescind/token/internal/jws"
	"rescind/token/internal/names"
	"rescind/token/internal/strict"
	"rescind/token/jwe"
)

// Diagnosis identifies the part of a token that caused its rejection. It is meant for operators only: unlike an
// [Error], it quotes the token's claims and the verifier's settings.
type Diagnosis struct {
	Claim  string // the claim or header parameter; "" if the token's form or the node is at fault
	Found  string // its value as shortened JSON, or "missing"; untrusted unless the signature is valid
	Advice string // the expected value, and the setting that would accept the token, if any
}

// refusedToken holds the parts of a refused token that can be parsed.
type refusedToken struct {
	header, payload jsontext.Value // nil if the token cannot be split into its parts
	encryption      *jwe.Header    // nil unless the token is encrypted
	claims          jws.Claims
	issuer          *trusted // nil if none matches
}

// claimOfCheck maps each check that examines a single claim to that claim.
var claimOfCheck = map[string]string{
	"issuer": "iss", "algorithm": "alg", "key": "kid", "audience": "aud", "holder": "cnf", "status": "status",
}

// diagnose describes why raw was refused. findings are its look-ups in the revocation list.
func (rep Reporter) diagnose(raw string, refusal *Error, findings []Finding) Diagnosis {
	t := rep.readRefused(raw)
	d := Diagnosis{Claim: cmp.Or(refusal.Claim, claimOfCheck[refusal.Check]), Advice: refusal.Advice}
	switch {
	case refusal.Check == "size":
		d.Found, d.Advice = fmt.Sprint(len(raw), " bytes"), fmt.Sprint("at most ", rep.v.config.MaxTokenBytes, " bytes")
	case refusal.Check == "form":
		d.Found = fmt.Sprintf("%d bytes with %d dots", len(raw), strings.Count(raw, "."))
		d.Advice = "a token is three parts in unpadded base64url, joined by dots, without quotes or white space; " +
			"an encrypted token has five parts and needs decryption-keys-file, and allow-unsigned-jwe if it is not signed"
	case refusal.Check == "encryption" && t.encryption != nil:
		d.Found = t.encryption.String()
		if errors.Is(refusal, ErrUnknownKey) || errors.Is(refusal, ErrDecryption) {
			d.Advice = "decryption-keys-file must hold the key that the issuer encrypts with, with this alg and enc"
		}
	case refusal.Check == "header" && d.Claim == "":
		d.Claim, d.Found = strict.Diagnose(t.header, rep.v.config.MaxDepth, jws.HeaderNames)
		d.Advice = wantObject + ", and the standard names in lower case"
	case refusal.Check == "claims" && d.Claim == "":
		d.Claim, d.Found = strict.DiagnoseClaims(t.payload, rep.v.config.MaxDepth, names.Claims)
		d.Advice = wantObject + ", and each standard name in one spelling"
	case errors.Is(refusal, ErrPredated):
		d.Claim = "iat"
		if t.issuer != nil && t.claims.Iat == 0 {
			d.Claim = cmp.Or(t.issuer.IssuedAtClaim, d.Claim)
		}
		d.Found = t.quote(d.Claim, refusal)
		d.Advice = cmp.Or(d.Advice, "the user must have logged in after the list's start time, which 'rescind status' "+
			"shows; the list knows no earlier logout, and store.empty-until is only for a first deployment")
	case refusal.Check == "revocation":
		if i := slices.IndexFunc(findings, func(f Finding) bool { return f.Covers }); i >= 0 {
			d = Diagnosis{Claim: findings[i].Name, Found: findings[i].Value, Advice: findings[i].Why()}
		}
	default:
		d.Found = t.quote(d.Claim, refusal)
		d.Advice = strings.Trim(rep.expected(t, refusal)+"; "+d.Advice, "; ")
	}
	return d
}

const wantObject = "it must be one JSON object in UTF-8 that has each name once"

// readRefused parses as much of raw as it can, without checking the signature.
func (rep Reporter) readRefused(raw string) (t refusedToken) {
	trust := rep.v.trust.Load()
	if rep.v.looksEncrypted(trust, raw) {
		d, _ := rep.v.decrypt(trust, raw)
		raw, t.encryption = d.plaintext, d.header
		if c, unsigned := d.unsigned(rep.v.config.MaxDepth); unsigned {
			t.header, t.payload = c.Header, c.Payload
			t.claims, t.issuer, _ = d.unsignedClaims(trust, c.Payload, rep.v.config.MaxDepth)
			return t
		}
	}
	if c, err := jws.Split(raw, rep.v.config.MaxTokenBytes); err == nil {
		t.header, t.payload = c.Header, c.Payload
		t.claims, _ = jws.ReadClaims(c.Payload, rep.v.config.MaxDepth)
		t.issuer = trust.names.find(t.claims.Iss)
	}
	return t
}

// quote returns the value of a claim or header parameter for people to read.
func (t refusedToken) quote(claim string, refusal *Error) string {
	if claim == "" {
		return ""
	}
	value := strict.FindClaim(t.payload, claim)
	if value == nil {
		value = findNamed(t.payload, claim)
	}
	inHeader := slices.Contains([]string{"header", "algorithm", "key", "signature"}, refusal.Check)
	if inHeader || claim == headerType {
		value = strict.FindClaim(t.header, strings.TrimPrefix(claim, "header "))
	}
	if value == nil && refusal.Check == "type" {
		value = t.claimOfEntry(claim)
	}
	if value == nil {
		return "missing"
	}
	isTime := refusal.Check == "time" || errors.Is(refusal, ErrPredated)
	if at, flaw := strict.ClaimTime(value); isTime && (flaw == nil || flaw.Tolerable) {
		return fmt.Sprintf("%s (%s)", value, formatTime(at))
	}
	return fmt.Sprintf("%.200s", value)
}

// claimOfEntry returns the value of the claim that an entry of RequireClaims or RefuseClaims refers to, or nil. The
// entry has the form "claim:value". Both parts may contain colons, so claimOfEntry tries the longest name first.
func (t refusedToken) claimOfEntry(entry string) (value jsontext.Value) {
	for i := len(entry) - 1; i > 0 && value == nil; i-- {
		if entry[i] == ':' {
			value = strict.FindClaim(t.payload, entry[:i])
		}
	}
	return value
}

// expected returns what the verifier's settings ask for in the check that refused the token, or "".
func (rep Reporter) expected(t refusedToken, refusal *Error) string {
	switch check := refusal.Check; {
	case check == "time":
		return rep.expectedTime(t, refusal)
	case check == "issuer":
		return "the trusted issuers are " + quoteAll(slices.Sorted(maps.Keys(rep.v.trust.Load().issuers)))
	case t.issuer == nil:
		return ""
	case check == "algorithm":
		return "algorithms allows " + quoteAll(t.issuer.Algorithms) + "; add the token's if its issuer uses it"
	case check == "audience":
		return "aud must contain one of " + quoteAll(t.issuer.Audience) + ", as audience says"
	case check == "type" && refusal.Claim == headerType && refusal.Advice == "":
		return "types allows " + quoteAll(t.issuer.types) + "; add the token's if it is an access token"
	case check == "key":
		return "kid and alg must match a current key in the issuer's jwks-url or jwks-file"
	case check == "signature" && t.issuer.usesSecret():
		return "the secret must be the one that the application signs with; if its library decodes the secret " +
			"first, set hs256-secret-encoding to base64 or hex"
	case check == "signature":
		return "one of the keys in the issuer's jwks-url or jwks-file must have signed exactly these bytes"
	case check == "holder":
		return "set sender-constrained to check, and send the proof or certificate with each request"
	case check == "status":
		return "it must refer to a valid entry of a list that status-lists covers"
	}
	return ""
}

func (rep Reporter) expectedTime(t refusedToken, refusal *Error) string {
	expected := "this node's clock says " + formatTime(rescind.MillisOf(rep.v.config.Now()))
	switch {
	case refusal == errLongerThanAccessLifetime && t.issuer != nil:
		return fmt.Sprintf("%s, and access-lifetime is %v", expected, t.issuer.AccessLifetime)
	case errors.Is(refusal, ErrLifetime):
		return fmt.Sprintf("%s, and the maximum lifetime is %v", expected, rep.v.maxLifetime())
	case errors.Is(refusal, ErrExpired) && t.claims.Exp == 0:
		return fmt.Sprintf("%s, and a token without exp expires tokens.max-lifetime (%v) after it was issued",
			expected, rep.v.maxLifetime())
	case errors.Is(refusal, ErrExpired):
		return expected + ", and exp must be later; if the application refreshes expired tokens, set refresh-window " +
			"and ask with require_type=refresh"
	case errors.Is(refusal, ErrNotYetValid), errors.Is(refusal, ErrIssuedInFuture):
		return expected + ", and the claim must not be later; compare the clocks and time zones of node and issuer"
	}
	return ""
}

func formatTime(at rescind.Millis) string {
	return time.UnixMilli(int64(at)).UTC().Format(time.RFC3339)
}

// quoteAll lists the first few values.
func quoteAll(values []string) string {
	const most = 8
	if len(values) > most {
		return fmt.Sprintf("%q and %d more", values[:most], len(values)-most)
	}
	return fmt.Sprintf("%q", values)
}
