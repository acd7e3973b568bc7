package dburl_test

import (
	"strings"
	"testing"

	"rescind/internal/wiring/dburl"
)

// addresses gives the host, socket, socket port and database of each URL.
var addresses = map[string]string{
	"postgres://app:pw@db:5433/shop":                          "db:5433|||shop",
	"postgres://app:p@w@a:1,[::1]:2/shop":                     "a:1,[::1]:2|||shop",
	"jdbc:postgresql://db/shop?user=app":                      "db|||shop",
	"postgresql+pg8000://app:pw@/shop?unix_sock=/run/x":       "|||shop",
	"postgres://app:pw@%2Fcloudsql%2Fp%3Ar%3Ai/shop":          "|/cloudsql/p:r:i||shop",
	"postgres://app:pw@%2Fcloudsql%2Fp:r:i:5433/shop":         "|/cloudsql/p:r:i|5433|shop",
	"postgres://app:pw@//cloudsql/p:r:i/shop":                 "|/cloudsql/p:r:i||shop",
	"postgres://app:pw@/cloudsql/p:r:i/shop":                  "|/cloudsql/p:r:i||shop",
	"mysql://app:pw@unix(/cloudsql/p:r:i)/shop?parseTime=yes": "|/cloudsql/p:r:i||shop",
	"mysql://app:pw@tcp(db:3306)/shop":                        "db:3306|||shop",
}

func TestAddresses(t *testing.T) {
	for text, want := range addresses {
		u, err := dburl.Parse(text)
		got := strings.Join([]string{u.Host, u.Socket, u.SocketPort, u.Database}, "|")
		if err != nil || got != want {
			t.Errorf("%s: got %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestMistakes(t *testing.T) {
	for text, want := range map[string]string{
		"${DATABASE_URL}":                       "nothing has expanded",
		"$(DATABASE_URL)":                       "nothing has expanded",
		"$DATABASE_URL":                         "nothing has expanded",
		"${{ Postgres.DATABASE_URL }}":          "nothing has expanded",
		"postgres://app:$(DB_PASSWORD)@db/shop": "nothing has expanded",
		"postgres://app:${DB_PASSWORD}@db/shop": "nothing has expanded",
		"postgres://app:pw@p:r:i/shop":          "?host=/cloudsql/",
		"postgres://app:pw":                     "a URL such as",
		"app:pw@tcp(db:3306)/shop":              "a URL such as",
		"sqlite:app.db":                         "in place of SQLite",
	} {
		if _, err := dburl.Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestTextAroundTheURLIsNamed(t *testing.T) {
	const url = "postgres://app:pw@db/shop"
	for text, want := range map[string]string{
		"DATABASE_URL=" + url:         "remove the name",
		"export DB='" + url + "'":     "remove the name",
		"url: " + url:                 "remove the name",
		"# production\n" + url:        "remove the comment",
		url + " # production":         "remove the comment",
		url + "\n" + url:              "several lines",
		`"` + url + `",`:              "quotation mark",
		"postgres://app:p #w@db/shop": "percent-encode",
		"host=db password=pw":         "a URL such as",
	} {
		if _, err := dburl.Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

// FuzzParse checks that what Redact shows does not depend on the password.
func FuzzParse(f *testing.F) {
	for text := range addresses {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		shown, err := dburl.Parse(dburl.Redact(text))
		if err != nil {
			return
		}
		if password, has := shown.User.Password(); has && password != "xxxxx" {
			t.Errorf("%q is shown with the password %q", text, password)
		}
	})
}
