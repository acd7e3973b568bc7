package access

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"rescind/internal/base/defaults"
)

// Certificates configures which TLS client certificates grant administrator access.
type Certificates struct {
	// Roots are the certificate authorities that client certificates must chain to. At least one is required.
	Roots []*x509.Certificate

	// Revoked holds certificate revocation lists. If there are any, each root must have one. Once a list is past
	// its next update, all certificates of its issuer are refused. Empty means that no certificate is revoked.
	Revoked []*x509.RevocationList

	// Names lists the certificate holders who may use the admin endpoints. An entry is "uri:" or "dns:" followed by
	// a complete subject alternative name, or "cn:" followed by the complete common name. The audit log records the
	// entry. At least one is required, because an authority usually certifies others too.
	Names []string
}

// certificates holds validated Certificates. A nil value admits nobody.
type certificates struct {
	pool    *x509.CertPool
	roots   []*x509.Certificate
	revoked map[string][]*x509.RevocationList // by the issuer, as the certificates write it
	names   []string
}

func newCertificates(c *Certificates) (*certificates, error) {
	if c == nil {
		return nil, nil
	}
	ad := &certificates{
		pool: x509.NewCertPool(), roots: c.Roots, names: c.Names, revoked: map[string][]*x509.RevocationList{},
	}
	if len(c.Roots) == 0 || len(c.Names) == 0 {
		return nil, errors.New("httpapi: Config.AdminCertificates needs Roots, and the Names of the administrators")
	}
	for _, name := range c.Names {
		if !defaults.ValidCertificateName(name) {
			return nil, fmt.Errorf(
				"httpapi: %.80q is not a certificate name; use uri:, dns: or cn: followed by a name", name)
		}
	}
	for _, root := range c.Roots {
		if !root.IsCA || !root.BasicConstraintsValid || root.KeyUsage != 0 && root.KeyUsage&x509.KeyUsageCertSign == 0 {
			return nil, fmt.Errorf("httpapi: the certificate of %.80q is not a CA certificate", root.Subject)
		}
		ad.pool.AddCert(root)
	}
	for _, list := range c.Revoked {
		if !slices.ContainsFunc(c.Roots, func(root *x509.Certificate) bool { return list.CheckSignatureFrom(root) == nil }) {
			return nil, fmt.Errorf("httpapi: the CRL of %.80q is not signed by any of the CAs", list.Issuer)
		}
		ad.revoked[string(list.RawIssuer)] = append(ad.revoked[string(list.RawIssuer)], list)
	}
	for _, root := range c.Roots {
		if len(c.Revoked) > 0 && ad.revoked[string(root.RawSubject)] == nil {
			return nil, fmt.Errorf("httpapi: there is no CRL for %.80q", root.Subject)
		}
	}
	return ad, nil
}

var (
	errNoCertificate    = errors.New("httpapi: there is no client certificate")
	errOtherCertificate = errors.New("httpapi: the client certificate matches none of the administrators' names")
)

// who returns the operator that the client's chain certifies at now. It verifies the chain for each request, because a
// connection may be older than a revocation, and the handshake of a resumed connection verifies nothing.
func (ad *certificates) who(chain []*x509.Certificate, now time.Time) (string, error) {
	if ad == nil || len(chain) == 0 {
		return "", errNoCertificate
	}
	if err := ad.verify(chain, now); err != nil {
		return "", err
	}
	for _, name := range ad.names {
		if bears(chain[0], name) {
			return name, nil
		}
	}
	return "", errOtherCertificate
}

func (ad *certificates) verify(chain []*x509.Certificate, now time.Time) error {
	leaf, between := chain[0], x509.NewCertPool()
	if !slices.Contains(leaf.ExtKeyUsage, x509.ExtKeyUsageClientAuth) {
		// crypto/x509 treats a certificate without usages as valid for all of them.
		return errors.New("httpapi: the client certificate is not for client authentication")
	}
	for _, c := range chain[1:] {
		between.AddCert(c)
	}
	chains, err := leaf.Verify(x509.VerifyOptions{
		Roots: ad.pool, Intermediates: between, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	})
	if err != nil {
		return fmt.Errorf("httpapi: the client certificate: %w", err)
	}
	for _, c := range chains {
		if err = ad.unrevoked(c, now); err == nil {
			return nil
		}
	}
	return err
}

// unrevoked checks every certificate of a chain except the root. Only the roots have revocation lists here, so if any
// list is configured, unrevoked refuses a certificate that an intermediate authority has issued.
func (ad *certificates) unrevoked(chain []*x509.Certificate, now time.Time) error {
	if len(ad.revoked) == 0 {
		return nil
	}
	for _, c := range chain[:len(chain)-1] {
		lists := ad.revoked[string(c.RawIssuer)]
		if len(lists) == 0 {
			return errors.New("httpapi: there is no CRL for the issuer of the client certificate")
		}
		for _, list := range lists {
			if !list.NextUpdate.IsZero() && now.After(list.NextUpdate) {
				return errors.New("httpapi: the CRL for client certificates is out of date")
			}
			for _, entry := range list.RevokedCertificateEntries {
				if entry.SerialNumber.Cmp(c.SerialNumber) == 0 {
					return errors.New("httpapi: the client certificate is revoked")
				}
			}
		}
	}
	return nil
}

// bears reports whether c certifies a name of Certificates.Names.
func bears(c *x509.Certificate, name string) bool {
	kind, rest, _ := strings.Cut(name, ":")
	switch kind {
	case "uri":
		for _, u := range c.URIs {
			if u.String() == rest {
				return true
			}
		}
	case "dns":
		return slices.ContainsFunc(c.DNSNames, func(dns string) bool { return strings.EqualFold(dns, rest) })
	case "cn":
		return c.Subject.CommonName == rest
	}
	return false
}

// crossOrigin keeps foreign pages from using the certificate that a browser presents automatically.
var crossOrigin = http.NewCrossOriginProtection()

// Certified returns the name of the administrator whose certificate r's connection presented, or an error if there
// is none.
func (ru *Rules) Certified(r *http.Request) (string, error) {
	if r.TLS == nil || !ru.Administrators {
		return "", errNoCertificate
	}
	name, err := ru.admins.certificates.who(r.TLS.PeerCertificates, time.Now())
	if err != nil {
		return "", err
	}
	return name, crossOrigin.Check(r)
}

// ServerTLS returns the TLS settings for one new connection: a copy of base that requests a client certificate. It
// returns nil, which means base itself, if no certificates grant administrator access.
//
// With onlyAdmins, a certificate that is not an administrator's fails the handshake. Otherwise such a certificate
// is ignored, because clients may have certificates for other purposes.
func (ru *Rules) ServerTLS(base *tls.Config, onlyAdmins bool) *tls.Config {
	certificates := ru.admins.certificates
	if certificates == nil {
		return nil
	}
	asking := base.Clone()
	asking.ClientAuth, asking.ClientCAs = tls.RequestClientCert, certificates.pool
	if onlyAdmins {
		asking.VerifyConnection = func(s tls.ConnectionState) error {
			if len(s.PeerCertificates) == 0 {
				return nil
			}
			_, err := certificates.who(s.PeerCertificates, time.Now())
			return err
		}
	}
	return asking
}
