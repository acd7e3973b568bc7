package feed

import (
	"bytes"
	"encoding/hex"
	"log/slog"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/internal/protocol/recordfmt"
)

// decided describes a record of a suspension or a reinstatement, to help the author of a reader find a mistake.
type decided struct {
	Subject string         `json:"subject"`
	Stamp   rescind.Millis `json:"stamp"`
	End     rescind.Millis `json:"end"`
}

// suspensionVectors returns the vectors about suspensions of the subject ada. Their records come from the feeds of
// real nodes, whose clocks stand still. They omit the logout that comes with a decision, so a reader must use the
// decision itself.
func suspensionVectors(t *testing.T, jwks []byte) (vectors []vector) {
	const day, decidedAt = 24 * time.Hour, issued - 10_000
	suspender, reinstater, judge := frozenNode(t, decidedAt), frozenNode(t, issued), frozenNode(t, vectorsNow)
	type step func(issuer string) error
	suspend := func(at *cluster.Node, span time.Duration) step {
		return func(issuer string) error {
			s := rescind.Suspension{Issuer: issuer, Subject: "ada"}
			if span != 0 {
				s.Until = decidedAt.Time().Add(span)
			}
			_, err := at.Suspend(t.Context(), s, rescind.AckLocal)
			return err
		}
	}
	reinstate := func(at *cluster.Node) step {
		return func(issuer string) error {
			_, err := at.Reinstate(t.Context(), rescind.Reinstatement{Issuer: issuer, Subject: "ada"}, rescind.AckLocal)
			return err
		}
	}
	const later = `"iat":1800000000.001,"sub":"ada"`
	for _, c := range []struct {
		name, verdict, claims string
		steps                 []step
	}{
		{"suspended without an end", "revoked", later, []step{suspend(suspender, 0)}},
		{"suspended for a month", "revoked", later, []step{suspend(suspender, 30*day)}},
		{"suspended for two years", "revoked", later, []step{suspend(suspender, 730*day)}},
		{"another subject is suspended", "valid", iat + `"sub":"bob"`, []step{suspend(suspender, 0)}},
		{"issued at the end of a suspension", "revoked", standard, []step{suspend(suspender, 10*time.Second)}},
		{"issued after a suspension", "valid", later, []step{suspend(suspender, 10*time.Second)}},
		{"a suspension was shortened", "valid", `"iat":1800000002,"sub":"ada"`,
			[]step{suspend(suspender, 0), suspend(reinstater, 11*time.Second)}},
		{"issued after a reinstatement", "valid", later, []step{suspend(suspender, 0), reinstate(suspender)}},
		{"reinstated, never suspended", "valid", standard, []step{reinstate(reinstater)}},
		{"reinstated elsewhere, issued before", "revoked", standard,
			[]step{suspend(suspender, 0), reinstate(reinstater)}},
		{"reinstated elsewhere, issued after", "valid", later, []step{suspend(suspender, 0), reinstate(reinstater)}},
		{"suspended after a reinstatement", "revoked", later, []step{reinstate(suspender), suspend(reinstater, 0)}},
	} {
		v := vectorCase{name: c.name, verdict: c.verdict, claims: c.claims}.vector()
		for _, do := range c.steps {
			if err := do(v.Issuer.Issuer); err != nil {
				t.Fatalf("%s: %v", c.name, err)
			}
		}
		main, liftUnknown := recordfmt.DecisionDigests(
			judge.Digest(rescind.Key{Scope: rescind.ScopeSub, Issuer: v.Issuer.Issuer, ID: "ada"}))
		for _, n := range []*cluster.Node{reinstater, suspender} {
			copyRecords(t, n, judge)
			held := readFeed(t, n)
			for _, r := range []rescind.Record{held[main], held[liftUnknown]} {
				if d := recordfmt.DecisionOf(r); d.Kind != 0 {
					v.Records = append(v.Records, hex.EncodeToString(r.Append(nil)))
					v.Decisions = append(v.Decisions, decided{d.Subject.String(), d.Stamp, d.End})
				}
			}
		}
		if got := verdictOf(t, judge, jwks, v); got != v.Verdict {
			t.Errorf("%s: the node's verdict is %s, want %s", v.Name, got, v.Verdict)
		}
		vectors = append(vectors, v)
	}
	return vectors
}

func frozenNode(t *testing.T, now rescind.Millis) *cluster.Node {
	t.Helper()
	node, err := cluster.Open(t.Context(), cluster.Config{
		Drivers: drivers,
		DataDir: t.TempDir(), Cluster: clusterName, Key: clusterKey, Logger: slog.New(slog.DiscardHandler),
		Followers: &cluster.Followers{Listen: "127.0.0.1:0"}, Now: now.Time, EmptyUntil: now.Time().Add(time.Hour),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Close() })
	return node
}

func copyRecords(t *testing.T, from, to *cluster.Node) {
	t.Helper()
	var backup bytes.Buffer
	if _, err := from.Backup(t.Context(), &backup); err != nil {
		t.Fatal(err)
	}
	if _, err := to.Restore(t.Context(), &backup); err != nil {
		t.Fatal(err)
	}
}
