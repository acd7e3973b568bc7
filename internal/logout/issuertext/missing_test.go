package issuertext

import (
	"slices"
	"testing"

	"rescind/internal/base/defaults"
)

func TestMissingClaimsUnderEachKindOfParent(t *testing.T) {
	all := defaults.Allowance{}.Needed()
	needing := func(claims ...string) string {
		return Texts(issuer{Issuer: "app", RefuseMissing: append([]string{}, claims...)})["app"]
	}
	for name, c := range map[string]struct {
		parent string
		want   []string
	}{
		"a parent that allows nothing": {parent: needing(all...), want: all},
		"a parent that allows iat":     {parent: needing("sub", "sid"), want: []string{"sub", "sid"}},
		"a parent that allows all":     {parent: needing()},
		"a guard of 0.14":              {parent: `{"needs_claims":true}`, want: []string{"sub", "iat", "sid"}},
		"a server of 0.14":             {parent: `{}`},
	} {
		own := issuer{Issuer: "app", RefuseMissing: all}
		comparison, log := follow(t, own)
		comparison.SetParent(map[string]string{"app": c.parent})
		if got := comparison.sides.complete(own).RefuseMissing; !slices.Equal(got, c.want) || log.Len() > 0 {
			t.Errorf("under %s, the follower needs %q, want %q; its log is %q", name, got, c.want, log)
		}
	}
}

func TestAScriptRecordsNoAllowance(t *testing.T) {
	if text := Texts(issuer{Issuer: "app"})["app"]; text != "{}" {
		t.Errorf("a program that judges no claims records %s", text)
	}
}
