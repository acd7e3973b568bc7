package rescindtest_test

import (
	"errors"
	"testing"
	"time"

	"rescind"
	"rescind/rescindtest"
)

func TestSuspension(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	n := rescindtest.NewNode(func() time.Time { return now })
	mint := func() rescind.Token {
		now = now.Add(time.Second)
		return rescind.Token{Issuer: "iss", Subject: "alice", IssuedAt: rescind.MillisOf(now)}
	}
	want := func(what string, verdict rescind.Verdict, tokens ...rescind.Token) {
		t.Helper()
		for _, token := range tokens {
			if got := n.Check(token); got != verdict {
				t.Errorf("%s: %v, want %v", what, got, verdict)
			}
		}
	}
	suspend := func(until time.Time) error {
		_, err := n.Suspend(t.Context(), rescind.Suspension{Issuer: "iss", Subject: "alice", Until: until}, 0)
		return err
	}
	reinstate := func() (warnings []string) {
		receipt, err := n.Reinstate(t.Context(), rescind.Reinstatement{Issuer: "iss", Subject: "alice"}, 0)
		if err != nil {
			t.Fatal(err)
		}
		return receipt.Warnings
	}

	before, closed := mint(), 0
	defer n.WatchToken(before, func() { closed++ })()
	if len(reinstate()) != 1 || closed != 0 {
		t.Errorf("reinstating a subject that is not suspended must warn, and close nothing (closed %d)", closed)
	}
	want("never suspended", rescind.Valid, before)

	if err := suspend(time.Time{}); err != nil || closed != 1 {
		t.Fatalf("suspending: %v, with %d connections closed", err, closed)
	}
	now = now.AddDate(5, 0, 0)
	during := mint()
	want("suspended", rescind.Revoked, before, during)
	if warnings := reinstate(); len(warnings) != 0 {
		t.Errorf("warnings: %q", warnings)
	}
	after := mint()
	reinstate()
	want("issued before the reinstatement", rescind.Revoked, before, during)
	want("issued after it, and reinstated again", rescind.Valid, after)

	end := now.Add(time.Hour)
	if err := errors.Join(suspend(now.AddDate(1, 0, 0)), suspend(end)); err != nil {
		t.Fatal(err)
	}
	if until, ok := n.SuspendedUntil("iss", "alice"); !ok || !until.Equal(end) {
		t.Errorf("the shortened suspension ends at %v (%v), want %v", until, ok, end)
	}
	during = mint()
	now = end
	want("issued after the end", rescind.Valid, mint())
	want("issued before the end", rescind.Revoked, after, during)
	if _, ok := n.SuspendedUntil("iss", "alice"); ok {
		t.Error("the subject is still suspended after the end")
	}

	for _, until := range []time.Time{now, now.Add(rescind.MaxSuspension + time.Second)} {
		if invalid, ok := errors.AsType[*rescind.InvalidError](suspend(until)); !ok || invalid.Field != "until" {
			t.Errorf("until %v: %v", until, invalid)
		}
	}
}
