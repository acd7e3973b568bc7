package token

// This file encodes a TrustedIssuer without leaking its secrets.

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"reflect"
	"strings"
)

// MarshalJSON encodes the settings that a settings file can hold. It returns an error if c has a field that only Go
// code can set, such as a secret, or a URL whose login or query may hold a credential. Encoding such a field could leak
// it to a log, and omitting it would silently change the settings.
func (c TrustedIssuer) MarshalJSON() ([]byte, error) {
	if name := c.fieldWithoutJSON(); name != "" {
		return nil, fmt.Errorf("token: JSON cannot carry this TrustedIssuer.%s; clear it in a copy, and set it again after "+
			"decoding", name)
	}

	type fields TrustedIssuer // This type has no MarshalJSON.
	return json.Marshal(fields(c))
}

// MarshalXML refuses the same values as MarshalJSON.
func (c TrustedIssuer) MarshalXML(e *xml.Encoder, start xml.StartElement) error {
	if name := c.fieldWithoutJSON(); name != "" {
		return fmt.Errorf("token: XML cannot carry this TrustedIssuer.%s; clear it in a copy", name)
	}

	type fields TrustedIssuer // This type has no MarshalXML.
	return e.EncodeElement(fields(c), start)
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
