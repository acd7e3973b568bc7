package issuertext

import (
	"log/slog"
	"strings"
	"testing"

	"rescind/internal/tokens/issuernames"
	"rescind/token"
)

// describe marks a name that may hold a copy with =, and a rival with !.
func describe(neighbours []issuernames.Neighbour) string {
	var words []string
	for _, neighbour := range neighbours {
		word := neighbour.Name
		if neighbour.MayHoldCopy {
			word += "="
		}
		if neighbour.IsRival {
			word += "!"
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

func TestNeighbours(t *testing.T) {
	for _, c := range []struct{ issuer, rows, neighbours string }{
		{issuer: "shop", rows: "", neighbours: "app="},
		{issuer: "shop", rows: "shop", neighbours: "app="},
		{issuer: "shop", rows: "app? shop", neighbours: "app="},
		{issuer: "shop", rows: "app shop", neighbours: "app=!"},
		{issuer: "shop", rows: "app shop?", neighbours: "app=!"},
		{issuer: "shop", rows: "app", neighbours: "app=!"},
		{issuer: "shop", rows: "app served-shop", neighbours: "app=!"},
		{issuer: "shop", rows: "foreign-app shop"},
		{issuer: "shop", rows: "app foreign-shop"},
		{issuer: "shop", rows: "named-app shop"},
		{issuer: "shop", rows: "blog shop", neighbours: "app="},
		{issuer: "shop", rows: "shop store", neighbours: "store app="},
		{issuer: "store", rows: "shop store", neighbours: "shop! app="},
		{issuer: "provider", rows: "app provider", neighbours: "app="},
		{issuer: "app", rows: "shop", neighbours: "shop=!"},
		{issuer: "app", rows: "app blog? provider shop", neighbours: "blog= provider= shop=!"},
		{issuer: "app", rows: "app foreign-shop"},
	} {
		table := tableWith(c.rows)
		if got := describe(table.Neighbours(c.issuer)); got != c.neighbours {
			t.Errorf("with the rows %q, %s has the neighbours %q, want %q", c.rows, c.issuer, got, c.neighbours)
		}
	}
}

func TestFileForAdmin(t *testing.T) {
	const warns = "a warning"
	script := Logout{Own: onlySecret}
	after := func(iss string) Logout { return Logout{Own: onlySecret, HasSeenToken: true, Iss: iss} }

	for name, c := range map[string]struct {
		logout          Logout
		rows, alsoUnder string
	}{
		"a named guard":             {Logout{Own: token.TrustedIssuer{Issuer: "shop"}}, "app shop?", ""},
		"a script":                  {script, "shop", "shop"},
		"a script that ran first":   {script, "app? shop", "shop"},
		"a new replica":             {script, "app shop", ""},
		"an unnamed stranger's row": {script, "foreign-app shop", "shop"},
		"two applications":          {script, "blog shop", warns},
		"the API's token":           {after("shop"), "app blog shop", "shop"},
		"another one has the alias": {after("shop"), "former-app shop", "shop" + warns},
		"its own token":             {after("office"), "app shop", ""},
	} {
		names := FileForAdmin(c.logout, tableWith(c.rows))
		got := strings.Join(names.AlsoUnder, " ") + strings.Repeat(warns, len(names.Doubts))
		if got != c.alsoUnder {
			t.Errorf("%s: got %q, want %q", name, got, c.alsoUnder)
		}
	}
}

func TestBelongsToOther(t *testing.T) {
	for rows, want := range map[string]bool{
		"shop": true, "store": true, "shop?": false, "foreign-shop": false, "blog": false, "app": false,
	} {
		if got := tableWith(rows).BelongsToOther("shop"); got != want {
			t.Errorf("with the rows %q, got %v", rows, got)
		}
	}
}

func TestHarmlessNames(t *testing.T) {
	shop := token.TrustedIssuer{Issuer: "shop"}
	for _, c := range []struct {
		own        token.TrustedIssuer
		rows, want string
	}{
		{own: shop, rows: "shop", want: "app"},
		{own: shop, rows: "app shop"},
		{own: shop, rows: "app? shop"},
		{own: onlySecret, rows: "foreign-blog? shop?", want: "shop"},
	} {
		if got := strings.Join(tableWith(c.rows).HarmlessTo(c.own), " "); got != c.want {
			t.Errorf("with the rows %q, the names %q are harmless to %s", c.rows, got, c.own.Issuer)
		}
	}

	if got := NewRecorded(new(slowSettings)).HarmlessTo(shop); got != nil {
		t.Errorf("before the first read, the names %q are harmless", got)
	}
}

func TestAFollowerKnowsItsParentsNames(t *testing.T) {
	c := NewComparison(slog.New(slog.DiscardHandler))
	c.SetParent(Texts(token.TrustedIssuer{Issuer: "shop"}))
	if got := describe(c.namesOf("shop").Neighbours); got != "app=" {
		t.Errorf("the neighbours are %q", got)
	}
}
