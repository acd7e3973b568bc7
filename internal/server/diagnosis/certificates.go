package diagnosis

import (
	"cmp"
	"time"

	"rescind/internal/base/telemetry"
)

// Certificate describes when a configured file expires: a certificate, a certificate authority or a revocation
// list.
type Certificate struct {
	Setting         string // the setting that names the file
	Issued, Expires time.Time
}

// warnBefore is how long before its expiry a certificate becomes a finding. A certificate with a lifetime below six
// weeks is renewed often, so it gets a third of its lifetime instead.
const warnBefore = 14 * 24 * time.Hour

// Expired reports whether the file has expired at now.
func (c Certificate) Expired(now time.Time) bool { return !now.Before(c.Expires) }

// Soon reports whether the file is close to its expiry at now.
func (c Certificate) Soon(now time.Time) bool {
	return c.Expires.Sub(now) < min(warnBefore, c.Expires.Sub(c.Issued)/3)
}

// expiredMeans describes the effect of an expired file, by the setting that names the file.
var expiredMeans = map[string]string{
	"http.tls-cert-file": "Clients that verify certificates cannot connect to this node, including services " +
		"and operators.",
	"admin.client-ca-file":  "Administrators with a certificate from that CA are rejected.",
	"admin.client-crl-file": "While the CRL is out of date, every administrator's client certificate is rejected.",
}

// certificates reports the files that have expired or will soon.
func certificates(v View) (found []Problem) {
	for _, c := range v.Certificates {
		if !c.Soon(v.Now) {
			continue
		}
		at := c.Expires.UTC().Format(time.RFC3339)
		p := finding("certificate-expired").describe(
			"The certificate or CRL in %s expired at %s.", c.Setting, at)
		means := cmp.Or(expiredMeans[c.Setting], p.Meaning)
		if !c.Expired(v.Now) {
			p = finding("certificate-expires").describe("The certificate or CRL in %s expires in %s, at %s.",
				c.Setting, telemetry.FormatDuration(c.Expires.Sub(v.Now)), at)
			means = "After that: " + means
		}
		p.Meaning = means
		found = append(found, p)
	}
	return found
}
