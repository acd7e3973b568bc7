package token

import (
	"strconv"

	"github.com/go-json-experiment/json/jsontext"

	"rescind"
	"rescind/token/internal/strict"
)

// StatusReference is an entry of a Token Status List: the claim
// status.status_list of a token (draft-ietf-oauth-status-list-20 section 6).
type StatusReference struct {
	URI   string // of the list
	Index uint64 // in the list
}

// Key returns the key that revokes this entry at a node that publishes the list. It has scope jti, the list's URI
// as its issuer, and the index as its ID. No token has that issuer, so the key cannot collide with a token's key.
func (r StatusReference) Key() rescind.Key {
	return rescind.Key{Scope: rescind.ScopeJTI, Issuer: r.URI, ID: strconv.FormatUint(r.Index, 10)}
}

// statusClaim holds a token's status claim. A status claim that is not an object, or has no member status_list, belongs
// to some other convention and is ignored.
type statusClaim struct {
	StatusReference      // URI is "" if the token refers to no list
	malformed       bool // the token refers to a list, but the reference cannot be parsed
}

// readStatus reads the status claim. It only records that the claim is malformed, because such a token is refused only
// if its issuer has StatusLists.
func (c *statusClaim) readStatus(dec *jsontext.Decoder) error {
	raw, err := dec.ReadValue()
	if err != nil {
		return strict.ErrJSON
	}
	if raw.Kind() != '{' {
		return nil
	}
	err = strict.ReadObject(raw, DefaultMaxDepth, statusNames, func(name string, dec *jsontext.Decoder) error {
		if name != "status_list" {
			return strict.Skip(dec)
		}
		return c.readReference(dec)
	})
	if c.malformed = err != nil; c.malformed {
		c.StatusReference = StatusReference{}
	}
	return nil
}

func (c *statusClaim) readReference(dec *jsontext.Decoder) error {
	raw, err := dec.ReadValue()
	if err != nil {
		return strict.ErrJSON
	}
	indexed := false
	err = strict.ReadObject(raw, DefaultMaxDepth, referenceNames, func(name string, dec *jsontext.Decoder) (err error) {
		switch name {
		case "uri":
			c.URI, err = strict.ReadString(dec, rescind.MaxIDLen)
		case "idx":
			c.Index, err = readIndex(dec)
			indexed = true
		default:
			err = strict.Skip(dec)
		}
		return err
	})
	if err == nil && (!indexed || c.URI == "") {
		err = strict.ErrJSON
	}
	return err
}

var (
	statusNames    = []string{"status_list"}
	referenceNames = []string{"idx", "uri"}
)

// readIndex reads an integer in plain digits. It rejects other notations such as 1e3, because no issuer writes them and
// parsers disagree on them.
func readIndex(dec *jsontext.Decoder) (uint64, error) {
	v, err := dec.ReadValue()
	if err != nil {
		return 0, strict.ErrJSON
	}
	i, err := strconv.ParseUint(string(v), 10, 53)
	if err != nil {
		return 0, strict.ErrJSON
	}
	return i, nil
}
