package replica

import (
	"time"

	"rescind"
	"rescind/internal/recordfmt"
)

// startKey names the record that carries the start time of a list in memory into stores, followers and backups. The
// record's IssuedBefore is the start time. Records merge by maximum, so a stored start time never moves back. The
// key reuses the issuer name of retired keys, because earlier releases warn of an unknown issuer name.
var startKey = rescind.Key{Scope: rescind.ScopeJTI, Issuer: recordfmt.RetiredKeyIssuer, ID: "list start"}

// StoredStart returns the start time that the set holds as a record, or 0. The node passes it to SetListStart.
func (r *Replica) StoredStart() rescind.Millis {
	record, _ := r.set.Lookup(r.Digest(startKey))
	return record.IssuedBefore
}

// StartRecords returns the records that carry a start time. They cannot be undone, so the time must not come from a
// provisional list.
//
// The first record covers all issuers, and outlasts every possible token lifetime. Readers of the feed and earlier
// releases do not know that record, so each of the given issuers also gets an ordinary "issued before" revocation.
func (r *Replica) StartRecords(start rescind.Millis, issuers []string, now time.Time) []rescind.Record {
	lasting := recordfmt.RoundExpiry(rescind.MillisOf(now.Add(rescind.MaxLifetimeLimit)), rescind.MaxLifetimeLimit)
	records := []rescind.Record{{Digest: r.Digest(startKey), IssuedBefore: start, ExpiresAt: lasting}}
	for _, issuer := range issuers {
		key := rescind.Key{Scope: rescind.ScopeIss, Issuer: issuer, ID: issuer}
		record := rescind.Record{Digest: r.Digest(key), IssuedBefore: start - 1, ExpiresAt: r.LatestExpiry(start)}
		if !record.Lapsed(rescind.MillisOf(now)) {
			records = append(records, record)
		}
	}
	return records
}
