package blacklist

import (
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"strings"
)

// document reads JSON that is not divided by lines: arrays, and objects as jq prints them.
type document struct {
	budget  io.LimitedReader // bounds what the decoder buffers for one item
	decoder *jsontext.Decoder
	objects *objects
	list    columns // for items that are strings or numbers
	number  int
}

func newDocument(in io.Reader, objects *objects) *document {
	d := &document{objects: objects, list: columns{id: 1, scopeName: objects.opts.Scope}}
	d.budget.R = in
	// A bad string or a repeated member is the failure of one item, which objects reports.
	d.decoder = jsontext.NewDecoder(&d.budget, jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true))
	return d
}

func (d *document) next() (Row, error) {
	item, err := d.readItem()
	if err != nil {
		return Row{}, d.describe(err)
	}
	d.number++
	row := Row{Number: d.number}
	switch item.Kind() {
	case '{':
		row.Request, row.Err = d.objects.request(item)
	case '"', '0':
		row.Request, row.Err = d.list.request([]string{strings.TrimSpace(textOf(item))}, d.objects.opts)
	default:
		row.Err = errors.New("the item is not an object, a string or a number")
	}
	return row, nil
}

// readItem returns the next value that is not an outermost array.
func (d *document) readItem() (jsontext.Value, error) {
	for {
		d.budget.N = 1 << 20
		if kind := d.decoder.PeekKind(); kind != ']' && (kind != '[' || d.decoder.StackDepth() > 0) {
			return d.decoder.ReadValue()
		}
		if _, err := d.decoder.ReadToken(); err != nil {
			return nil, err
		}
	}
}

// describe returns err in words that do not quote the file.
func (d *document) describe(err error) error {
	_, syntax := errors.AsType[*jsontext.SyntacticError](err)
	switch {
	case d.budget.N == 0:
		return fmt.Errorf("item %d exceeds 1 MiB; the list must be the outermost array", d.number+1)
	case syntax || errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("the JSON is invalid or cut off at item %d", d.number+1)
	}
	return err
}
