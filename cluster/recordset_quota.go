package cluster

import (
	"sync"
	"time"

	"rescind"
)

// maxQuotaIssuers limits how many issuers an issuerQuota tracks. Further issuers have no quota.
const maxQuotaIssuers = 1024

// issuerQuota counts the unexpired records that this node has accepted for each issuer, so that neither an issuer nor
// an attacker with the issuer's key can fill the set. The quota does not count records that other nodes accepted, or
// that this node accepted before it last started. The zero value is ready for concurrent use.
type issuerQuota struct {
	mu     sync.Mutex
	issuer map[string]*issuerUsage
}

// issuerUsage counts the records of one issuer.
type issuerUsage struct {
	total  int
	byHour map[int64]int // The number of records that expire in each hour.
	swept  int64         // The hour up to which expired records have been subtracted from the field total.
}

func hourOf(m rescind.Millis) int64 { return int64(m) / time.Hour.Milliseconds() }

// allows reports whether issuer has fewer than limit unexpired records.
func (q *issuerQuota) allows(issuer string, now rescind.Millis, limit int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	usage := q.issuer[issuer]
	if usage == nil {
		return true
	}
	if hour := hourOf(now); usage.swept < hour {
		for h, n := range usage.byHour {
			if h < hour {
				usage.total -= n
				delete(usage.byHour, h)
			}
		}
		usage.swept = hour
	}
	return usage.total < limit
}

// count adds one record with the given expiry to the usage of issuer.
func (q *issuerQuota) count(issuer string, expires rescind.Millis) {
	q.mu.Lock()
	defer q.mu.Unlock()
	usage := q.issuer[issuer]
	if usage == nil {
		if len(q.issuer) >= maxQuotaIssuers {
			return
		}
		if q.issuer == nil {
			q.issuer = make(map[string]*issuerUsage)
		}
		usage = &issuerUsage{byHour: make(map[int64]int)}
		q.issuer[issuer] = usage
	}
	usage.total++
	usage.byHour[hourOf(expires.Add(rescind.RetentionMargin))]++
}
