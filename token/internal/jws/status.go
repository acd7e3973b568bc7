package jws

import (
	"encoding/json/jsontext"

	"rescind"
	"rescind/token/internal/names"
	"rescind/token/internal/strict"
)

// Status holds a token's status claim. A status claim that is not an object, or has no member status_list, belongs
// to some other convention and is ignored.
type Status struct {
	URI         string // of the list; "" if the token refers to none
	Index       uint64 // in the list
	IsMalformed bool   // the token refers to a list, but the reference cannot be parsed
}

// read reads the status claim. It only records that the claim is malformed, because such a token is refused only
// if its issuer has status lists.
func (c *Status) read(dec *jsontext.Decoder) error {
	raw, err := dec.ReadValue()
	if err != nil {
		return strict.ErrJSON
	}
	if raw.Kind() != '{' {
		return nil
	}
	err = strict.ReadObject(raw, names.DefaultMaxDepth, statusNames, func(name string, dec *jsontext.Decoder) error {
		if name != "status_list" {
			return strict.Skip(dec)
		}
		return c.readReference(dec)
	})
	if err != nil {
		*c = Status{IsMalformed: true}
	}
	return nil
}

func (c *Status) readReference(dec *jsontext.Decoder) error {
	raw, err := dec.ReadValue()
	if err != nil {
		return strict.ErrJSON
	}
	indexed := false
	readMember := func(name string, dec *jsontext.Decoder) (err error) {
		switch name {
		case "uri":
			c.URI, err = strict.ReadString(dec, rescind.MaxIDLen)
		case "idx":
			c.Index, err = strict.ReadIndex(dec)
			indexed = true
		default:
			err = strict.Skip(dec)
		}
		return err
	}
	err = strict.ReadObject(raw, names.DefaultMaxDepth, referenceNames, readMember)
	if err == nil && (!indexed || c.URI == "") {
		err = strict.ErrJSON
	}
	return err
}

var (
	statusNames    = []string{"status_list"}
	referenceNames = []string{"idx", "uri"}
)
