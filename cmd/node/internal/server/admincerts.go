package server

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"

	"rescind/internal/base/userfile"
	"rescind/internal/server/httpapi"
	"rescind/internal/wiring/config"
)

// maxPEM bounds a file of certificates or CRLs, in bytes.
const maxPEM = 16 << 20

// adminCertificates reads which client certificates identify an administrator. It returns nil if none are configured.
func adminCertificates(c *config.Config) (*httpapi.AdminCertificates, error) {
	switch ca, names := c.Admin.ClientCAFile != "", len(c.Admin.ClientNames) > 0; {
	case !ca && !names && c.Admin.ClientCRLFile == "":
		return nil, nil
	case !ca || !names:
		return nil, errors.New("set admin.client-ca-file and admin.client-names together; admin.client-crl-file needs both")
	case c.HTTP.CertFile == "":
		return nil, errors.New("admin.client-ca-file: set http.tls-cert-file and http.tls-key-file too; client " +
			"certificates require TLS")
	}
	a := &httpapi.AdminCertificates{Names: c.Admin.ClientNames}
	err := eachPEM("admin.client-ca-file", c.Admin.ClientCAFile, "CERTIFICATE", func(der []byte) error {
		root, err := x509.ParseCertificate(der)
		a.Roots = append(a.Roots, root)
		return err
	})
	if err != nil || c.Admin.ClientCRLFile == "" {
		return a, err
	}
	err = eachPEM("admin.client-crl-file", c.Admin.ClientCRLFile, "X509 CRL", func(der []byte) error {
		list, err := x509.ParseRevocationList(der)
		a.Revoked = append(a.Revoked, list)
		return err
	})
	return a, err
}

// eachPEM calls parse with each block of the file at path, which the setting key names. The file must hold one or more
// blocks of that kind and nothing else. Errors never quote the content, which may be a private key.
func eachPEM(key, path, kind string, parse func(der []byte) error) error {
	rest, err := userfile.ReadPEM(path, maxPEM)
	if err != nil {
		return fmt.Errorf("%s: %w", key, err)
	}
	for n := 1; ; n++ {
		var block *pem.Block
		block, rest = pem.Decode(rest)
		switch {
		case block == nil && n > 1 && len(bytes.TrimSpace(rest)) == 0:
			return nil
		case block == nil:
			return fmt.Errorf("%s: %s must contain one or more PEM blocks of type %s and nothing else", key, path, kind)
		case block.Type != kind:
			return fmt.Errorf("%s: block %d of %s is not of type %s", key, n, path, kind)
		}
		if err := parse(block.Bytes); err != nil {
			return fmt.Errorf("%s: block %d of %s: %w", key, n, path, err)
		}
	}
}
