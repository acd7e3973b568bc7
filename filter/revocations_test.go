package filter

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

const (
	countedAt = rescind.Millis(1_798_286_400_000)
	anHour    = rescind.Millis(3_600_000)
)

func recordUnder(issuer string, scope rescind.Scope, id string, cutoff rescind.Millis) rescind.Record {
	digest := testPRF.digest(rescind.Key{Scope: scope, Issuer: issuer, ID: id})
	return rescind.Record{Digest: digest, IssuedBefore: cutoff, ExpiresAt: countedAt + anHour}
}

func decisionAbout(logout rescind.Record, kind recordfmt.DecisionKind, stamp, end rescind.Millis) rescind.Record {
	return recordfmt.Decision{Subject: logout.Digest, Kind: kind, Stamp: stamp, End: end}.Record()
}

func TestRoleOfEachKindOfRecord(t *testing.T) {
	const own, jti, sid, sub = recordfmt.RetiredKeyIssuer, rescind.ScopeJTI, rescind.ScopeSID, rescind.ScopeSub
	lastingLink := recordUnder(own, sub, "link", countedAt)
	statement := recordUnder(own, jti, "filing", 1<<32|7)
	statement.ExpiresAt = 1 << 42
	raise := recordfmt.Raise{At: countedAt, Former: time.Hour}
	creation := recordfmt.Creation{At: countedAt, Start: countedAt}

	for name, c := range map[string]struct {
		record           rescind.Record
		isDeed, isInFeed bool
	}{
		"token":          {recordUnder("shop", jti, "a", rescind.Ever), true, true},
		"one-time token": {recordUnder("shop", jti, "a", rescind.Use{At: countedAt}.IssuedBefore()), true, true},
		"session":        {recordUnder("shop", sid, "a", rescind.Ever), true, true},
		"user":           {recordUnder("shop", sub, "a", countedAt), true, true},
		"key":            {recordUnder("shop", rescind.ScopeKID, "a", rescind.Ever), true, true},

		"narrowed jti": {recordUnder("shop", jti, "a", rescind.Narrowed), false, true},
		"logins":       {recordUnder("shop", jti, "a", countedAt), false, true},
		"counter":      {recordUnder("shop", sid, "a", rescind.Counter(1).IssuedBefore()), false, true},
		"stand-in":     {recordUnder("stand-in", sub, "a", countedAt), false, true},
		"creation":     {creation.Record(testPRF.digest(recordfmt.CreationKey)), false, true},
		"start time":   {recordUnder(own, jti, recordfmt.StartKey.ID, countedAt), false, true},
		"raise":        {raise.Record(testPRF.digest(recordfmt.RaiseKey(0))), false, true},

		"statement":               {statement, false, false},
		"link, or retired key":    {recordUnder(own, jti, "a", rescind.Ever), false, false},
		"lasting link":            {decisionAbout(lastingLink, recordfmt.Suspend, countedAt, countedAt+anHour), false, false},
		"logout of lasting link":  {lastingLink, false, false},
		"marker":                  {recordUnder("markers", jti, "a", rescind.Ever), false, false},
		"idempotency key":         {recordUnder(recordfmt.IdempotencyKeyIssuer, jti, "a", rescind.Ever), false, false},
		"issuer with a role twin": {recordUnder("twin", jti, "a", rescind.Ever), true, true},
	} {
		s := newSet(0)
		s.Merge(c.record)
		s.AssignRole("stand-in", recordfmt.Companion)
		s.AssignRole("markers", recordfmt.Bookkeeping)
		for _, role := range []recordfmt.Role{recordfmt.Bookkeeping, recordfmt.Deed, recordfmt.Companion} {
			s.AssignRole("twin", role)
		}

		if count := s.Revocations(countedAt).Total(); (count == 1) != c.isDeed || count > 1 || count < 0 {
			t.Errorf("%s: the set counts %d revocations", name, count)
		}
		if got := s.IsReported(c.record); got != c.isDeed {
			t.Errorf("%s: IsReported returns %t", name, got)
		}
		if got := s.IsForReaders(c.record); got != c.isInFeed {
			t.Errorf("%s: IsForReaders returns %t", name, got)
		}
		if _, isHeld := s.Lookup(c.record.Digest); !isHeld {
			t.Errorf("%s: the set lacks the record", name)
		}
	}
}

// A transfer brings the two records of a ban in the order of their digests.
func TestABanIsOneEventInEitherOrder(t *testing.T) {
	logout := recordUnder("shop", rescind.ScopeSub, "eve", countedAt)
	ban := decisionAbout(logout, recordfmt.Suspend, countedAt, countedAt+anHour)
	for _, records := range [][]rescind.Record{{ban, logout}, {logout, ban}} {
		s := newSet(0)
		var reported []rescind.Record
		s.MergeAll(records, func(r rescind.Record) {
			if s.IsReported(r) {
				reported = append(reported, r)
			}
		})
		if !slices.Equal(reported, []rescind.Record{ban}) {
			t.Errorf("the records %v are reported as %v, want only the ban", records, reported)
		}
	}
}

// TestRevocationsMatchAScan compares the running counts with a count of all records, over random histories.
func TestRevocationsMatchAScan(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, now, hidden := newSet(0), countedAt, map[uint32]bool{}
		logout := rapid.Custom(func(t *rapid.T) rescind.Record {
			issuer := rapid.SampledFrom([]string{"shop", "other"}).Draw(t, "issuer")
			r := recordUnder(issuer, rescind.ScopeSub, fmt.Sprint(rapid.IntRange(0, 2).Draw(t, "user")), now)
			r.ExpiresAt = now + anHour
			return r
		})
		t.Repeat(map[string]func(*rapid.T){
			"log out": func(t *rapid.T) { s.Merge(logout.Draw(t, "logout")) },
			"decide": func(t *rapid.T) {
				r := recordUnder("shop", rescind.ScopeSub, fmt.Sprint(rapid.IntRange(0, 2).Draw(t, "user")), now)
				kind := recordfmt.DecisionKind(rapid.IntRange(1, 3).Draw(t, "kind"))
				end := now
				if kind == recordfmt.Suspend {
					end += anHour * rescind.Millis(rapid.IntRange(1, 4).Draw(t, "hours"))
				}
				s.Merge(decisionAbout(r, kind, now, end))
			},
			"wait": func(*rapid.T) { now += anHour * 2 / 3 },
			"sweep and audit": func(*rapid.T) {
				for turn := range uint64(numShards) {
					s.Sweep(turn, now)
					if turn%2 == 0 {
						s.Audit(turn)
					}
				}
			},
			"assign a role": func(*rapid.T) {
				s.AssignRole("other", recordfmt.Companion)
				hidden[recordUnder("other", rescind.ScopeSub, "any", now).Digest.Issuer()] = true
			},
			"": func(t *rapid.T) {
				users := map[rescind.Digest]bool{}
				records, _, _ := s.Scan(rescind.Digest{}, 100)
				for _, r := range records {
					if subject := recordfmt.DecisionOf(r).Subject; s.Decision(subject).SuspendsAt(now) {
						users[subject] = true
					} else if !recordfmt.IsDecision(r) && !hidden[r.Digest.Issuer()] {
						users[r.Digest] = true
					}
				}
				if got := s.Revocations(now); got != (Revocations{rescind.ScopeSub: len(users)}) {
					t.Fatalf("the set counts %v, want %d users", got, len(users))
				}
			},
		})
	})
}
