package settingtext

import (
	"strings"
	"testing"
)

func TestAProblemRepeatsNoQuery(t *testing.T) {
	for _, url := range []string{"https://a.example?k=pw", "https://login.example/keys?k=pw"} {
		if got := Repeatable(url); strings.Contains(got, "pw") {
			t.Errorf("a problem repeats %q, want no query", got)
		}
	}
}
