package wire

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"time"

	"rescind"
	"rescind/internal/base/duration"
)

// Text is a JSON string that records whether it was present. An omitted identifier takes a default, whereas an
// empty one is a mistake. Text refuses null.
type Text struct {
	Value string
	Set   bool
}

// UnmarshalJSONFrom reads a string.
func (t *Text) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	tok, err := dec.ReadToken()
	if err != nil {
		return err
	}
	if tok.Kind() != jsontext.KindString {
		return &rescind.InvalidError{Problem: "must be a string"}
	}
	*t = Text{Value: tok.String(), Set: true}
	return nil
}

// TextList is a JSON string or a list of strings.
type TextList []string

// UnmarshalJSONFrom reads one or several strings.
func (l *TextList) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	val, err := dec.ReadValue()
	if err != nil {
		return err
	}
	*l = make(TextList, 1)
	if val.Kind() == jsontext.KindString {
		return json.Unmarshal(val, &(*l)[0])
	}
	if val.Kind() != jsontext.KindBeginArray || json.Unmarshal(val, (*[]string)(l)) != nil {
		return &rescind.InvalidError{Problem: "must be a string or a list of strings"}
	}
	return nil
}

// Instant is a time in a request: an RFC 3339 string, or a number of Unix seconds that may have a fraction.
type Instant struct {
	Value time.Time
	Set   bool
}

var errInstant = &rescind.InvalidError{
	Problem: "must be an RFC 3339 time or a plain number of Unix seconds, before the year 10000",
}

// UnmarshalJSONFrom reads a time after the Unix epoch and before the year 10000. That range prevents overflow, and
// excludes the zero time, which would select a default.
func (i *Instant) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	val, err := dec.ReadValue()
	if err != nil {
		return err
	}
	var t time.Time
	switch val.Kind() {
	case jsontext.KindString:
		t, err = parseRFC3339(val)
	case jsontext.KindNumber:
		t, _ = duration.ParseUnix(string(val)) // The zero time is refused below.
	default:
		err = errInstant
	}
	if err != nil || t.Unix() <= 0 {
		return errInstant
	}
	*i = Instant{Value: t, Set: true}
	return nil
}

// parseRFC3339 leaves the reading to the JSON package, which is strict;
// [time.Parse] and [time.Time.UnmarshalText] also take a comma, one-digit hours
// and offsets that RFC 3339 does not know.
func parseRFC3339(val jsontext.Value) (t time.Time, err error) {
	err = json.Unmarshal(val, &t)
	return t, err
}

// Lifetime is a duration in a request: a string such as "5m", or a whole number of seconds.
type Lifetime time.Duration

// UnmarshalJSONFrom reads a positive duration of at most a year.
func (l *Lifetime) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	val, err := dec.ReadValue()
	if err != nil {
		return err
	}
	var d time.Duration
	switch val.Kind() {
	case jsontext.KindString:
		var s string
		if err = json.Unmarshal(val, &s); err == nil {
			d, err = duration.Parse(s)
		}
	case jsontext.KindNumber:
		var seconds int32
		err = json.Unmarshal(val, &seconds)
		d = time.Duration(seconds) * time.Second
	}
	if err != nil || d <= 0 || d > 365*24*time.Hour {
		return &rescind.InvalidError{Problem: "must be a duration such as 5m or 3d, or whole seconds, at most 365d"}
	}
	*l = Lifetime(d)
	return nil
}
