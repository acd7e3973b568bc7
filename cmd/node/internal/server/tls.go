package server

import (
	"crypto/tls"
	"fmt"
	"sync/atomic"

	"rescind/internal/base/userfile"
)

// certificate is a server certificate that a reload can replace while handshakes are in progress.
type certificate struct {
	current atomic.Pointer[tls.Certificate] // never nil
}

// loadCertificate reads a certificate and its key. It returns nil if both paths are empty.
func loadCertificate(certFile, keyFile string) (*certificate, error) {
	if certFile == "" && keyFile == "" {
		return nil, nil
	}
	pair, err := readCertificate(certFile, keyFile)
	if err != nil {
		return nil, err
	}
	c := new(certificate)
	c.replace(pair)
	return c, nil
}

func (c *certificate) replace(pair *tls.Certificate) { c.current.Store(pair) }

// config returns TLS settings that present the current certificate.
func (c *certificate) config() *tls.Config {
	return &tls.Config{
		MinVersion:     tls.VersionTLS12,
		NextProtos:     []string{"h2", "http/1.1"},
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return c.current.Load(), nil },
	}
}

func readCertificate(certFile, keyFile string) (*tls.Certificate, error) {
	if certFile == "" || keyFile == "" {
		return nil, fmt.Errorf("set both http.tls-cert-file and http.tls-key-file, or neither")
	}
	pair, err := userfile.KeyPair(certFile, keyFile)
	if err != nil {
		return nil, fmt.Errorf("http.tls-cert-file, http.tls-key-file: %w", err)
	}
	return &pair, nil
}
