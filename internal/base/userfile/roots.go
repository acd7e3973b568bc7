package userfile

import (
	"crypto/x509"
	"errors"
)

// MaxAuthorityBytes is the size limit of a file with the certificates or the revocation lists of CAs.
const MaxAuthorityBytes = 16 << 20

var errNoCertificate = errors.New("the file holds no certificate in PEM")

// Roots returns the certificates in a CA file, which [ReadPEM] reads.
func Roots(path string) (*x509.CertPool, error) { return addRoots(x509.NewCertPool(), path) }

// RootsBesideSystem is like Roots, but the result also has the CAs of the system, if there are any.
func RootsBesideSystem(path string) (*x509.CertPool, error) {
	system, err := x509.SystemCertPool()
	if err != nil {
		return Roots(path)
	}
	return addRoots(system, path)
}

func addRoots(pool *x509.CertPool, path string) (*x509.CertPool, error) {
	text, err := ReadPEM(path, MaxAuthorityBytes)
	if err != nil {
		return nil, err
	}
	if !pool.AppendCertsFromPEM(text) {
		return nil, pathError(path, errNoCertificate)
	}
	return pool, nil
}
