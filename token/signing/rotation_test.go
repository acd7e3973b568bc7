package signing

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"rescind/internal/base/problem"
	"strings"
	"testing"
	"time"

	"rescind/token/jwks"
)

func states(keys *KeySet, now time.Time) string {
	var all []string
	for _, k := range keys.Keys(now) {
		all = append(all, string(k.State))
	}
	return strings.Join(all, " ")
}

// A key passes through four stages: published, signing, verifying and removed.
func TestRotationFollowsTheSchedule(t *testing.T) {
	keys := must(Generate())
	r := Rotation{Every: 24 * time.Hour, Ahead: time.Hour, Keep: 3 * 24 * time.Hour}
	now := epoch
	first := keys.Signer(0).kid
	want := func(s string) {
		t.Helper()
		if got := states(keys, now); got != s {
			t.Fatalf("%v after the start: %s, want %s", now.Sub(epoch), got, s)
		}
	}
	due := func(changes bool) {
		t.Helper()
		if got, err := keys.RotateDue(now, r); err != nil || got != changes {
			t.Fatalf("%v after the start: changed %v, %v", now.Sub(epoch), got, err)
		}
	}
	want("signs")
	due(true) // it has always signed
	want("next signs")
	due(false)
	if b := must(keys.JWKS()); bytes.Count(b, []byte(`"kid"`)) != 2 {
		t.Errorf("the next key is not published: %s", b)
	}
	now = now.Add(time.Hour)
	want("signs verifies")
	if keys.current().kid == first {
		t.Error("the old key signs on")
	}
	now = now.Add(22 * time.Hour)
	due(false)
	now = now.Add(time.Hour)
	due(true)
	want("next signs verifies")
	now = now.Add(2*24*time.Hour + time.Hour + 2*time.Minute) // 3 days after the first stopped signing, and the margin
	due(true)
	if strings.Contains(string(must(keys.JWKS())), first) {
		t.Error("a key without living tokens is still published")
	}
}

func TestRotationRefusesNonsense(t *testing.T) {
	keys := must(Generate())
	for _, r := range []Rotation{{Every: -1}, {Ahead: -1}, {Keep: -1}, {Every: time.Hour, Ahead: time.Hour}} {
		if _, err := keys.RotateDue(epoch, r); err == nil {
			t.Errorf("%+v is accepted", r)
		}
	}
}

func TestKeyTimesSurviveAFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys.json")
	keys := must(Generate())
	must(keys.RotateNow(epoch, Rotation{Ahead: time.Hour}))
	if err := keys.Save(path); err != nil {
		t.Fatal(err)
	}
	other := must(Generate())
	if err := other.Reload(path); err != nil {
		t.Fatal(err)
	}
	if a, b := fmt.Sprint(keys.Keys(epoch)), fmt.Sprint(other.Keys(epoch)); a != b {
		t.Errorf("%s became %s", a, b)
	}
	if err := other.Reload(path + ".none"); err == nil || states(other, epoch) != "next signs" {
		t.Errorf("after a failed reload: %v, %s", err, states(other, epoch))
	}
}

// TestEachAlgorithm: keys of each are saved, published, and followed by others of the same kind,
// or of another that is asked for; what they sign is deterministic, and verifies.
func TestEachAlgorithm(t *testing.T) {
	for i, algorithm := range Algorithms() {
		path := filepath.Join(t.TempDir(), "keys.json")
		keys := must(GenerateFor(algorithm))
		must(keys.RotateNow(epoch, Rotation{}))
		if err := keys.Save(path); err != nil {
			t.Fatal(err)
		}
		loaded := must(Load(path))
		published := must(jwks.Parse(must(loaded.JWKS())))
		a, b := must(keys.current().Sign("x", "y")), must(loaded.current().Sign("x", "y"))
		if a != b {
			t.Errorf("%s: two signatures differ", algorithm)
		}
		at := strings.LastIndexByte(a, '.')
		key := must(published.Find(keys.current().kid, algorithm, jwks.Algorithms[algorithm]))[0]
		sig := must(base64.RawURLEncoding.DecodeString(a[at+1:]))
		if err := jwks.Algorithms[algorithm].Method.Verify(
			a[:at],
			sig,
			key.Public,
		); err != nil ||
			key.Algorithm != algorithm {
			t.Errorf("%s: %v by a key for %s", algorithm, err, key.Algorithm)
		}
		next := Algorithms()[(i+1)%3]
		must(keys.RotateNow(epoch.Add(time.Hour), Rotation{Algorithm: next}))
		if got := keys.current().algorithm; got != next {
			t.Errorf("after a rotation to %s comes %s", next, got)
		}
	}
	if _, err := GenerateFor("HS256"); err == nil {
		t.Error("a secret is made to sign")
	}
}

func TestDropALeakedKey(t *testing.T) {
	keys := must(Generate())
	leaked := keys.current().kid
	must(keys.RotateNow(epoch, Rotation{Ahead: time.Hour}))
	if err := keys.Drop(leaked, epoch); err != nil {
		t.Fatal(err)
	}
	if got := states(keys, epoch); got != "next signs" || keys.Keys(epoch)[0].KeyID == leaked ||
		keys.Keys(epoch)[1].KeyID == leaked {
		t.Errorf("%s", got)
	}
	if err := keys.Drop(leaked, epoch); !errors.Is(err, problem.ErrUnknownKey) {
		t.Errorf("twice: %v", err)
	}
	next := keys.Keys(epoch)[0].KeyID
	if err := keys.Drop(next, epoch); err != nil || states(keys, epoch) != "signs" {
		t.Errorf("the next: %v, %s", err, states(keys, epoch))
	}
}

// TestTheKeyThatSignsHasNoEnd: tokens of a key that has ended are refused, so a key that no
// other will replace must not have an end, however the one that was to replace it went.
func TestTheKeyThatSignsHasNoEnd(t *testing.T) {
	for name, change := range map[string]func(*KeySet) error{
		"another signs before the next": func(s *KeySet) error { _, err := s.RotateNow(epoch, Rotation{}); return err },
		"the next is dropped":           func(s *KeySet) error { return s.Drop(s.Keys(epoch)[0].KeyID, epoch) },
		"the one that signs is dropped": func(s *KeySet) error { return s.Drop(s.Keys(epoch)[1].KeyID, epoch) },
	} {
		t.Run(name, func(t *testing.T) {
			keys := must(Generate())
			must(keys.RotateNow(epoch, Rotation{Ahead: time.Hour}))
			if err := change(keys); err != nil {
				t.Fatal(err)
			}
			if k := keys.Keys(epoch.Add(2 * time.Hour))[0]; k.State != stateSigns || !k.Until.IsZero() {
				t.Errorf("%+v", k)
			}
			must(keys.RotateNow(epoch.Add(3*time.Hour), Rotation{}))
			for _, k := range keys.Keys(epoch.Add(4 * time.Hour))[1:] {
				if k.Until.IsZero() {
					t.Errorf("it was replaced and has no end: %+v", k)
				}
			}
		})
	}
}

func TestTheLongestKeepKeepsTheOldKey(t *testing.T) {
	keys := must(Generate())
	r := Rotation{Keep: math.MaxInt64}
	must(keys.RotateNow(epoch, r))
	must(keys.RotateNow(epoch.Add(time.Hour), r))
	if kept := len(keys.Public().Keys); kept != 3 {
		t.Errorf("%d of 3 keys are left", kept)
	}
}
