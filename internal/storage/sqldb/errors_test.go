package sqldb

import (
	"errors"
	"fmt"
	"testing"
)

// oldPQError has the methods that lib/pq 1.10.4 gives its errors.
type oldPQError map[byte]string

func (e oldPQError) Error() string         { return "pq: " + e['M'] }
func (e oldPQError) Get(field byte) string { return e[field] }

func TestAMissingTableIsRecognisedWithoutSQLState(t *testing.T) {
	const message = `relation "public.rescind_clusters" does not exist`
	for _, err := range []error{
		oldPQError{'C': "42P01", 'M': message},
		fmt.Errorf("traced: %w", oldPQError{'C': "42P01", 'M': message}),
		errors.New("ERROR: " + message + " (SQLSTATE 42P01)"), // A wrapper has kept only the text.
		errors.New("ERROR: " + message + " (SQLSTATE=42P01)"),
		errors.New("Error 1146: Table 'app.rescind_clusters' doesn't exist"),
	} {
		if got := classify(err); !errors.Is(got, ErrNoTable) {
			t.Errorf("%q is classified as %q", err, got)
		}
	}
}

func TestOnlyLastingFailuresOfTLSNeedAnOperator(t *testing.T) {
	const lead = "failed to connect to `user=app database=app`:"
	const noTLS = "\n\t127.0.0.1:5432 (db): tls error: server refused TLS connection"
	const noTLS2 = "connect 127.0.0.1:5432 db (ssl-request): server refused or sent invalid TLS negotiation response"
	for text, want := range map[string]bool{
		lead + noTLS + noTLS: true,
		lead + noTLS + "\n\t127.0.0.1:5432 (db): server error: FATAL: starting up (SQLSTATE 57P03)": false,
		lead + " 127.0.0.1:5432 (db): tls error: EOF":                                               false,
		noTLS2 + "\n" + noTLS2: true,
		noTLS2 + "\nconnect 127.0.0.2:5432 db (dial): connection refused":                  false,
		"connect 127.0.0.1:5432 db (tls-config): unable to read CA file":                   true,
		"connect 127.0.0.1:5432 db (tls-config): the application's provider has timed out": false,
		"remote error: tls: certificate required":                                          true,
	} {
		if got := NeedsOperator(classify(errors.New(text))); got != want {
			t.Errorf("%q needs an operator: %v", text, got)
		}
	}
}

func TestAProbeIgnoresOnlyRefusals(t *testing.T) {
	if err := unlessRefused(fmt.Errorf("probe: %w", ErrRights)); err != nil {
		t.Errorf("a missing right gives %v", err)
	}
	if err := unlessRefused(errBroken); !errors.Is(err, errBroken) {
		t.Errorf("a broken connection gives %v", err)
	}
}
