package token

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
)

// MarshalJSON encodes the settings that a file can hold. It returns an error if c has a field that only Go can set,
// such as a secret, or a URL that may hold a key. JSON reaches logs, and must not lose a field in silence.
func (c TrustedIssuer) MarshalJSON() ([]byte, error) {
	if name := c.fieldWithoutJSON(); name != "" {
		return nil, fmt.Errorf("token: JSON cannot carry this TrustedIssuer.%s; clear it in a copy, and set it again after "+
			"decoding", name)
	}

	type fields TrustedIssuer // This type has no MarshalJSON.
	return json.Marshal(fields(c))
}

// fieldWithoutJSON returns the name of a field that JSON would lose or must not show, or "".
func (c TrustedIssuer) fieldWithoutJSON() string {
	for field, value := range reflect.ValueOf(c).Fields() {
		isEmpty := value.IsZero() || value.Kind() == reflect.Slice && value.Len() == 0
		isLost := field.Tag.Get("json") == "-" && !isEmpty
		hasLoginOrQuery := strings.HasSuffix(field.Name, "URL") && strings.ContainsAny(value.String(), "@?")
		if isLost || hasLoginOrQuery {
			return field.Name
		}
	}
	return ""
}
