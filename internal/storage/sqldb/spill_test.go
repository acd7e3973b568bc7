package sqldb

import (
	"crypto/rand"
	"database/sql"
	"database/sql/driver"
	"errors"
	"strings"
	"testing"
	"time"
)

// failing is a driver whose connections fail with the given text. Like lib/pq, it leaves its URL to database/sql.
type failing string

func (f failing) Open(string) (driver.Conn, error) { return nil, errors.New(string(f)) }

func TestASpilledPasswordIsNeverQuoted(t *testing.T) {
	const (
		badURL     = string(errBadURL)
		ofPgx      = "failed to connect to `user=app@server database="
		noSuchHost = "dial tcp: lookup hunter2: no such host"
	)
	for _, c := range []struct {
		url, failure, want string
		needsOperator      bool
	}{
		// The URL shows the mistake.
		{"postgres://app:P@hunter2/x@db/app", noSuchHost, badURL, true},
		{"postgresql://app:P@hunter2#x@db:5432", noSuchHost, badURL, true},
		{"postgres://app:P@hunter2?x@db/app?sslmode=disable", noSuchHost, badURL, true},
		{"postgres://app:P@hunter2/x@db", noSuchHost, "unavailable (the driver's error is hidden", false},
		{"postgres://app:P@hunter2/x?y=z@db/app", noSuchHost, "unavailable (the driver's error is hidden", false},
		{"postgres://app:P@db/hunter2@db", "no such database: hunter2", string(errLogin) + " (the driver's", true},
		{"postgres://app:P@db/hunter2@db", `cannot parse "hunter2"`, badURL, true},

		// The URL is unknown, and the text shows the mistake.
		{"", ofPgx + "app`: hostname resolving error: lookup hunter2@db: no such host", badURL, true},
		{"", ofPgx + "hunter2@db/app`: FATAL: password authentication failed (SQLSTATE 28P01)", badURL, true},
		{"", ofPgx + "hunter2@db`: connection refused", "connection refused", false},

		// There is no mistake.
		{"", ofPgx + "app`: hostname resolving error: lookup db: no such host", "lookup db", false},
		{"postgres://app@server:hunter2@db/app?user=app@server&sslcert=/a", "lookup db: no such host", "lookup db", false},
		{"postgres://app:hunter2@db/d%40b%2F1", ofPgx + "d@b/1`: connection refused", "connection refused", false},
		{"host=db password=hunter2 dbname=d@b/1", ofPgx + "d@b/1`: connection refused", "connection refused", false},
		{"app:hunter2/@x@tcp(db:3306)/app", "lookup db: no such host", "lookup db", false},
	} {
		name := rand.Text() // A driver cannot be unregistered.
		sql.Register(name, failing(c.failure))
		db, err := sql.Open(name, c.url)
		if err != nil {
			t.Fatal(err)
		}
		_, err = New(db).connect(t.Context(), time.Minute)
		db.Close()

		text := err.Error()
		if !strings.Contains(text, c.want) || strings.Contains(text, "hunter2") || NeedsOperator(err) != c.needsOperator {
			t.Errorf("%q with %q gives %q, want %q", c.url, c.failure, text, c.want)
		}
		if strings.Count(text, "percent-encode") > 1 {
			t.Errorf("the advice is repeated: %s", text)
		}
	}
}
