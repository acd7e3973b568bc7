package server

import (
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"rescind/internal/server/httpapi"
	"rescind/internal/wiring/config"
)

// certExpiry tracks when the configured certificate files expire.
type certExpiry struct {
	current atomic.Pointer[[]httpapi.Certificate]
	log     *slog.Logger
}

// update reads the files of c again, and logs those that have expired or expire soon.
func (e *certExpiry) update(c *config.Config) {
	list, err := expiriesOf(c)
	if err != nil {
		return // The part that uses the file reports the error.
	}
	e.current.Store(&list)
	for _, one := range list {
		switch now := time.Now(); {
		case one.Expired(now):
			e.log.Error("a certificate or CRL has expired; replace the file", "setting", one.Setting, "expired", one.Expires)
		case one.Soon(now):
			e.log.Warn("a certificate or CRL expires soon; replace the file", "setting", one.Setting, "expires", one.Expires)
		}
	}
}

func (e *certExpiry) list() []httpapi.Certificate {
	if all := e.current.Load(); all != nil {
		return *all
	}
	return nil
}

// expiriesOf returns, for each file, the validity of the certificate or CRL in it that expires first.
func expiriesOf(c *config.Config) ([]httpapi.Certificate, error) {
	var all []httpapi.Certificate
	add := func(setting string, from, to time.Time) {
		for i, one := range all {
			if one.Setting == setting {
				if to.Before(one.Expires) {
					all[i].Issued, all[i].Expires = from, to
				}
				return
			}
		}
		all = append(all, httpapi.Certificate{Setting: setting, Issued: from, Expires: to})
	}
	if c.HTTP.CertFile != "" {
		pair, err := readCertificate(c.HTTP.CertFile, c.HTTP.KeyFile)
		if err != nil {
			return nil, err
		}
		for _, der := range pair.Certificate {
			one, err := x509.ParseCertificate(der)
			if err != nil {
				return nil, fmt.Errorf("http.tls-cert-file: %w", err)
			}
			add("http.tls-cert-file", one.NotBefore, one.NotAfter)
		}
	}
	admins, err := adminCertificates(c)
	if err != nil || admins == nil {
		return all, err
	}
	for _, one := range admins.Roots {
		add("admin.client-ca-file", one.NotBefore, one.NotAfter)
	}
	for _, one := range admins.Revoked {
		if !one.NextUpdate.IsZero() {
			add("admin.client-crl-file", one.ThisUpdate, one.NextUpdate)
		}
	}
	return all, nil
}

// CheckExpiry returns an error for the certificate files of c that have expired at now, and calls warn for each that
// expires soon.
func CheckExpiry(c *config.Config, now time.Time, warn func(text string)) error {
	list, err := expiriesOf(c)
	for _, one := range list {
		text := fmt.Sprintf("%s: not valid after %s; replace the file", one.Setting, one.Expires.UTC().Format(time.RFC3339))
		switch {
		case one.Expired(now):
			err = errors.Join(err, errors.New(text))
		case one.Soon(now):
			warn(text)
		}
	}
	return err
}
