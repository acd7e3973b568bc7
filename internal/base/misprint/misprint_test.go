package misprint_test

import (
	"strings"
	"testing"

	"rescind"
	"rescind/internal/base/misprint"
)

func TestStrayCharacters(t *testing.T) {
	for _, id := range []string{"42\n", "42\r", " 42", "42\u00A0", "4\t2", "\uFEFF42", "42\u200B"} {
		if misprint.Of(id) == "" {
			t.Errorf("%q counts as clean", id)
		}
	}
	for _, id := range []string{"42", "Zoë Smith", "علی\u200Cرضا", rescind.DerivedIDPrefix + "abc"} {
		if flaw := misprint.Of(id); flaw != "" {
			t.Errorf("%q %s", id, flaw)
		}
	}
}

func TestHasToken(t *testing.T) {
	const jwt = "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiI3In0.c2ln"
	for id, want := range map[string]bool{
		jwt: true, "Bearer " + jwt: true, `"` + jwt + `"`: true, "eyJhbGciOiJkaXIifQ..aXY.dGV4dA.dGFn": true,
		"stolen: " + jwt + ", see ticket 7": true, "/api?token=" + jwt + "&page=2": true, "Bearer%20" + jwt: true,
		jwt[:30]: true, "surveyJanuary.pdf has " + jwt: true, "cookie rsn_" + strings.Repeat("a", 72): true,
		"first.middle.last": false, "eyJ": false, "surveyJanuary.2027.pdf": false, "HoneyJar@mail.example.com": false,
		"rsn_7": false,
	} {
		if got := misprint.HasToken(id); got != want {
			t.Errorf("%q: got %t", id, got)
		}
	}
}
