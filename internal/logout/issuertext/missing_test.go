package issuertext

import (
	"slices"
	"testing"
	"time"
)

func TestMissingClaimsUnderEachKindOfParent(t *testing.T) {
	all := []string{"sub", "iat", "sid"}
	guard := func(refused ...string) string {
		return Texts(issuer{Issuer: "app", RefreshLifetime: time.Hour, RefuseMissing: append([]string{}, refused...)})["app"]
	}
	for name, c := range map[string]struct {
		parent string
		want   []string
	}{
		"a guard":                 {parent: guard(all...), want: all},
		"a guard that allows iat": {parent: guard("sub", "sid"), want: []string{"sub", "sid"}},
		"a guard that allows all": {parent: guard()},
		"a server":                {parent: Texts(issuer{Issuer: "app"})["app"], want: all},
	} {
		own := issuer{Issuer: "app", RefuseMissing: all}
		comparison, log := follow(t, own)
		comparison.SetParent(map[string]string{"app": c.parent})
		if got := comparison.sides.complete(own).RefuseMissing; !slices.Equal(got, c.want) || log.Len() > 0 {
			t.Errorf("under %s, the follower needs %q, want %q; its log is %q", name, got, c.want, log)
		}
		if got := comparison.sides.complete(issuer{Issuer: "app"}).RefuseMissing; got != nil {
			t.Errorf("under %s, a server needs %q", name, got)
		}
	}
}
