package misprint_test

import (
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

func TestIsJWT(t *testing.T) {
	const jwt = "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiI3In0.c2ln"
	for id, want := range map[string]bool{
		jwt: true, "Bearer " + jwt: true, `"` + jwt + `"`: true, "eyJhbGciOiJkaXIifQ..aXY.dGV4dA.dGFn": true,
		"first.middle.last": false, "eyJ": false,
	} {
		if got := misprint.IsJWT(id); got != want {
			t.Errorf("%q: got %t", id, got)
		}
	}
}
