package server

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
	"rescind/internal/wiring/config"
)

// TestExpiries checks that certificates, CAs and CRLs cause a warning shortly before they expire, and an error
// afterwards.
func TestExpiries(t *testing.T) {
	dir := t.TempDir()
	file := func(name string) string { return filepath.Join(dir, name) }
	fixtures.WriteServerCertificate(t, dir, 1) // for an hour
	fixtures.WriteClientCertificate(t, dir, "alice")
	args := []string{
		"--http.tls-cert-file", file("cert.pem"), "--http.tls-key-file", file("key.pem"),
		"--admin.client-ca-file", file("cert.pem"), "--admin.client-crl-file", file("alice.crl"),
		"--admin.client-names", "cn:alice",
	}
	cfg, err := config.Loader{Args: args}.Load()
	if err != nil {
		t.Fatal(err)
	}
	list, err := expiriesOf(cfg)
	if err != nil || len(list) != 3 {
		t.Fatalf("%+v, %v", list, err)
	}
	for i, setting := range []string{"http.tls-cert-file", "admin.client-ca-file", "admin.client-crl-file"} {
		left := time.Until(list[i].Expires)
		if list[i].Setting != setting || left < 50*time.Minute || left > time.Hour {
			t.Errorf("%+v", list[i])
		}
	}
	var warned []string
	warn := func(text string) { warned = append(warned, text) }
	if err := CheckExpiry(cfg, time.Now(), warn); err != nil || len(warned) != 0 {
		t.Errorf("%v, %v", err, warned)
	}
	if err := CheckExpiry(cfg, time.Now().Add(50*time.Minute), warn); err != nil || len(warned) != 3 {
		t.Errorf("shortly before: %v, %v", err, warned)
	}
	err = CheckExpiry(cfg, time.Now().Add(2*time.Hour), warn)
	if err == nil || strings.Count(err.Error(), "not valid after") != 3 {
		t.Errorf("afterwards: %v", err)
	}
	if err := CheckConfig(cfg); err != nil {
		t.Errorf("CheckConfig: %v", err)
	}
}
