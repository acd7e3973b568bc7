package database_test

import (
	"strings"
	"testing"

	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

func TestMain(m *testing.M) {
	fixtures.RunInParallel(4) // The tests mostly wait.
	defer sqltest.StopShared()
	m.Run()
}

// eachServer runs a test in parallel on an empty database of each dialect.
func eachServer(t *testing.T, test func(*testing.T, *sqltest.Database)) {
	t.Parallel()
	for _, kind := range []sqltest.Kind{sqltest.Postgres, sqltest.MariaDB} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			test(t, sqltest.New(t, kind))
		})
	}
}

func must[T any](v T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func admin(t testing.TB, d *sqltest.Database, statements string) string {
	t.Helper()
	return must(d.Admin(statements))(t)
}

// wantError fails the test unless err mentions want and hides the password.
func wantError(t testing.TB, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), sqltest.Password) {
		t.Errorf("got the error %v, want one with %q and without the password", err, want)
	}
}
