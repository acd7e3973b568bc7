package apiclient

// This file lists the values in an answer.

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/html"

	"rescind/internal/base/userfile"
)

// field is a text in an answer, and its place.
type field struct {
	place
	raw   string // A placeholder gets the text as it came.
	value string // A token has no quotes and no scheme.

	link *url.URL // The text is a parameter of this link. Other fields have nil.
}

func newField(p place, raw string) field {
	return field{place: p, raw: raw, value: userfile.Token(raw)}
}

// findField returns the first field at a place that is not empty.
func findField(fields []field, p place) (field, bool) {
	for _, f := range fields {
		if f.place == p && f.raw != "" {
			return f, true
		}
	}
	return field{}, false
}

// fieldsOf returns the texts in an answer's body, cookies and headers.
func fieldsOf(a Answer) []field {
	fields := fieldsOfBody(bytes.TrimPrefix(a.body, []byte("\uFEFF")))
	fields = append(fields, fieldsOfCookies(applyCookies(nil, a.cookies()))...)
	for _, name := range slices.Sorted(maps.Keys(a.header)) {
		fields = append(fields, newField(place{inHeader, name}, a.header.Get(name)))
	}
	return fields
}

func fieldsOfCookies(cookies []cookie) (fields []field) {
	for _, c := range cookies {
		fields = append(fields, field{place: place{inCookie, c.name}, raw: c.value(), value: c.value()})
	}
	return fields
}

func fieldsOfBody(body []byte) []field {
	var document any
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber() // A float would round a long ID.
	if !json.Valid(body) || decoder.Decode(&document) != nil {
		return append(fieldsOfHTML(body), newField(place{kind: inBody}, string(body)))
	}
	if text, isText := document.(string); isText {
		return []field{newField(place{kind: inBody}, text)}
	}
	return fieldsOfJSON(nil, document)
}

// maxDepth limits how deep in JSON the client looks for a value.
const maxDepth = 12

func fieldsOfJSON(path []string, value any) (fields []field) {
	if len(path) > maxDepth {
		return nil
	}
	switch value := value.(type) {
	case string, json.Number:
		return []field{newField(place{inJSON, strings.Join(path, ".")}, fmt.Sprint(value))}
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			fields = append(fields, fieldsOfJSON(append(path, key), value[key])...)
		}
	case []any:
		for i, element := range value {
			fields = append(fields, fieldsOfJSON(append(path, strconv.Itoa(i)), element)...)
		}
	}
	return fields
}

// fieldsOfHTML returns the values of a page's input and meta elements, and then the parameters of its links.
func fieldsOfHTML(page []byte) []field {
	var fields, ofLinks []field
	tokenizer := html.NewTokenizer(bytes.NewReader(page))
	for tokenizer.Next() != html.ErrorToken {
		tag := tokenizer.Token()
		if tag.Data != "input" && tag.Data != "meta" && tag.Data != "a" {
			continue
		}

		attributes := map[string]string{}
		for _, attribute := range tag.Attr {
			attributes[attribute.Key] = attribute.Val
		}
		value := cmp.Or(attributes["value"], attributes["content"])
		if name := attributes["name"]; name != "" && value != "" {
			fields = append(fields, newField(place{inHTML, name}, value))
		}
		ofLinks = append(ofLinks, fieldsOfLink(attributes["href"])...)
	}
	return append(fields, ofLinks...)
}

func fieldsOfLink(href string) (fields []field) {
	link, err := url.Parse(href)
	if err != nil {
		return nil
	}
	query := link.Query()
	for _, name := range slices.Sorted(maps.Keys(query)) {
		f := newField(place{inHTML, name}, query.Get(name))
		f.link = link
		if f.raw != "" { // A name without a value may itself be a secret, and errors list the names.
			fields = append(fields, f)
		}
	}
	return fields
}

// contents returns a sentence, without its full stop, that names the answer's cookies and fields.
func (a Answer) contents() string {
	byKind := map[string][]field{}
	for _, f := range fieldsOf(a) {
		byKind[f.kind] = append(byKind[f.kind], f)
	}
	named := slices.Concat(byKind[inCookie], byKind[inJSON], byKind[inHTML])
	if len(named) == 0 {
		return "The answer has no cookie and no field"
	}
	return "The answer has " + listPlaces(named)
}

func listPlaces(fields []field) string {
	const most = 16
	var names []string
	for _, f := range fields[:min(len(fields), most)] {
		names = append(names, f.place.String())
	}
	if len(fields) > most {
		names = append(names, fmt.Sprint("and ", len(fields)-most, " more"))
	}
	return strings.Join(names, ", ")
}
