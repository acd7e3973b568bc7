package leaks_test

import (
	"bytes"
	"encoding/gob"
	"encoding/xml"
	"reflect"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/token"
	"rescind/token/issuer"
)

// The embedded types that hide secrets must not disturb encoders that walk all fields, as session stores and caches do.
func TestGobAndYAMLCarryTokens(t *testing.T) {
	for _, sent := range []any{
		&sessions.Tokens{AccessToken: "a", RefreshToken: "b"},
		&issuer.Pair{AccessToken: "a", RefreshToken: "b"},
		&guard.Claims{Raw: "a"},
	} {
		kind := reflect.TypeOf(sent).Elem()

		var stream bytes.Buffer
		if err := gob.NewEncoder(&stream).Encode(sent); err != nil {
			t.Errorf("gob does not encode %T: %v", sent, err)
		}
		received := reflect.New(kind).Interface()
		if err := gob.NewDecoder(&stream).Decode(received); err != nil || !reflect.DeepEqual(sent, received) {
			t.Errorf("%T does not survive gob: %v", sent, err)
		}

		text := must(yaml.Marshal(sent))(t)
		received = reflect.New(kind).Interface()
		if err := yaml.Unmarshal(text, received); err != nil || !reflect.DeepEqual(sent, received) {
			t.Errorf("%T does not survive as %s: %v", sent, text, err)
		}
	}
}

func TestXMLLosesNoSecretInSilence(t *testing.T) {
	b := &bed{t: t, secrets: map[string][]byte{}}
	for _, pointer := range b.openValues() {
		if text, err := xml.Marshal(pointer); err == nil {
			t.Errorf("%T is encoded as %s", pointer, text)
		}
	}
}

func TestXMLCarriesWhatIsMeantToTravel(t *testing.T) {
	for _, sent := range []any{
		sessions.Tokens{AccessToken: "travels"},
		issuer.Pair{AccessToken: "travels"},
		token.TrustedIssuer{Issuer: "travels"},
	} {
		if text, err := xml.Marshal(sent); err != nil || !strings.Contains(string(text), ">travels<") {
			t.Errorf("%T is encoded as %s: %v", sent, text, err)
		}
	}
}
