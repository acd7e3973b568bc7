package issuerrow

import (
	"maps"
	"slices"
	"testing"
	"time"
)

func login(claims string) Row {
	return Row{Issuer: "login", Lifetime: time.Hour, Fingerprints: 1, Claims: claims}
}

func named(issuer, claims string) Row {
	row := login(claims)
	row.Issuer = issuer
	return row
}

var (
	unnamed       = named("app", `{}`)
	ofOtherSecret = Row{Issuer: "app", Fingerprints: 2, Claims: `{}`}
	parent        = login(`{"a":1,"parent":true}`)
	tentative     = login(`{"a":1,"tentative":true}`)
)

func TestNext(t *testing.T) {
	const long = `{"a":31536000000000001,"b":2}`
	longer := Row{Issuer: "login", Lifetime: 2 * time.Hour, Fingerprints: 1, Claims: parent.Claims}
	keyless := Row{Issuer: "login", Lifetime: time.Hour, Claims: `{}`}
	rotating := Row{Issuer: "login", Lifetime: time.Hour, Fingerprints: 2<<16 | 1, Claims: `{"a":1}`}
	var none Row

	for _, c := range []struct {
		name          string
		standing      Standing
		own, recorded Row
		verdict       Verdict
		written       Row
	}{
		{"the first row", Untried, login(`{"a":1}`), none, Write, tentative},
		{"a second name", Untried, login(`{"a":1}`), unnamed, Write, tentative},
		{"a recorded name", Untried, login(`{"a":2}`), tentative, Leave, none},
		{"an added secret", Untried, rotating, login(`{"a":1}`), Write, rotating},
		{"another secret", Untried, ofOtherSecret, unnamed, Leave, none},
		{"the default name beside another", Untried, unnamed, tentative, Leave, none},

		{"the first token", Active, login(`{"a":1}`), tentative, Write, login(`{"a":1}`)},
		{"a changed setting", Active, login(`{"a":2}`), login(`{"a":1}`), Write, login(`{"a":2}`)},
		{"an added setting", Active, login(`{"b":2}`), login(`{"a":31536000000000001}`), Write, login(long)},
		{"an omitted setting", Active, login(`{}`), login(`{"a":1}`), Leave, none},
		{"an omitted tentative setting", Active, login(`{}`), tentative, Write, login(`{"a":1}`)},
		{"an omitted secret", Active, keyless, login(`{}`), Leave, none},
		{"another order", Active, login(`{"a":1,"b":2}`), login(`{"b":2,"a":1}`), Leave, none},
		{"a damaged row", Active, login(`{"a":1}`), login(`{"a`), Write, login(`{"a":1}`)},
		{"a parent's equal row", Active, login(`{"a":1}`), parent, Leave, none},
		{"a parent's other row", Active, login(`{"a":2}`), parent, Overruled, none},
		{"the default name beside a parent", Active, unnamed, parent, Overruled, none},
		{"another secret beside a parent", Active, ofOtherSecret, parent, Write, ofOtherSecret},
		{"another name beside a parent", Active, named("shop", `{}`), parent, Write, named("shop", `{}`)},

		{"a server drops a setting", Server, login(`{}`), parent, Write, login(`{}`)},
		{"a server agrees with a parent", Server, login(`{"a":1}`), parent, Leave, none},

		{"the first follower", Parent, login(`{"a":1}`), login(`{"a":1}`), Write, parent},
		{"a parent drops a setting", Parent, login(`{}`), parent, Write, login(`{"parent":true}`)},
		{"a parent changes its lifetime", Parent, login(`{"a":1}`), longer, Write, parent},
		{"a parent finds its row", Parent, login(`{"a":1}`), parent, Leave, none},
	} {
		var table []Row
		if c.recorded != none {
			table = append(table, c.recorded)
		}
		if written, verdict := next(c.own, c.standing, table); verdict != c.verdict || written != c.written {
			t.Errorf("%s: got %v and %+v, want %v and %+v", c.name, verdict, written, c.verdict, c.written)
		}
	}
}

func TestForFollowers(t *testing.T) {
	unnamedParent := named("app", `{"parent":true}`)
	renamedParent := login(`{"aliases":["old"],"parent":true}`)
	for name, c := range map[string]struct {
		table []Row
		want  []string
	}{
		"no parent":                      {[]Row{unnamed, login(`{}`)}, []string{"app", "login"}},
		"a back office without the name": {[]Row{unnamed, parent}, []string{"login"}},
		"a back office with the iss":     {[]Row{unnamedParent, login(`{}`)}, []string{"app"}},
		"a back office with an alias":    {[]Row{renamedParent, named("old", `{}`)}, []string{"login"}},
		"another secret":                 {[]Row{ofOtherSecret, parent}, []string{"app", "login"}},
		"another named application":      {[]Row{parent, named("shop", `{}`)}, []string{"login", "shop"}},
		"two parents":                    {[]Row{unnamedParent, parent}, []string{"app", "login"}},
	} {
		if got := slices.Sorted(maps.Keys(ForFollowers(c.table))); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestOnlyARowOfAnEarlierReleaseCountsAsUsedWithoutAStatement(t *testing.T) {
	for _, c := range []struct {
		table []Row
		want  bool
	}{
		{table: nil},
		{table: []Row{tentative}},
		{table: []Row{login(`{"a":1,"stating":true}`)}},
		{table: []Row{login(`{"a":1}`)}, want: true},
	} {
		for _, standing := range []Standing{Active, Server, Parent} {
			if row, _ := Next(login(`{"a":2}`), standing, c.table); row.IsUsedByEarlierRelease() != c.want {
				t.Errorf("over %v, the standing %v writes %s", c.table, standing, row.Claims)
			}
		}
	}
}
