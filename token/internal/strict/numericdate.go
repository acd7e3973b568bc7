package strict

import (
	"encoding/json/jsontext"
	"strconv"

	"rescind"
	"rescind/internal/base/duration"
)

// ReadNumericDate reads a NumericDate (RFC 7519 section 2): a JSON number of seconds since 1970, in the form that
// [duration.ParseUnix] takes. Larger values are an overflow, or milliseconds taken for seconds. The result is rounded
// down to a millisecond.
func ReadNumericDate(dec *jsontext.Decoder) (rescind.Millis, error) {
	if dec.PeekKind() != '0' {
		return 0, ErrJSON
	}
	v, err := dec.ReadValue()
	if err != nil {
		return 0, ErrJSON
	}
	return ParseNumericDate(string(v))
}

// ParseNumericDate is ReadNumericDate for the text of the number.
func ParseNumericDate(text string) (rescind.Millis, error) {
	t, ok := duration.ParseUnix(text)
	if !ok {
		return 0, ErrJSON
	}
	return rescind.Millis(t.UnixMilli()), nil
}

// NumericDate writes m as a NumericDate with exactly three decimals.
func NumericDate(m rescind.Millis) jsontext.Value {
	b := strconv.AppendInt(nil, int64(m/1000), 10)
	b = append(b, '.')
	ms := strconv.Itoa(int(m%1000) + 1000)
	return append(b, ms[1:]...)
}
