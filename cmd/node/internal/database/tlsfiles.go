package database

// This file reads the files that a URL names for TLS.

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"rescind/internal/base/userfile"
)

// readFile reads the PEM file that the parameter names.
func (p parameter) readFile() ([]byte, error) {
	content, err := userfile.ReadPEM(p.value, userfile.MaxBytes)
	return content, p.fileError(err)
}

// readRoots reads the CA file that the parameter names.
func (p parameter) readRoots() (*x509.CertPool, error) {
	roots, err := userfile.Roots(p.value)
	return roots, p.fileError(err)
}

// fileError names the parameter in err, which may be nil. It does not repeat a key that stands in for its path.
func (p parameter) fileError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("the URL's %s must name a readable PEM file: %w", p.name, userfile.Redact(err))
}

func clientCertificate(cert, key parameter) (tls.Certificate, error) {
	if cert.value == "" || key.value == "" {
		return tls.Certificate{}, errors.New("the URL must have both ssl-cert and ssl-key, or neither")
	}
	certPEM, err := cert.readFile()
	if err != nil {
		return tls.Certificate{}, err
	}
	keyPEM, err := key.readFile()
	if err != nil {
		return tls.Certificate{}, err
	}
	pair, err := tls.X509KeyPair(certPEM, keyPEM)
	if err != nil {
		return pair, fmt.Errorf("the URL's %s and %s must name a certificate and its key: %w", cert.name, key.name, err)
	}
	return pair, nil
}

// verifyChain verifies the server's certificate, whichever host it names. Those of Cloud SQL name no host.
func verifyChain(state tls.ConnectionState, roots *x509.CertPool) error {
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	for _, intermediate := range state.PeerCertificates[1:] { // A handshake without a certificate has already failed.
		options.Intermediates.AddCert(intermediate)
	}
	_, err := state.PeerCertificates[0].Verify(options)
	return err
}
