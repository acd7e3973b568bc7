package onetime

import (
	"errors"
	"testing"

	"rescind"
	"rescind/internal/testing/fixtures"
)

const deadline = fixtures.Patience

// openStore opens a client of the single server at url.
func openStore(t testing.TB, url string, buckets int) *Store {
	t.Helper()
	s, err := Open(Config{
		Cluster: "test", URL: url, Buckets: buckets, Replicas: 1, DangerouslyAssumeSync: true,
		Logger: quiet,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

// claim repeats a claim while the error says that the claim was not stored, as when a slow disk delays the creation
// of the buckets. It does not retry after an error that needs an operator.
func claim(t *testing.T, s *Store, d rescind.Digest, use rescind.Use, expires rescind.Millis) (out Outcome, err error) {
	fixtures.Poll(func() bool {
		out, err = s.Claim(t.Context(), d, use, expires)
		return !errors.Is(err, rescind.ErrNotConsumed) || NeedsOperator(err)
	})
	return out, err
}

// patiently repeats a request until it succeeds or needs an operator, because a busy machine can exceed its timeout.
func patiently(request func() error) (err error) {
	fixtures.Poll(func() bool {
		err = request()
		return err == nil || NeedsOperator(err)
	})
	return err
}
