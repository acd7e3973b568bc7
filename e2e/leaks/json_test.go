package leaks_test

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"rescind/follow/stream"
	"rescind/token"
	"rescind/token/jwe"
)

func TestJSONLosesNoSecretInSilence(t *testing.T) {
	b := &bed{t: t, secrets: map[string][]byte{}}
	for _, pointer := range b.openValues() {
		if text, err := json.Marshal(pointer); err == nil {
			t.Errorf("%T is encoded as %s", pointer, text)
		}
	}
}

func TestTheErrorOfJSONSaysWhatToDo(t *testing.T) {
	for want, value := range map[string]any{
		"queue the field Tokens":         token.LogoutRequest{Tokens: []string{"a"}},
		"FollowerText":                   stream.DeriveKeys(make([]byte, 32), "shop"),
		"a type of your own":             jwe.IssuerKey{},
		"TrustedIssuer.HS256Secret;":     token.TrustedIssuer{HS256Secret: []byte("a")},
		"TrustedIssuer.RefreshLifetime;": token.TrustedIssuer{RefreshLifetime: time.Hour},
		"TrustedIssuer.StatusKeysURL;":   token.TrustedIssuer{StatusKeysURL: "https://login.example/keys?key=a"},
	} {
		if _, err := json.Marshal(value); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%T gets the error %v, want one with %q", value, err, want)
		}
	}
}

func TestJSONCarriesWhatIsMeantToTravel(t *testing.T) {
	b := &bed{t: t, secrets: map[string][]byte{}}
	issuer := &token.TrustedIssuer{Issuer: "app", JWKSURL: "https://login.example/keys", AccessLifetime: time.Hour}
	for _, sent := range append(b.documents(), issuer) {
		received := reflect.New(reflect.TypeOf(sent).Elem()).Interface()
		text := must(json.Marshal(sent))(t)
		if err := json.Unmarshal(text, received); err != nil || !reflect.DeepEqual(sent, received) {
			t.Errorf("%T does not survive as %s: %v", sent, text, err)
		}
		if strings.Contains(string(text), "Unprinted") {
			t.Errorf("%T has a further member: %s", sent, text)
		}
	}
}

func TestJSONStillFillsAValueWithASecret(t *testing.T) {
	var key jwe.Key
	if err := json.Unmarshal([]byte(`{"KeyID":"a","Key":"given"}`), &key); err != nil || key.Key != "given" {
		t.Errorf("got the key %v and the error %v", key.Key, err)
	}
}
