package sqlstore

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/internal/testing/sqltest"
)

// TestRemovingRescind follows the section "Remove Rescind" of docs/library/changes.md.
func TestRemovingRescind(t *testing.T) {
	page := must(os.ReadFile("../../docs/library/changes.md"))(t)
	drop := regexp.MustCompile(`DROP TABLE[^;]*;`).FindString(string(page))

	// passes is the application's check after the removal.
	passes := func(raw string, key []byte, now time.Time) bool {
		keyFunc := func(*jwt.Token) (any, error) { return key, nil }
		_, err := jwt.Parse(raw, keyFunc, jwt.WithTimeFunc(func() time.Time { return now }))
		return err == nil
	}

	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		g, _, err := openGuard(t, poolOf(t, d.URL()))
		if err != nil {
			t.Fatal(err)
		}
		raw := mint(t, "phone")
		if err := g.LogoutToken(t.Context(), raw); err != nil {
			t.Fatal(err)
		}
		lastLogout := time.Now()
		if err := g.Close(); err != nil {
			t.Fatal(err)
		}

		if !passes(raw, secret, lastLogout) {
			t.Error("removing the guard alone should revive the token")
		}
		if passes(raw, []byte("a new secret that has signed nothing"), lastLogout) {
			t.Error("the token passes after a change of the secret")
		}
		if passes(raw, secret, lastLogout.Add(time.Hour+2*time.Minute)) {
			t.Error("the token passes after the wait")
		}

		const tables = "SELECT table_name FROM information_schema.tables WHERE table_name LIKE 'rescind%' AND "
		here := tables + "table_schema = current_schema()"
		if strings.HasPrefix(d.URL(), "mysql") {
			here = tables + "table_schema = database()"
		}
		if before := admin(t, d, here); !strings.Contains(before, "rescind_log") {
			t.Fatalf("the query finds the tables %q", before)
		}
		admin(t, d, drop)
		if left := admin(t, d, here); strings.Contains(left, "rescind") {
			t.Errorf("the page's statement leaves these tables:\n%s", left)
		}
	})
}
