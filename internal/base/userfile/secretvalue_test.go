package userfile_test

import (
	"path/filepath"
	"testing"

	"rescind/internal/base/userfile"
)

func TestMayBeSecret(t *testing.T) {
	for _, harmless := range []string{
		"", "verbose", "3 weeks", "2030-01-02 03:04:05", "issuers.production.yaml", "dns+api-gossip.default.svc:79460",
		"https://login.example.com/realms/shop", "10.0.0.1:7946, 10.0.0.2:7946, [2001:db8::1]:7946",
		filepath.Join(t.TempDir(), "missing", "issuers"),
	} {
		if userfile.MayBeSecret(harmless) {
			t.Errorf("%q is hidden", harmless)
		}
	}
	for _, secret := range []string{
		`{"k":"abc"}`, "password=abc", "app:pw@db", "correct horse battery", "your-256-bit-secret",
		"/k3vQ8pLx2Nw7RtY5mHc9/dF4sJg6AeU1oKi0TnWZk3", "5f4dcc3b5aa765d61d8327deb882cf99",
		"eyJhbGciOiJub25lIn0.e30.", "admin:hunter2hunter2", "https://example.com/keys?token=abc",
		"-----BEGIN PRIVATE KEY-----\nabc", "72f988bf-86f1-41af-91ab-2d7cd011db47",
	} {
		if !userfile.MayBeSecret(secret) {
			t.Errorf("%q is shown", secret)
		}
	}
}
