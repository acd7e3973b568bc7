package recordfmt

import (
	"slices"

	"rescind"
)

// LegacyIssuerBits is the rescind.Digest.Issuer of every legacy record: "leg3" in ASCII. A real issuer has
// these bits with a probability of 2^-32. Its records then only cause needless second look-ups.
const LegacyIssuerBits = 0x6c656733

// ToLegacy returns the digest under which nodes hold a record that release 0.1 stored under
// d. Converting twice changes nothing.
func ToLegacy(d rescind.Digest) rescind.Digest { return d.OfIssuer(LegacyIssuerBits) }

// AllToLegacy converts the digests of records in place.
func AllToLegacy(records []rescind.Record) {
	for i := range records {
		records[i].Digest = ToLegacy(records[i].Digest)
	}
}

// IsLegacy reports whether r is a legacy record.
func IsLegacy(r rescind.Record) bool { return r.Digest.Issuer() == LegacyIssuerBits }

// AnyLegacy reports whether records has a legacy record.
func AnyLegacy(records []rescind.Record) bool { return slices.ContainsFunc(records, IsLegacy) }

// LegacyUntil returns the latest expiry of the legacy records among records, or 0 if there are none.
func LegacyUntil(records []rescind.Record) (until rescind.Millis) {
	for _, r := range records {
		if IsLegacy(r) {
			until = max(until, r.ExpiresAt)
		}
	}
	return until
}

// LegacyOver reports whether all records that expire up to until may be dropped at now.
func LegacyOver(until, now rescind.Millis) bool {
	return rescind.Record{ExpiresAt: until}.IsPastRetention(now)
}
