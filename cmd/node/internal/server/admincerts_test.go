package server

import (
	"path/filepath"
	"strings"
	"testing"

	"rescind/internal/testing/fixtures"
	"rescind/internal/wiring/config"
)

// Files that are not what they should be are refused, and not repeated.
func TestClientCertificateFiles(t *testing.T) {
	dir := t.TempDir()
	file := func(name string) string { return filepath.Join(dir, name) }
	fixtures.WriteServerCertificate(t, dir, 1)
	fixtures.WriteClientCertificate(t, dir, "alice")
	fixtures.ReplaceFile(t, file("empty"), "")
	fixtures.ReplaceFile(t, file("more"), fixtures.ReadText(t, file("cert.pem"))+"secret words")
	fixtures.ReplaceFile(t, file("broken"), "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n")
	for name, c := range map[string]struct {
		ca, crl, names, cert string
		want                 string
	}{
		"good":                {"cert.pem", "alice.crl", "cn:alice", "cert.pem", ""},
		"no file":             {"none", "", "cn:alice", "cert.pem", fixtures.NoSuchFile()},
		"a key":               {"key.pem", "", "cn:alice", "cert.pem", "is not of type"},
		"empty":               {"empty", "", "cn:alice", "cert.pem", "one or more PEM blocks"},
		"something after it":  {"more", "", "cn:alice", "cert.pem", "and nothing else"},
		"broken":              {"broken", "", "cn:alice", "cert.pem", "block 1"},
		"a list of none":      {"cert.pem", "cert.pem", "cn:alice", "cert.pem", "is not of type"},
		"nobody named":        {"cert.pem", "", "", "cert.pem", "admin.client-names together"},
		"nobody certifies":    {"", "", "cn:alice", "cert.pem", "admin.client-names together"},
		"a list for nobody":   {"", "alice.crl", "", "cert.pem", "admin.client-names together"},
		"no TLS to show them": {"cert.pem", "", "cn:alice", "", "http.tls-cert-file"},
	} {
		cfg := new(config.Config)
		path := func(name string) string {
			if name == "" {
				return ""
			}
			return file(name)
		}
		cfg.Admin.ClientCAFile, cfg.Admin.ClientCRLFile, cfg.HTTP.CertFile = path(c.ca), path(c.crl), path(c.cert)
		if c.names != "" {
			cfg.Admin.ClientNames = []string{c.names}
		}
		_, err := adminCertificates(cfg)
		if (err == nil) != (c.want == "") ||
			err != nil && (!strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "secret words")) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
