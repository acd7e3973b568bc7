package onetime

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"rescind"
)

func TestAnotherKeyIsRefused(t *testing.T) {
	t.Parallel()
	url := single(t, "one").ClientURL()
	if _, err := claim(t, openStore(t, url, 4), digest(1), use(1), in(time.Hour)); err != nil {
		t.Fatal(err)
	}
	other := openStore(t, url, 4)
	other.cfg.KeyCheck[0]++
	wantRefusal(t, other, "another cluster key")
}

func TestUnknownFormatsAreRefused(t *testing.T) {
	t.Parallel()
	url := single(t, "one").ClientURL()
	for value, reason := range map[string]string{
		`{"version":3}`:                "format version 3",
		`{"key_check":[],"version":3}`: "format version 3",
		`{}`:                           "damaged",
		`not JSON`:                     "damaged",
	} {
		store := openStore(t, url, 4)
		first, err := store.open(t.Context(), 0)
		if err == nil {
			_, err = first.PutString(t.Context(), formatKey, value)
		}
		if err != nil {
			t.Fatal(err)
		}
		wantRefusal(t, store, reason)
	}
}

func wantRefusal(t *testing.T, s *Store, reason string) {
	t.Helper()
	_, err := claim(t, s, digest(2), use(1), in(time.Hour))
	if !errors.Is(err, rescind.ErrUndecided) || !errors.Is(err, ErrWrongBucket) || !strings.Contains(err.Error(), reason) {
		t.Errorf("the error is %v, want %q", err, reason)
	}
}

// Unversioned buckets need the legacy digest only if a claim in them may be of release 0.1. Otherwise the
// upgrade from a later release would shut out the nodes that still run that release.
func TestUnversionedBuckets(t *testing.T) {
	t.Parallel()
	type claim struct {
		issuer  uint32
		expires time.Duration
	}
	for name, c := range map[string]struct {
		claims []claim
		known  bool
		want   time.Duration // 0: no legacy claims
	}{
		"empty":                         {},
		"of one issuer":                 {claims: []claim{{1, time.Hour}, {1, time.Hour}}},
		"known to the node":             {claims: []claim{{1, time.Hour}, {2, time.Hour}}, known: true},
		"legacy":                        {claims: []claim{{1, time.Hour}, {2, 3 * time.Hour}}, want: 3 * time.Hour},
		"legacy with colliding bits":    {claims: []claim{{1, time.Hour}, {2, 2 * time.Hour}, {2, 0}}, want: 2 * time.Hour},
		"legacy and accepted by leeway": {claims: []claim{{1, -30 * time.Second}}, want: -30 * time.Second},
		"legacy and expired":            {claims: []claim{{1, -80 * time.Second}}},
	} {
		t.Run(name, func(t *testing.T) {
			url := single(t, "one").ClientURL()
			store, began := openStore(t, url, 4), time.Now()
			store.cfg.Now = func() time.Time { return began }
			store.cfg.Knows = func(rescind.Digest) bool { return c.known }
			for i, claim := range c.claims {
				d := digest(i).OfIssuer(claim.issuer)
				kv, err := store.bucket(t.Context(), d)
				if err == nil {
					ttl := jetstream.KeyTTL(store.keyTTL(rescind.MillisOf(began.Add(claim.expires))))
					_, err = kv.Create(t.Context(), d.String(), newClaim(rescind.Use{At: rescind.MillisOf(began)}), ttl)
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			for _, s := range []*Store{store, openStore(t, url, 4)} { // the second one reads the stored result
				until, err := s.LegacyUntil(t.Context())
				late := until.Time().Sub(began.Add(c.want))
				if err != nil || (until == 0) != (c.want == 0) || until != 0 && (late < 0 || late > 2*claimTimeout) {
					t.Errorf("legacy claims last until %v (%v), want %v from now", until, err, c.want)
				}
			}
		})
	}
}
