package userfile

import "crypto/tls"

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
	return tls.X509KeyPair(cert, key)
}
