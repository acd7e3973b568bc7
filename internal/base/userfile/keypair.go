package userfile

import (
	"bytes"
	"crypto/tls"
	"errors"
)

var errEncryptedKey = errors.New("the private key is encrypted; remove its passphrase with openssl pkey")

// KeyPair is tls.LoadX509KeyPair for files that ReadPEM reads.
func KeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := ReadPEM(certFile, MaxBytes)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := ReadPEM(keyFile, MaxBytes)
	if err != nil {
		return tls.Certificate{}, Redact(err)
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil && bytes.Contains(key, []byte("ENCRYPTED")) {
		return pair, pathError(keyFile, errEncryptedKey)
	}
	return pair, err
}
