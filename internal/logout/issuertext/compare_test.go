package issuertext

import (
	"bytes"
	"crypto/rand"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/internal/protocol/nodeapi"
	"rescind/token"
)

type issuer = token.TrustedIssuer

// follow returns the comparison of a follower that trusts own, and its log.
func follow(t *testing.T, own issuer) (*Comparison, *bytes.Buffer) {
	t.Helper()
	own.Algorithms = []string{"HS256"}
	own.HS256Secret = []byte(rand.Text() + rand.Text())
	verifier, err := token.NewVerifier(t.Context(), token.VerifierConfig{
		Checker: nodeapi.Offline{Lifetime: time.Hour},
		Issuers: []issuer{own},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(verifier.Close)

	log := new(bytes.Buffer)
	c := NewComparison(slog.New(slog.NewTextHandler(log, nil)))
	c.SetOwn(verifier, Entry{TrustedIssuer: own})
	return c, log
}

// filled returns an issuer in which every setting has a value.
func filled() issuer {
	var all issuer
	for _, field := range reflect.ValueOf(&all).Elem().Fields() {
		switch field.Interface().(type) {
		case bool:
			field.SetBool(true)
		case string:
			field.SetString("x")
		case time.Duration:
			field.SetInt(int64(time.Second))
		case []string:
			field.Set(reflect.ValueOf([]string{"y"}))
		}
	}
	all.Preset = ""
	all.EventsOnly = false
	return all
}

func TestExactlyTheseSettingsAreInherited(t *testing.T) {
	want := issuer{
		Issuer:            "x",
		AuthTime:          true,
		IssuedAtClaim:     "x",
		IssuedAtOffset:    time.Second,
		IssuedAtPrecision: time.Second,
		AccessLifetime:    time.Second,
		RefreshLifetime:   time.Second,
		RefreshWindow:     time.Second,
		AllowNoExp:        true,
		ClientClaim:       "x",
		LenientClaims:     true,
	}
	c, _ := follow(t, issuer{Issuer: "x"})
	c.SetParent(Texts(filled()))
	if got := c.sides.complete(issuer{Issuer: "x"}); !reflect.DeepEqual(got, want) {
		t.Errorf("the follower has %+v", got)
	}
	if got := c.sides.complete(issuer{Issuer: "z"}); !reflect.DeepEqual(got, issuer{Issuer: "z"}) {
		t.Errorf("an issuer that the parent lacks has %+v", got)
	}
}

func TestKeysAreThoseOfASettingsFile(t *testing.T) {
	for _, s := range slices.Concat(inheritedSettings, kindSettings) {
		field, _ := reflect.TypeFor[issuer]().FieldByName(s.field)
		if key := field.Tag.Get("yaml"); key != s.key && key != "-" {
			t.Errorf("%s has the key %q, not %q", s.field, key, s.key)
		}
	}
}

func TestDifferencesThatRemain(t *testing.T) {
	for name, c := range map[string]struct {
		own, parent issuer
		want        string
	}{
		"all is inherited":   {parent: issuer{AuthTime: true, IssuedAtOffset: time.Minute}},
		"the same value":     {own: issuer{AuthTime: true}, parent: issuer{AuthTime: true}},
		"an ignoring parent": {parent: issuer{IgnoreAuthTime: true}},
		"a stated default":   {own: issuer{AuthTime: true}},
		"an own auth-time":   {own: issuer{AuthTime: true}, parent: issuer{IgnoreAuthTime: true}, want: "auth-time: false"},
		"a standard claim":   {own: issuer{SubjectClaim: "sub", IssuedAtClaim: "iat"}},
		"own leniency":       {own: issuer{LenientClaims: true}},
		"own requirements":   {own: issuer{RequireClaims: []string{"a"}}, parent: issuer{RequireClaims: []string{"b"}}},
		"an own offset":      {own: issuer{IssuedAtOffset: time.Minute}, want: "is 1m0s here, but 0s at the parent"},
		"an own client":      {own: issuer{ClientClaim: "a"}, want: `"a" here, but "client_id"`},
		"no required claims": {parent: issuer{RequireClaims: []string{"kind:access"}}, want: "require-claims"},
		"no refused claims":  {parent: issuer{RefuseClaims: []string{"purpose"}}, want: "refuse-claims"},
		"an own preset":      {own: issuer{Preset: "echo-jwt", AccessLifetime: time.Hour}, want: "access-lifetime"},
		"no status list":     {parent: issuer{PublishedLists: []string{"https://app.example/1"}}, want: "status list"},
		"an own name":        {own: issuer{Issuer: "new", IssuerAliases: []string{"app"}}, want: `is stored under "new"`},
	} {
		t.Run(name, func(t *testing.T) {
			if c.own.Issuer == "" {
				c.own.Issuer = "app"
			}
			c.parent.Issuer = "app"
			comparison, log := follow(t, c.own)
			comparison.SetParent(Texts(c.parent))
			comparison.SetParent(Texts(c.parent))

			wanted := min(len(c.want), 1)
			found := comparison.Differences()
			if len(found) != wanted || !strings.Contains(strings.Join(found, ""), c.want) {
				t.Errorf("the differences are %q, want %q", found, c.want)
			}
			if strings.Count(log.String(), "level=WARN") != wanted || comparison.Conflict() != nil {
				t.Errorf("the conflict is %v, and the log has: %s", comparison.Conflict(), log)
			}
		})
	}
}

func TestALaterChangeIsAdoptedAndReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, log := follow(t, issuer{Issuer: "app"})
		c.SetParent(Texts(issuer{Issuer: "app"}))
		c.SetParent(Texts(issuer{Issuer: "app", IgnoreAuthTime: true}))

		const change = "auth-time: false) was false, and is now true"
		if found := strings.Join(c.Differences(), ""); !strings.Contains(found, change) {
			t.Errorf("the differences are %q", found)
		}
		if !strings.Contains(log.String(), change) {
			t.Errorf("the log has: %s", log)
		}

		time.Sleep(reportChangeFor + time.Second)
		if found := c.Differences(); len(found) > 0 {
			t.Errorf("the differences are still %q", found)
		}
	})
}

func TestTwoIssuersAreNeverMerged(t *testing.T) {
	staff, shop := issuer{Issuer: "staff"}, issuer{Issuer: "shop", AuthTime: true}

	c, _ := follow(t, shop)
	c.SetParent(Texts(staff))
	if err := c.Conflict(); err == nil || !strings.Contains(err.Error(), `the name "staff"; if both are one issuer`) {
		t.Errorf("the conflict is %v", err)
	}
	c.SetParent(Texts(staff, shop))
	if c.Conflict() != nil || len(c.Differences()) > 0 {
		t.Errorf("a parent with both issuers gives %v and %q", c.Conflict(), c.Differences())
	}

	merged := issuer{Issuer: "staff", IssuerAliases: []string{"shop"}}
	c, _ = follow(t, merged)
	c.SetParent(Texts(staff, shop))
	if found := c.Differences(); len(found) != 1 || !strings.Contains(found[0], "remove the alias") {
		t.Errorf("an alias for the second issuer gives %q", found)
	}
	if c.sides.complete(merged).AuthTime {
		t.Error("the follower has inherited from its alias, and not from the issuer with its name")
	}
	c.SetParent(Texts(merged, shop))
	if found := c.Differences(); len(found) > 0 {
		t.Errorf("the former name of a renamed issuer gives %q", found)
	}
}

func TestAFollowerPrefersTheRowsThatAreNotTentative(t *testing.T) {
	texts := map[string]string{"app": `{"tentative":true}`}
	if got := withoutTentative(texts); len(got) != 1 {
		t.Errorf("of one tentative row, %v is left", got)
	}
	texts["shop"] = "{}"
	if got := withoutTentative(texts); len(got) != 1 || got["shop"] == "" {
		t.Errorf("beside another row, %v is left", got)
	}
}

func TestAFollowerWithoutANameAdoptsOnlyASoleIssuer(t *testing.T) {
	unnamed := issuer{Issuer: "app", AllowNoIss: true, AllowAnyIss: true}
	renamed := issuer{Issuer: "store", IssuerAliases: []string{"shop"}}
	for name, c := range map[string]struct {
		parent    []issuer
		names     string
		conflicts bool
	}{
		"an unnamed parent":      {parent: []issuer{unnamed}, names: "app"},
		"one issuer":             {parent: []issuer{{Issuer: "shop", AllowNoIss: true}}, names: "shop app"},
		"a former name":          {parent: []issuer{{Issuer: "shop"}, renamed}, names: "store shop app"},
		"two issuers":            {parent: []issuer{{Issuer: "shop"}, {Issuer: "staff"}}, names: "app"},
		"two, and another claim": {parent: []issuer{{Issuer: "a"}, {Issuer: "b", SubjectClaim: "id"}}, conflicts: true},
		"two without their iss":  {parent: []issuer{renamed, {Issuer: "staff", AllowNoIss: true}}, conflicts: true},
		"one with a user claim":  {parent: []issuer{{Issuer: "shop", SubjectClaim: "id"}}, conflicts: true},
	} {
		comparison, _ := follow(t, unnamed)
		comparison.SetParent(Texts(c.parent...))
		if err := comparison.Conflict(); (err != nil) != c.conflicts {
			t.Errorf("%s: the conflict is %v", name, err)
		}

		var names []string
		for _, key := range comparison.verifier.Planner().Names(rescind.Key{Issuer: "app"}) {
			names = append(names, key.Issuer)
		}
		if got := strings.Join(names, " "); !c.conflicts && got != c.names {
			t.Errorf("%s: the follower has the names %q, want %q", name, got, c.names)
		}
	}
}
