// Package legacy defines legacy records: the records that the first release stored, under digests
// that it derived with another key (label 3 instead of 4) and that have no issuer bits.
//
// A digest cannot be turned into the current digest of its identifier. So a node looks tokens up
// under both digests for as long as it holds a legacy record.
//
// Code that reads data of the first release passes each record through [Convert], which puts one
// reserved value into the issuer bits. From then on a legacy record identifies itself, in a data
// directory, a message, a backup or the feed, and replicates and expires like any other record.
// No withdrawal matches it by chance. Every holder knows the latest expiry from the records
// themselves, so no separate flag can be lost, or arrive later than the records.
//
// Software that knows only the current digest would accept the tokens that these records revoke.
// So no format or protocol lets such software load them: see the files named legacy.go, and
// "Legacy records" in docs/protocol.md.
package recordfmt

import (
	"slices"

	"rescind"
)

// LegacyIssuerBits is the rescind.Digest.Issuer of every legacy record: "leg3" in ASCII. A real issuer has
// these bits with a probability of 2^-32. Its records then only cause needless second look-ups.
const LegacyIssuerBits = 0x6c656733

// ToLegacy returns the digest under which nodes hold a record that the first release stored under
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
func LegacyOver(until, now rescind.Millis) bool { return rescind.Record{ExpiresAt: until}.Lapsed(now) }
