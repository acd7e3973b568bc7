package statuslists

import (
	"encoding/json/jsontext"
	"errors"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/tokens/statuslist"
	"rescind/token/internal/jws"
	"rescind/token/internal/names"
	"rescind/token/internal/strict"
)

// Type is the typ of Status List Tokens.
const Type = "statuslist+jwt"

// read verifies a Status List Token that was fetched from uri at now (draft-ietf-oauth-status-list sections 5.1 and
// 8.3). Its errors never quote the token.
func (s *Lists) read(raw, uri string, now rescind.Millis) (*fetchedList, error) {
	signer := s.signer.Load()
	payload, err := signer.open(raw)
	if err != nil {
		return nil, err
	}
	var c listClaims
	if err := strict.ReadObject(payload, names.DefaultMaxDepth, listClaimNames, c.read); err != nil {
		return nil, errors.New("the claims of the status list are not acceptable JSON or one has a wrong type or range")
	}
	switch {
	case c.sub != uri:
		return nil, errors.New("the status list belongs to another URI")
	case c.iss != "" && signer.Issuer != "" && c.iss != signer.Issuer:
		return nil, errors.New("the status list belongs to another issuer")
	case c.iat == 0 || c.bits == 0 || c.lst == "":
		return nil, errors.New("the status list lacks iat, bits or lst")
	case c.iat > now.Add(s.leeway) || c.nbf > now.Add(s.leeway):
		return nil, errors.New("the status list was issued in the future")
	case c.exp != 0 && c.exp.Add(s.leeway) <= now:
		return nil, errors.New("the status list has expired")
	}
	list, err := statuslist.Parse(c.bits, c.lst, maxListBytes)
	if err != nil {
		return nil, err
	}
	return c.schedule(list, now), nil
}

// open verifies the form, the type and the signature of a Status List Token, and returns its claims.
func (s *Signer) open(raw string) ([]byte, error) {
	c, err := jws.Split(raw, maxTokenBytes)
	if err != nil {
		return nil, err
	}
	h, err := jws.ParseHeader(c.Header, names.DefaultMaxDepth)
	if err != nil {
		return nil, err
	}
	if h.Type != Type {
		return nil, problem.Refuse(problem.ErrType, "type", "the JWT does not have the expected typ")
	}
	if err := s.Verify(c, h); err != nil {
		return nil, err
	}
	return c.Payload, nil
}

// listClaims holds the claims of a Status List Token that are checked.
type listClaims struct {
	iss, sub      string
	iat, exp, nbf rescind.Millis // 0 if absent
	ttl           time.Duration  // 0 if absent
	bits          int
	lst           string
}

var (
	listClaimNames = []string{"iss", "sub", "iat", "exp", "nbf", "ttl", "status_list"}
	listNames      = []string{"bits", "lst"}
)

func (c *listClaims) read(name string, dec *jsontext.Decoder) (err error) {
	switch name {
	case "iss":
		c.iss, err = strict.ReadString(dec, rescind.MaxIDLen)
	case "sub":
		c.sub, err = strict.ReadString(dec, rescind.MaxIDLen)
	case "iat":
		c.iat, err = strict.ReadNumericDate(dec)
	case "exp":
		c.exp, err = readPositiveDate(dec)
	case "nbf":
		c.nbf, err = strict.ReadNumericDate(dec)
	case "ttl":
		var m rescind.Millis
		m, err = readPositiveDate(dec) // like a date, ttl is a positive number of seconds
		c.ttl = time.Duration(min(m, rescind.Millis(maxTTL/time.Millisecond))) * time.Millisecond
	case "status_list":
		var raw jsontext.Value
		if raw, err = dec.ReadValue(); err == nil {
			err = strict.ReadObject(raw, names.DefaultMaxDepth, listNames, c.readList)
		}
	default:
		err = strict.Skip(dec)
	}
	return err
}

func (c *listClaims) readList(name string, dec *jsontext.Decoder) (err error) {
	switch name {
	case "bits":
		var n uint64
		n, err = strict.ReadIndex(dec)
		c.bits = int(min(n, 9))
	case "lst":
		c.lst, err = strict.ReadString(dec, maxTokenBytes)
	default:
		err = strict.Skip(dec)
	}
	return err
}

// schedule computes when the list expires and when to fetch it again. The next fetch is after the ttl, or after nine
// tenths of the remaining lifetime if that is earlier, but no sooner than minTTL.
func (c *listClaims) schedule(list *statuslist.List, now rescind.Millis) *fetchedList {
	h := &fetchedList{list: list, issued: c.iat, until: now.Add(maxAge), due: defaultTTL}
	if c.ttl != 0 {
		h.due = c.ttl
	}
	if c.exp != 0 {
		h.until = min(h.until, c.exp)
		left := time.Duration(h.until-now) * time.Millisecond // Unlike exp, until is never too far for a Duration.
		h.due = min(h.due, left*9/10)
	}
	h.due = max(h.due, minTTL)
	return h
}

// readPositiveDate reads a NumericDate other than 0, which would look like none.
func readPositiveDate(dec *jsontext.Decoder) (rescind.Millis, error) {
	m, err := strict.ReadNumericDate(dec)
	if err == nil && m == 0 {
		err = strict.ErrJSON
	}
	return m, err
}
