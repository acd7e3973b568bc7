package replica

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"rescind"
	"rescind/filter"
)

func newReplica(t *testing.T) *Replica {
	return New(Config{
		Set: filter.New(filter.Options{}), Alive: t.Context(), MaxLifetime: time.Hour,
		Ready: func() bool { return true }, Staleness: func() (time.Duration, bool) { return 0, true },
	})
}

func subjectRecord(r *Replica, subject string, cutoff rescind.Millis) rescind.Record {
	key := rescind.Key{Scope: rescind.ScopeSub, Issuer: "iss", ID: subject}
	return rescind.Record{Digest: r.Digest(key), IssuedBefore: cutoff, ExpiresAt: 1 << 40}
}

func isUnconfirmed(r *Replica, subject string, issuedAt rescind.Millis) bool {
	for _, f := range r.Explain(rescind.Token{Issuer: "iss", Subject: subject, IssuedAt: issuedAt}) {
		if f.Unconfirmed {
			return true
		}
	}
	return false
}

// A step is one thing that happens to the subject's record.
type step func(r *Replica, subject string)

func starts(cutoff rescind.Millis, ack rescind.Ack) step {
	return func(r *Replica, subject string) {
		record := subjectRecord(r, subject, cutoff)
		_ = r.Ledger.Begin(record, ack, func() error { r.Merge(record, true); return nil })
	}
}

func fails(cutoff rescind.Millis, ack rescind.Ack) step {
	return func(r *Replica, subject string) {
		starts(cutoff, ack)(r, subject)
		r.Ledger.End(subjectRecord(r, subject, cutoff).Digest)
	}
}

// succeeds ends with a receipt in which acked other members have the record and missing do not.
func succeeds(cutoff rescind.Millis, ack rescind.Ack, acked, missing int) step {
	return func(r *Replica, subject string) {
		record := subjectRecord(r, subject, cutoff)
		starts(cutoff, ack)(r, subject)
		r.Ledger.Confirm(record, ack,
			rescind.Receipt{Acknowledged: make([]rescind.NodeAck, acked), Missing: make([]string, missing)})
		r.Ledger.End(record.Digest)
	}
}

func isRefused(cutoff rescind.Millis) step {
	return func(r *Replica, subject string) {
		_ = r.Ledger.Begin(subjectRecord(r, subject, cutoff), rescind.AckAll, func() error { return errors.New("full") })
	}
}

func arrives(cutoff rescind.Millis) step {
	return func(r *Replica, subject string) { r.Merge(subjectRecord(r, subject, cutoff), false) }
}

func TestLedger(t *testing.T) {
	const local, all, majority, unset = rescind.AckLocal, rescind.AckAll, rescind.AckMajority, rescind.AckDefault
	for name, c := range map[string]struct {
		steps []step
		want  string // for tokens issued at 10, 20 and 30: u is unconfirmed
	}{
		"in flight":                       {[]step{starts(20, all)}, "uu-"},
		"failed":                          {[]step{fails(20, local)}, "uu-"},
		"succeeded":                       {[]step{succeeds(20, all, 2, 0)}, "---"},
		"refused, then replicated":        {[]step{isRefused(20), arrives(20)}, "---"},
		"earlier durable record":          {[]step{succeeds(10, all, 2, 0), fails(30, all)}, "-uu"},
		"earlier replicated record":       {[]step{arrives(20), fails(30, all), fails(30, all)}, "--u"},
		"failed repeat of a durable one":  {[]step{succeeds(20, local, 0, 2), fails(20, all)}, "---"},
		"failed twice":                    {[]step{fails(20, all), fails(20, all)}, "uu-"},
		"retry succeeds":                  {[]step{fails(20, all), succeeds(20, all, 2, 0)}, "---"},
		"later cutoff succeeds":           {[]step{fails(20, all), succeeds(30, majority, 1, 1)}, "---"},
		"earlier cutoff succeeds":         {[]step{fails(20, all), succeeds(10, all, 2, 0)}, "-u-"},
		"success while another is open":   {[]step{starts(20, all), succeeds(20, all, 2, 0)}, "---"},
		"local success after local":       {[]step{fails(20, local), succeeds(20, local, 0, 2)}, "---"},
		"local success after majority":    {[]step{fails(20, majority), succeeds(30, local, 0, 2)}, "uu-"},
		"local success, nobody listed":    {[]step{fails(20, all), succeeds(20, local, 0, 0)}, "uu-"},
		"local success, all acknowledged": {[]step{fails(20, all), succeeds(20, local, 2, 0)}, "---"},
		"the member's default is local":   {[]step{fails(20, all), succeeds(20, unset, 0, 2)}, "uu-"},
		"the default twice":               {[]step{fails(20, unset), succeeds(20, unset, 0, 2)}, "---"},
		"echo of the failed record":       {[]step{fails(20, all), arrives(20)}, "uu-"},
		"later revocation elsewhere":      {[]step{fails(10, all), arrives(20)}, "---"},
		"failure after a later one":       {[]step{fails(10, all), arrives(20), fails(30, all)}, "--u"},
	} {
		r, got := newReplica(t), ""
		for _, step := range c.steps {
			step(r, "u")
		}
		for _, issuedAt := range []rescind.Millis{10, 20, 30} {
			got += map[bool]string{true: "u", false: "-"}[isUnconfirmed(r, "u", issuedAt)]
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestLedgerIsBounded(t *testing.T) {
	r := newReplica(t)
	r.Ledger.limit = 3
	starts(20, rescind.AckAll)(r, "open")
	for i := range 10 {
		fails(20, rescind.AckAll)(r, fmt.Sprint("failed", i))
		succeeds(20, rescind.AckAll, 2, 0)(r, fmt.Sprint("durable", i))
	}
	if n := len(r.Ledger.entries); n != 4 || !isUnconfirmed(r, "open", 10) || !isUnconfirmed(r, "failed7", 10) {
		t.Errorf("%d entries; want the open call and the three latest failures", n)
	}
	for range ledgerEvery {
		r.Sweep(1<<41, 1)
	}
	if n := len(r.Ledger.entries); n != 1 || r.Ledger.failed.Len() != 0 || r.set.Len() != 0 {
		t.Errorf("%d entries and %d records after they expired; want only the open call", n, r.set.Len())
	}
}
